"""A controller or agent crashes repeatedly, in the webhook's pod and in a pod of its own."""

import os
import signal
from contextlib import suppress
from typing import Any, Final

import pytest

from tests.chart.cluster import RELEASE, Cluster
from tests.chart.load import load
from tests.chart.release import Release
from tests.chart.scene import ROLES, Scene
from tests.chart.shared_release import cluster, release
from tests.e2e.waiting import eventually

__all__ = ["cluster", "release"]
pytestmark = pytest.mark.e2e

_CALLS: Final = {"sidecar": 5000, "separate": 1000}
"""More calls for the sidecar topology, where a crash can affect the webhook in more ways."""
_REPLICAS: Final = 3
_CRASHES: Final = 3
_PARTS: Final = {"controller": "controller", "certs": "certificates.own"}
"""Containers whose programs crash → their values."""
_UNKNOWN_FLAG: Final = "--no-such-flag"
"""An unknown flag, with which a program exits at every start."""


def _pods_with(cluster: Cluster, container: str) -> list[str]:
    pods = cluster.pods("app.kubernetes.io/part-of=usher")
    return [
        pod["metadata"]["name"]
        for pod in pods
        for each in (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"])
        if each["name"] == container
    ]


def _kill_programs(cluster: Cluster) -> int:
    """Send SIGKILL to all running controllers and agents, and return their number."""
    killed = 0
    for container in _PARTS:
        for pod in _pods_with(cluster, container):
            with suppress(FileNotFoundError, ProcessLookupError):  # has just ended
                for pid in cluster.programs(pod, container):
                    os.kill(pid, signal.SIGKILL)
                    killed += 1
    return killed


def _crashes(cluster: Cluster, container: str) -> bool:
    """Whether the unknown flag has crashed this container's program repeatedly."""
    logs = (cluster.log(pod, container) for pod in _pods_with(cluster, container))
    return any(log.count(f"No such option '{_UNKNOWN_FLAG}'") >= _CRASHES for log in logs)


def _statuses(pod: dict[str, Any]) -> list[dict[str, Any]]:
    status = pod["status"]
    return [*status.get("initContainerStatuses", ()), *status["containerStatuses"]]


@pytest.mark.parametrize("topology", ["sidecar", "separate"])
@pytest.mark.exhaustive
def test_webhook_keeps_serving_while_controller_and_agent_crash(
    cluster: Cluster, release: Release, topology: str
) -> None:
    calls = _CALLS[topology]
    release.install({**ROLES, "topology": topology, "replicas": _REPLICAS}, "--wait")
    release.await_verdicts()
    scene = Scene(cluster, topology)
    paths = scene.begin("web-0", "web-1")
    with load(cluster.plane, "responder-a", paths) as writes:
        killed = 0
        while writes.made < calls // 2:
            killed += _kill_programs(cluster)
            writes.go_on()
        for container, values in _PARTS.items():
            release.upgrade({f"{values}.extraArgs": [_UNKNOWN_FLAG]})
            eventually(lambda each=container: _crashes(cluster, each), f"{container} crashes")
        while writes.made < calls:
            writes.go_on()
    print(f"{killed} killed; {writes.summary()}")
    assert killed > len(_PARTS) * _REPLICAS
    assert writes.failures == []
    # No sidecar container of a webhook has restarted, so no pod became unready.
    pods = cluster.pods()
    assert {each["restartCount"] for pod in pods for each in _statuses(pod)} == {0}
    assert sum(all(each["ready"] for each in _statuses(pod)) for pod in pods) == _REPLICAS

    # All programs work again, and the started eviction continues.
    release.upgrade({f"{values}.extraArgs": [] for values in _PARTS.values()}, "--wait")
    scene.finish(paths[0])
    eventually(lambda: scene.is_evicted("web-0"), "the controller evicts")


@pytest.mark.exhaustive  # tests/nodes runs `helm test` with a controller that works
def test_helm_test_fails_after_an_upgrade_whose_controller_cannot_start(release: Release) -> None:
    release.install({"replicas": 1}, "--wait")
    release.helm("test", RELEASE, "--timeout", "10m")
    release.upgrade({"controller.extraArgs": [_UNKNOWN_FLAG]}, "--wait")
    assert release.helm("test", RELEASE, "--timeout", "10m", check=False).status == 1
    assert "no controller kept the Lease" in release.cluster.log("usher-test-leader", "leader")


def test_controller_that_runs_out_of_memory_restarts_no_container(release: Release) -> None:
    """The container gets a very low memory limit."""
    cluster = release.cluster
    memory = {kind: {"memory": "40Mi"} for kind in ("requests", "limits")}
    release.install({"replicas": 1, "controller.resources": memory}, "--wait")
    release.await_verdicts()
    (pod,) = _pods_with(cluster, "controller")
    eventually(
        lambda: cluster.log(pod, "controller").count("out of memory") >= _CRASHES,
        "the controller is ended",
    )
    assert [each["restartCount"] for each in _statuses(cluster.pods()[0])] == [0, 0, 0]
