"""The gate, the controller and the commands agree on which Pending pods a policy holds."""

from datetime import timedelta

import pytest

from cli.forecast.preflight.waits import predict_wait
from cli.forecast.report.building import build_report
from cluster.admission.lookups import LookupClient
from drain.hold.pod_view import is_at_work
from drain.objects.pod import Pod
from rules.model.decode import decode_model
from tools.generate.check_scene import cluster, policy


@pytest.mark.parametrize(("restart_policy", "is_held"), [("Always", False), ("", True)])
def test_pending_pod_with_a_running_init_container_is_held_unless_a_sidecar(
    restart_policy, is_held
):
    document = {
        "metadata": {"name": "export", "namespace": "shop", "labels": {"app": "export"}},
        "spec": {
            "nodeName": "node-1",
            "initContainers": [{"name": "first", "restartPolicy": restart_policy}],
        },
        "status": {
            "phase": "Pending",
            "initContainerStatuses": [{"name": "first", "state": {"running": {}}}],
            "containerStatuses": [{"name": "main", "state": {"waiting": {}}}],
        },
    }
    assert is_at_work(LookupClient.decode_pod_to_evict(document)) is is_held
    pod = decode_model(Pod, document)
    state = cluster(pod, policy("shop/Job/export", wait={"atMost": "4h"}))
    assert predict_wait(pod, state.context).limit == timedelta(hours=4 if is_held else 0)
    assert [each.outcome for each in build_report(state).workloads] == (["held"] if is_held else [])
