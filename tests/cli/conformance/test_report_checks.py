"""Which protocol requirements a responder's write violates. Each case changes a valid report."""

import copy
from collections.abc import Callable
from typing import Any, Final

import pytest

from cli.conformance.requirements import ProtocolRequirement
from cli.conformance.validation import EvictionRevision, find_protocol_violations

NAME, OTHER = "db.acme.io/failover", "mesh.example.com/drain"
_OURS: Final = "usher-controller"
_START: Final = "2026-07-01T12:00:00Z"
_STORED: Final[dict[str, Any]] = {
    "apiVersion": "lifecycle.k8s.io/v1alpha1",
    "kind": "Eviction",
    "metadata": {
        "name": "pod-1-db-0",
        "namespace": "db",
        "managedFields": [{"manager": _OURS, "operation": "Apply", "time": _START}],
    },
    "spec": {"target": {"pod": {"name": "db-0", "uid": "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11"}}},
    "status": {
        "observedGeneration": 1,
        "targetResponders": [
            {"name": NAME, "priority": 10000, "state": "Active"},
            {"name": OTHER, "priority": 9000, "state": "Inactive"},
        ],
        "responders": [
            {"name": NAME, "startTime": _START, "heartbeatTime": "2026-07-01T12:00:01Z"},
            {"name": OTHER},
        ],
    },
}
_VALID: Final = {"heartbeatTime": "2026-07-01T12:01:00Z", "message": "60 percent"}


def violated_requirements(change: Callable[[dict[str, Any]], object]) -> set[ProtocolRequirement]:
    written = copy.deepcopy(_STORED)
    written["status"]["responders"][0] |= _VALID
    manager = {"manager": NAME, "operation": "Apply", "time": "2026-07-01T12:01:01Z"}
    written["metadata"]["managedFields"].append(manager)
    change(written)
    versions = EvictionRevision.read(_STORED), EvictionRevision.read(written)
    return {fault.sentence for fault in find_protocol_violations(NAME, *versions, _OURS)}


def _report(**changes: str) -> Callable[[dict[str, Any]], object]:
    return lambda written: written["status"]["responders"][0].update(changes)


def _owns_start(written: dict[str, Any]) -> None:
    entry: dict[str, Any] = {f'k:{{"name":"{NAME}"}}': {"f:name": {}, "f:startTime": {}}}
    manager = written["metadata"]["managedFields"][-1]
    manager["fieldsV1"] = {"f:status": {"f:responders": entry}}


def test_valid_report_violates_no_requirement() -> None:
    assert violated_requirements(lambda _: None) == set()


@pytest.mark.parametrize(
    ("change", "sentence"),
    [
        (_report(heartbeatTime="2026-07-01T12:00:11Z"), ProtocolRequirement.HEARTBEAT),
        (_report(expectedCompletionTime="2026-07-01T11:00:00Z"), ProtocolRequirement.ESTIMATE),
        (_report(completionTime="2026-07-01T11:00:00Z"), ProtocolRequirement.COMPLETION),
        (
            lambda w: w["status"]["responders"][1].update(message="done"),
            ProtocolRequirement.OWN_ENTRY,
        ),
        (lambda w: w["status"].update(observedGeneration=2), ProtocolRequirement.OWN_ENTRY),
        (_owns_start, ProtocolRequirement.START_TIME),
    ],
)
def test_invalid_report_names_the_violated_requirement(
    change: Callable[[dict[str, Any]], object], sentence: ProtocolRequirement
) -> None:
    assert sentence in violated_requirements(change)
