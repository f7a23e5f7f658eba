"""The drains of docs/quick-start.md as typed. tests/nodes also runs the page's Helm commands."""

from types import SimpleNamespace

import pytest
import yaml

from tests.cli.check.bed import installed, without_usher
from tests.docs.quick_start import CLEAN_UP, JOB, QuickStart
from tests.e2e.waiting import eventually
from tests.nodes.terminal import Terminal
from tools.controlplane.fake_kubelet import RUN_SECONDS

pytestmark = pytest.mark.e2e


@pytest.fixture
def plane(tmp_path_factory):
    with (
        without_usher(hardened=True) as cluster,
        installed(cluster, tmp_path_factory.mktemp("usher")) as bed,
    ):
        # On a busy machine, a call that times out would be admitted.
        bed.register(lambda _kind, hook: hook | {"timeoutSeconds": 30})
        for name in ("node-1", "node-2"):
            node = {"metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}}}
            assert cluster.api("POST", "/api/v1/nodes", node).ok
        account = "/api/v1/namespaces/default/serviceaccounts/default"
        eventually(lambda: cluster.api("GET", account).ok, "pods can be created")
        yield cluster.plane


def finish_held_job(terminal):
    eventually(lambda: terminal.run("kubectl get evictionholds -o name"), "an eviction is denied")
    pod = "$(kubectl get pods -l app=usher-demo-job -o name)"
    patch = '{"status": {"phase": "Succeeded"}}'
    terminal.run(f"kubectl patch {pod} --subresource status -p '{patch}'")


def test_quick_start_holds_its_demo_pods_and_no_others(plane, tmp_path):
    environment = {"KUBECONFIG": str(plane.kubeconfig()), "HOME": str(tmp_path)}
    terminal = Terminal(SimpleNamespace(environment=environment), tmp_path, plane.binary("kubectl"))
    job = yaml.safe_load(JOB)
    job["spec"]["template"]["metadata"]["annotations"] = {RUN_SECONDS: "inf"}
    guide = QuickStart(terminal, yaml.safe_dump(job))

    guide.drain_job(lambda: finish_held_job(terminal))
    guide.drain_deployment()
    guide.assert_other_workloads_are_not_held()

    terminal.run(CLEAN_UP.partition("helm uninstall")[0], node=guide.node)
    assert terminal.run("kubectl get jobs,deployments,responderpolicies -o name") == ""
