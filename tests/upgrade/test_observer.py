"""The observer excuses only the removal of a pod that was Pending when its eviction was decided."""

from types import SimpleNamespace

import pytest

from tests.upgrade import observer as module
from tests.upgrade.observer import Observer

EARLY_REMOVAL = [
    (2, "db-1 was removed while it was protected"),
    (2, "db-1 was removed before its responder's turn"),
]


def pod(phase):
    labels = {"app": "db", "busy": "true", "responder": "true"}
    metadata = {"name": "db-1", "uid": "1", "labels": labels}
    return {"metadata": metadata, "spec": {"nodeName": "node-1"}, "status": {"phase": phase}}


@pytest.mark.parametrize(
    ("phase_at_drain", "seconds_running", "violations"),
    [("Pending", 1, []), ("Pending", 2, EARLY_REMOVAL), ("Running", 1, EARLY_REMOVAL)],
)
def test_removal_is_a_violation_unless_the_pod_has_just_started_during_the_drain(
    monkeypatch, phase_at_drain, seconds_running, violations
):
    clock = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr(module, "time", clock)
    observer = Observer()
    observer._see(pod("Pending"), is_gone=False)
    observer._see(pod(phase_at_drain), is_gone=False)
    observer.begin(["node-1"])
    observer._see(pod("Running"), is_gone=False)
    clock.monotonic = lambda: seconds_running
    observer._see(pod("Running"), is_gone=True)
    assert observer.violations == violations
