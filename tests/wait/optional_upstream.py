"""``wait`` beside the real controllers of Kubernetes 1.38, which take minutes to build.

Not collected by default: ``pytest tests/wait/optional_upstream.py``.
"""

import pytest

from tests.bench.contenders import REFERENCE, started
from tests.controlplane import Mode
from tests.e2e import rbac
from tests.e2e.waiting import eventually
from tests.gate.scene import Node, controlled, gated
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.wait.scene import (
    apply,
    finish_job,
    is_marked,
    is_running,
    job_on,
    job_policy_for,
    running_pod,
    wait_for_denial,
)

pytestmark = pytest.mark.e2e

UPSTREAM = "system:kube-controller-manager"
"""Both upstream controllers use this identity without per-controller credentials."""
EVERYTHING = {"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}


def test_drains_wait_for_a_running_job_beside_the_upstream_controllers(tmp_path):
    with gated(Mode.NATIVE, workloads=True) as (cluster, _):
        rbac.grant_everywhere(cluster, UPSTREAM, EVERYTHING)
        role = ("create", "clusterrole", "system:controller:evictionrequest-controller")
        cluster.plane.kubectl(*role, "--verb=get", "--resource=pods", check=True)
        with (
            started(REFERENCE, cluster.plane.kubeconfig(UPSTREAM), tmp_path),
            controlled(cluster, tmp_path) as usher,
        ):
            assert usher.metric("usher_controller_stood_down") == 1
            control, by_kubectl, by_usher = nodes = [Node(cluster) for _ in range(3)]
            for node in nodes:
                apply(node, job_on(node))
            pods = {node: running_pod(node) for node in nodes}
            drains = {}
            for node, tool in ((by_kubectl, KubectlDrain), (by_usher, UsherDrain)):
                apply(node, job_policy_for(node))
                drains[node] = tool(node, tmp_path)

            UsherDrain(control, tmp_path).wait()
            control.wait_for("jobs", "backup", lambda job: job["status"].get("failed") == 1)
            wait_for_denial(drains[by_kubectl], "holds the pod until it ends", times=2)
            eventually(lambda: is_marked(by_usher, pods[by_usher]), "the upstream evictor is held")
            for node, drain in drains.items():
                assert is_running(node, pods[node])
                finish_job(node, pods[node])
                drain.wait()
                node.wait_for("jobs", "backup", lambda job: job["status"].get("succeeded") == 1)
