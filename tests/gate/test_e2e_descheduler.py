"""The real descheduler, restarted for each cycle as its chart does by default."""

import pytest

from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.gate.descheduler import run_descheduler
from tests.gate.replicas import WITH_RESPONDER, Replicas
from tests.gate.scheduled_cluster import cluster

__all__ = ["cluster"]
pytestmark = [pytest.mark.e2e, pytest.mark.needs_go]

_IN_BACKGROUND = {"descheduler.alpha.kubernetes.io/request-evict-only": "true"}


def run_cycle(replicas: Replicas, *flags: str) -> str:
    """Run one cycle that wants to evict every replica but is limited to one. Returns its log."""
    arguments = {"states": ["Running"], "namespaces": {"include": [replicas.namespace]}}
    profile = {
        "pluginConfig": [{"name": "PodLifeTime", "args": arguments}],
        "plugins": {"deschedule": {"enabled": ["PodLifeTime"]}},
    }
    return run_descheduler(replicas.cluster.plane, profile, *flags, maxNoOfPodsToEvictTotal=1)


def test_descheduler_keeps_its_limit_of_one_eviction_with_and_without_responders(
    cluster: Cluster,
) -> None:
    control, guarded = Replicas(cluster, 6, {}), Replicas(cluster, 6, WITH_RESPONDER)
    finished: set[str] = set()
    for _ in range(2):
        # Cycles before and during a turn evict nothing, and start only one responder.
        run_cycle(guarded)
        eventually(guarded.responding, "a responder is Active")
        run_cycle(guarded)
        assert guarded.evicted() == finished
        pod = guarded.finish_only_turn()

        assert "totalEvicted=1" in run_cycle(control)
        assert (guarded.evicted(), guarded.responding()) == (finished, {})
        assert "totalEvicted=1" in run_cycle(guarded)
        finished.add(pod)
        control.wait_until_ready()
        guarded.wait_until_ready()
        assert guarded.evicted() == finished
        assert len(control.evicted()) == len(finished)


def test_background_eviction_needs_no_second_call(cluster: Cluster) -> None:
    guarded = Replicas(cluster, 6, WITH_RESPONDER | _IN_BACKGROUND)
    run_cycle(guarded, "--feature-gates=EvictionsInBackground=true")
    assert guarded.evicted() == set()
    pod = guarded.finish_only_turn()
    assert eventually(guarded.evicted, "Usher's evictor evicts the pod") == {pod}
    # The descheduler counted the held call against its limit, so it tried no other pod.
    assert guarded.evictions_called(429).keys() == {pod}
