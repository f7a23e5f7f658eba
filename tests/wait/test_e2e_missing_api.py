"""Policies while the lifecycle API is missing, as between steps 2 and 3 of the migration."""

import json
import subprocess

import pytest

from cluster.responses.missing_api import MISSING_API
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, gated
from tests.wait.scene import BUSY, age_hold, busy_runner, hold_start, is_running, set_busy
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

CRDS = ("evictionrequests.lifecycle.k8s.io", "evictions.lifecycle.k8s.io")
HELD = "holds the pod while its labels match busy=true; waiting until"


@pytest.fixture(scope="module", params=[Mode.CRD_1_30], ids=str)
def runners(request):
    """A busy pod for each test. The webhook has restarted without the API; no controller leads."""
    responders = {"condition": (), "plain": (), "responder": (FIRST,), "commands": ()}
    with gated(request.param) as (cluster, webhook):
        wait = BUSY | {"atMost": "30m"}
        runners = {name: busy_runner(cluster, wait, *each) for name, each in responders.items()}
        with webhook.away():
            cluster.plane.kubectl("delete", "crd", *CRDS, check=True)
        yield runners


def hold(node, pod):
    eventually(lambda: node.evict("runner", "?dryRun=All").code == 429, "the policy applies")
    eventually(lambda: HELD in node.evict("runner").message, "the limit is stored")
    assert hold_start(node, pod)
    assert is_running(node, pod)


def usher(cluster, *arguments):
    kubeconfig = ("--kubeconfig", str(cluster.plane.kubeconfig()))
    command = [*usher_command(), *arguments, *kubeconfig]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_pod_is_held_until_its_condition_is_met(runners):
    node, pod = runners["condition"]
    hold(node, pod)
    set_busy(node, busy=False)
    eventually(lambda: node.evict("runner").ok, "the pod is evicted")


@pytest.mark.parametrize("case", ["plain", "responder"])
def test_pod_is_held_until_its_limit(runners, case):
    node, pod = runners[case]
    hold(node, pod)
    age_hold(node, pod, only_clocks=True, minutes=30)
    eventually(lambda: node.evict("runner").ok, "the pod is evicted")


def test_commands_show_the_hold_and_say_what_does_not_work(runners):
    node, pod = runners["commands"]
    hold(node, pod)
    cluster = node.cluster
    report = json.loads(usher(cluster, "check", "-n", node.namespace, "-o", "json").stdout)
    assert [row["outcome"] for row in report["workloads"]] == ["held"]
    assert MISSING_API in json.dumps(report["problems"])

    status = usher(cluster, "status", "-n", node.namespace)
    assert HELD in status.stdout
    assert MISSING_API in status.stdout + status.stderr

    preflight = usher(cluster, "drain", node.name, "--force", "--dry-run=client")
    assert preflight.returncode == 3, preflight.stdout + preflight.stderr
    assert "lifecycle.k8s.io" in preflight.stderr
