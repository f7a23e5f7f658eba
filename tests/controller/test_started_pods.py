"""The evictor leaves a PDB's disruptions to the ready pods whose responders have started."""

from itertools import count
from typing import Any, Final

import pytest

from cluster.caches.store import build_cache_entry
from controller.eviction.caches import (
    InformerCaches,
    decode_pdb,
    eviction_cache_entry,
    read_eviction,
    read_pod,
)
from controller.evictor.started_pods import reason_to_defer
from drain.objects.key import Key
from rules.model.api import EVICTOR, Eviction
from tests.builders.served_objects import NAMESPACE, eviction, pod, target_of
from tests.cases import NOW, change

FAILOVER: Final = "db.acme.io/failover"
ONLY_EVICTOR: Final = {EVICTOR: "Active"}
STARTED: Final = {FAILOVER: "Active", EVICTOR: "Inactive"}
PREPARED: Final = {FAILOVER: "Completed", EVICTOR: "Active"}
UNREADY: Final = {"status.conditions[0].status": "False"}
REASON: Final = "pods whose responders have started use up PodDisruptionBudget db"


class Scene:
    """Pods with Evictions, in the controller's caches."""

    def __init__(self) -> None:
        self._view = InformerCaches()
        self._numbers = count(1)

    def add(self, states: dict[str, str], fields: dict[str, Any] | None = None) -> Eviction:
        """Add a ready pod of the PDB with other ``fields``, whose responders have ``states``."""
        number = next(self._numbers)
        ready = pod(f"db-{number}", number, conditions=[{"type": "Ready", "status": "True"}])
        version = {"metadata.resourceVersion": str(number)}
        target = change(ready, {"metadata.labels.app": "db", **version, **(fields or {})})
        document = change(
            eviction(f"pod-1-db-{number}", target_of(target), 100 + number, NOW),
            {
                **version,
                "metadata.namespace": target["metadata"]["namespace"],
                "status.targetResponders": [{"name": n, "state": s} for n, s in states.items()],
                "status.responders": [{"name": name} for name in states],
            },
        )
        self._view.pods.put(build_cache_entry(target, read_pod(target)))
        self._view.evictions.put(build_cache_entry(document, eviction_cache_entry(document)))
        return read_eviction(document)

    def reason(self, evicting: Eviction, *allowed: int) -> str:
        """Why the evictor waits, with one PDB for each number of ``allowed`` disruptions."""
        pdb = {
            "metadata": {"name": "db", "namespace": NAMESPACE},
            "spec": {"selector": {"matchLabels": {"app": "db"}}},
        }
        pdbs = [decode_pdb(pdb | {"status": {"disruptionsAllowed": each}}) for each in allowed]
        assert evicting.spec.target.pod is not None
        key = Key(NAMESPACE, evicting.spec.target.pod.name)
        return reason_to_defer(self._view, evicting, key, pdbs)


@pytest.mark.parametrize("states", [STARTED, PREPARED], ids=["started", "prepared"])
@pytest.mark.parametrize(
    ("started", "allowed", "reason"),
    [(0, 1, ""), (1, 1, REASON), (1, 2, ""), (2, 2, REASON), (2, 1, REASON), (2, 3, "")],
)
def test_evictor_waits_while_started_pods_use_up_the_pdb(states, started, allowed, reason):
    scene = Scene()
    for _ in range(started):
        scene.add(states)
    assert scene.reason(scene.add(ONLY_EVICTOR), allowed) == reason


@pytest.mark.parametrize(
    ("states", "fields"),
    [
        pytest.param(ONLY_EVICTOR, {}, id="no responder"),
        pytest.param(dict.fromkeys(STARTED, "Inactive"), {}, id="not started"),
        pytest.param(STARTED, UNREADY, id="unready"),
        pytest.param(STARTED, {"metadata.deletionTimestamp": NOW}, id="terminating"),
        pytest.param(STARTED, {"metadata.labels.app": "web"}, id="not selected"),
        pytest.param(STARTED, {"metadata.namespace": "shop"}, id="another namespace"),
    ],
)
def test_only_a_started_and_healthy_pod_of_the_same_pdb_counts(states, fields):
    scene = Scene()
    scene.add(states, fields)
    assert scene.reason(scene.add(ONLY_EVICTOR), 1) == ""


def test_prepared_pod_does_not_wait_for_other_started_pods():
    scene = Scene()
    scene.add(STARTED)
    assert scene.reason(scene.add(PREPARED), 1) == ""


@pytest.mark.parametrize(
    ("fields", "allowed"),
    [
        pytest.param(UNREADY, [1], id="unready"),
        pytest.param({}, [0], id="no disruption allowed"),
        pytest.param({}, [], id="no PDB"),
        pytest.param({}, [1, 1], id="two PDBs"),
    ],
)
def test_api_server_decides_if_the_eviction_can_use_no_disruption(fields, allowed):
    scene = Scene()
    scene.add(STARTED)
    assert scene.reason(scene.add(ONLY_EVICTOR, fields), *allowed) == ""
