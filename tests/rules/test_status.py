"""The validation of a status outside a status update."""

import pytest
import yaml

from rules.admission.status import status_violations, validate_stored_status
from rules.admission.unchanged import unchanged_violations
from rules.evaluate import EnforcementPolicy
from tests.cases import change
from tests.examples.shell import ROOT
from tests.rules.revising import request

VALID = yaml.safe_load((ROOT / "examples/families/valid.yaml").read_bytes())
FIRST, SECOND = "status.targetResponders[0]", "status.targetResponders[1]"
NO_REPORTS = {"status.responders": []}
UNMATCHED = [
    ("tracked-responders", FIRST),
    ("tracked-responders", SECOND),
    ("matching-responders", "status.responders"),
]
EARLY = "2026-07-01T11:00:00Z"


def violations(changes, old=None):
    write = request("Eviction", change(VALID, changes), old)
    return [(each.rule, each.error.field) for each in status_violations(write, EnforcementPolicy())]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, []),
        ({"status": {}}, []),
        ({f"{FIRST}.priority": 200000}, [("maximum-values", f"{FIRST}.priority")]),
        ({f"{SECOND}.priority": -1}, [("minimum-values", f"{SECOND}.priority")]),
        ({f"{SECOND}.priority": 500}, [("responder-priorities", f"{SECOND}.priority")]),
        ({f"{SECOND}.priority": 20000}, [("responder-states", f"{FIRST}.state")]),
        (
            NO_REPORTS | {f"{SECOND}.priority": 500},
            [*UNMATCHED, ("responder-priorities", f"{SECOND}.priority")],
        ),
        (
            NO_REPORTS | {f"{SECOND}.state": "Active"},
            [*UNMATCHED, ("responder-states", f"{SECOND}.state")],
        ),
        (
            {"status.responders[0].heartbeatTime": EARLY},
            [("heartbeat-times", "status.responders[0].heartbeatTime")],
        ),
        (
            {"status.responders[1].expectedCompletionTime": EARLY},
            [("expected-completion-times", "status.responders[1].expectedCompletionTime")],
        ),
        ({"status.responders[0].heartbeatTime": "2026-07-01T13:00:00Z"}, []),
    ],
)
def test_each_violation_of_a_stored_status_is_reported_once(changes, expected):
    assert violations(changes) == expected


def test_status_is_also_validated_as_an_update_of_the_old_object():
    report = {"status.responders[1].message": "copying"}
    assert violations(report) == []
    assert violations(report, VALID) == [("active-reports", "status.responders[1]")]


def test_status_of_a_request_is_validated():
    write = request("EvictionRequest", {"status": {"observedGeneration": 0}})
    assert "minimum-values" in {each.rule for each in status_violations(write, EnforcementPolicy())}


def test_object_without_a_status_has_no_stored_violation():
    assert list(validate_stored_status(request("Pod", {}), EnforcementPolicy())) == []


@pytest.mark.parametrize(
    ("subresource", "expected"),
    [("", ["uuid-format", "maximum-values"]), ("status", ["maximum-values"])],
)
def test_violation_is_unchanged_only_if_both_objects_have_it(subresource, expected):
    def unchanged(new, old):
        write = request("Eviction", new, old, subresource=subresource)._replace(namespace="db")
        return [each.rule for each in unchanged_violations(write, EnforcementPolicy())]

    invalid = change(VALID, {f"{FIRST}.priority": 200000, "spec.target.pod.uid": "1234"})
    assert unchanged(invalid, invalid) == expected
    assert unchanged(invalid, VALID) == unchanged(VALID, invalid) == unchanged(invalid, None) == []
