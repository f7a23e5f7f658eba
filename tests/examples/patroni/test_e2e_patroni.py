"""``kubectl drain`` against real PostgreSQL and Patroni, while a client writes."""

import subprocess
import sys
import tempfile
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import pytest

from examples.patroni_responder import NAME
from tests.examples.in_pod import in_pod
from tests.examples.patroni.database import LOGIN, Patroni
from tests.examples.patroni.install import install
from tests.gate.scene import controlled, gated
from tools.controlplane import Mode

pytestmark = [
    pytest.mark.e2e,
    pytest.mark.skipif(sys.platform != "linux", reason="needs several loopback addresses"),
]


@pytest.fixture(scope="module")
def patroni(tmp_path_factory):
    with ExitStack() as stack:
        # Not under tmp_path, which only the current user can read.
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        install(folder / "env")
        cluster, _ = stack.enter_context(gated(Mode.CRD_1_30, workloads=True, hardened=True))
        cluster.plane.start_scheduler()
        stack.enter_context(controlled(cluster, tmp_path_factory.mktemp("controller")))
        patroni = stack.enter_context(closing(Patroni(cluster, folder, folder / "env/bin")))
        patroni.deploy(NAME)
        settings = {"PATRONI_PORT": str(patroni.rest_port), "HEALTH_PORT": "", **LOGIN}
        stack.enter_context(in_pod(patroni, "patroni-responder.yaml", **settings))
        yield patroni


def members(patroni):
    return [each["name"] for each in patroni.wait(patroni.healthy_members, "Patroni is healthy")]


def timeline(patroni):
    """PostgreSQL starts a new timeline at every promotion."""
    return patroni.rest(members(patroni)[0], "/primary")["timeline"]


@contextmanager
def drained(patroni, pods, *, switchovers):
    """Drain the pods' nodes concurrently, and check the result once the block has ended."""
    plane, first_timeline = patroni.cluster.plane, timeline(patroni)
    nodes = [patroni.get("pods", pod)["spec"]["nodeName"] for pod in pods]
    environment = {"KUBECONFIG": str(plane.kubeconfig()), "HOME": str(plane.folder)}
    patroni.stopped.clear()
    patroni.kubectl(f"cordon {' '.join(nodes)}")  # as `kubectl drain NODE NODE` does first
    with patroni.writing() as writes, ExitStack() as stack:
        drains = []
        for node in nodes:
            command = [plane.binary("kubectl"), "drain", node, "--pod-selector=app=db"]
            drains.append(stack.enter_context(subprocess.Popen(command, env=environment)))
            stack.callback(drains[-1].kill)
        yield drains
        patroni.wait(lambda: all(each.poll() is not None for each in drains), "the drains end")
        assert {each.returncode for each in drains} == {0}
        assert timeline(patroni) - first_timeline == switchovers, patroni.logs()
    patroni.kubectl(f"uncordon {' '.join(nodes)}")
    print(writes)
    assert sorted(patroni.stopped.values()) == [(pod, False) for pod in sorted(pods)]
    assert writes["acknowledged"] > 0
    assert writes["lost"] == 0


@pytest.mark.parametrize(
    ("positions", "switchovers"),
    [
        pytest.param([0], 1, id="primary"),
        pytest.param([1], 0, id="replica", marks=pytest.mark.exhaustive),
        pytest.param([0, 1], 1, id="both", marks=pytest.mark.exhaustive),
    ],
)
def test_drain_loses_no_write(patroni, positions, switchovers):
    before = members(patroni)
    pods = [before[position] for position in positions]
    with drained(patroni, pods, switchovers=switchovers):
        pass
    # A drained replica may return on another node first, and then be promoted under its old name.
    assert (members(patroni)[0] != before[0]) == bool(switchovers)


@pytest.mark.exhaustive
def test_drain_waits_until_a_replica_is_eligible_for_the_switchover(patroni):
    primary, *replicas = members(patroni)
    for replica in replicas:
        patroni.configure(replica, nofailover=True)
    patroni.wait(lambda: str(patroni.healthy_members()).count("nofailover") == 2, "tags apply")
    with drained(patroni, [primary], switchovers=1) as (drain,):
        patroni.wait(lambda: "waiting for a replica" in str(patroni.list("evictions")), "it waits")
        rejected = patroni.evictions_called(429)[primary]
        patroni.wait(lambda: patroni.evictions_called(429)[primary] > rejected, "kubectl retries")
        assert (drain.poll(), patroni.stopped, members(patroni)[0]) == (None, {}, primary)
        patroni.configure(replicas[1])
    assert members(patroni)[0] == replicas[1]
    patroni.configure(replicas[0])
