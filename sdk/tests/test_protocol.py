"""What is read from an Eviction, and that a cluster's rules admit every report."""

from datetime import datetime, timedelta
from typing import Any, Final

import pytest
from usher_responder.protocol import (
    Document,
    Progress,
    State,
    completion_entry,
    format_time,
    message_entry,
    parse_time,
    progress_entry,
    responder_status,
    state_of,
)

rules = pytest.importorskip("rules.evaluate", reason="Usher is not installed")

NAME: Final = "db.acme.io/failover"
EVICTOR: Final = "imperative-eviction.k8s.io/evictor"
START: Final = parse_time("2026-07-01T12:00:00Z")


def eviction(state: str = "Active", condition: str = "False", **entry: str) -> Document:
    """An Eviction whose first responder is ours."""
    reports = [{"name": NAME, "startTime": format_time(START), **entry}, {"name": EVICTOR}]
    told = {"reason": "AwaitingEviction", "lastTransitionTime": format_time(START)}
    return {
        "metadata": {"name": "pod-1-db-0", "namespace": "db"},
        "spec": {
            "target": {"pod": {"name": "db-0", "uid": "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11"}}
        },
        "status": {
            "targetResponders": [
                {"name": NAME, "priority": 11000, "state": state},
                {"name": EVICTOR, "priority": 100, "state": "Inactive"},
            ],
            "responders": reports,
            "conditions": [{"type": "Failed", "status": condition, **told}],
        },
    }


@pytest.mark.parametrize(
    ("found", "state"),
    [
        (eviction(), State.ACTIVE),
        ({"status": {}}, State.WAITING),
        (eviction("Inactive"), State.WAITING),
        (eviction("Completed"), State.OVER),
        (eviction("Interrupted"), State.OVER),
        (eviction("Canceled"), State.CANCELED),
        (eviction(condition="True"), State.OVER),
        (eviction(completionTime=format_time(START)), State.OVER),
    ],
    ids=str,
)
def test_responder_state_is_read_from_the_eviction(found: Document, state: State) -> None:
    assert state_of(found, NAME) is state
    assert state_of(found, "mesh.example.com/drain") is State.WAITING


def ahead(**span: float) -> datetime:
    return START + timedelta(**span)


def with_heartbeat(heartbeat: datetime) -> Document:
    return eviction(heartbeatTime=format_time(heartbeat), message="40 percent")


SITUATIONS: Final = {
    "at the start": (eviction(), START),
    "with a clock that is behind": (eviction(), ahead(seconds=-20)),
    "after a heartbeat of a moment ago": (
        with_heartbeat(ahead(minutes=1)),
        ahead(minutes=1, seconds=1),
    ),
    "after a heartbeat by a clock ahead": (with_heartbeat(ahead(minutes=1)), ahead(seconds=50)),
    "after a heartbeat of 20 seconds ago": (
        with_heartbeat(ahead(minutes=1)),
        ahead(minutes=1, seconds=20),
    ),
    "when the estimate has just passed": (with_heartbeat(ahead(minutes=1)), ahead(minutes=2)),
    "an hour later": (with_heartbeat(ahead(minutes=59)), ahead(hours=1)),
}


@pytest.mark.parametrize(("stored", "now"), SITUATIONS.values(), ids=SITUATIONS)
@pytest.mark.parametrize("report", [progress_entry, completion_entry, message_entry])
def test_every_report_is_admitted_without_a_warning(
    stored: Document, now: datetime, report: Any
) -> None:
    told = Progress("m" * 5000, ahead(minutes=2))
    made = report(responder_status(stored, NAME), told, now)
    assert _violations(stored, made, now) == ()


def _violations(stored: Document, report: Document, now: datetime) -> Any:
    """Return the rules' violations for the write that applies ``report``."""
    from rules.model.api import Eviction  # noqa: PLC0415 - see importorskip
    from rules.model.decode import decode_model  # noqa: PLC0415
    from rules.model.request import STATUS, Operation, Request  # noqa: PLC0415

    ours, others = stored["status"]["responders"]
    applied = {"startTime": ours["startTime"], **report}
    new = stored | {"status": stored["status"] | {"responders": [applied, others]}}
    request = Request(
        Operation.UPDATE,
        now,
        decode_model(Eviction, new),
        decode_model(Eviction, stored),
        subresource=STATUS,
        name="pod-1-db-0",
        namespace="db",
    )
    return rules.evaluate(request).violations


def test_heartbeats_are_at_least_20_seconds_apart() -> None:
    entry, told = responder_status(with_heartbeat(ahead(minutes=1)), NAME), Progress("50 percent")
    soon = progress_entry(entry, told, ahead(minutes=1, seconds=19))
    assert soon["heartbeatTime"] == format_time(ahead(minutes=1))
    later = progress_entry(entry, told, ahead(minutes=1, seconds=20))
    assert later["heartbeatTime"] == format_time(ahead(minutes=1, seconds=20))


def test_estimate_in_the_past_is_not_reported() -> None:
    entry, told = responder_status(eviction(), NAME), Progress("", ahead(minutes=2))
    assert progress_entry(entry, told, START)["expectedCompletionTime"] == format_time(
        told.expected_end
    )  # type: ignore[arg-type]
    assert "expectedCompletionTime" not in progress_entry(entry, told, ahead(minutes=2))
