"""Which responder of an eviction is active, and when it times out."""

from datetime import timedelta
from typing import Any

from rules.model.api import EVICTOR, EvictionStatus
from rules.model.decode import decode_model
from rules.model.lifecycle.turns import find_active_responder, has_responders
from rules.text.times import parse_time

START = "2026-07-01T12:00:00Z"
HEARTBEAT = "2026-07-01T12:05:00Z"


def _status(*states: str, **report: Any) -> EvictionStatus:
    """Two responders and the evictor in these states; ``report`` is the second one's."""
    names = ("db.acme.io/failover", "acme.io/backup", EVICTOR)
    targets = [
        {"name": name, "priority": priority, "state": state}
        for name, priority, state in zip(names, (10_000, 5_000, 100), states, strict=True)
    ]
    reports = [{"name": "acme.io/backup", **report}] if report else []
    return decode_model(EvictionStatus, {"targetResponders": targets[::-1], "responders": reports})


def test_no_responder_is_active_before_the_start_or_after_the_end() -> None:
    assert find_active_responder(EvictionStatus()) is None
    assert find_active_responder(_status("Completed", "Completed", "Completed")) is None


def test_default_evictor_does_not_count_as_a_pods_responder() -> None:
    assert has_responders(_status("Completed", "Completed", "Active"))
    evictor = decode_model(EvictionStatus, {"targetResponders": [{"name": EVICTOR}]})
    assert not has_responders(evictor)


def test_turn_has_its_position_timeout_and_next_responder() -> None:
    turn = find_active_responder(
        _status("Completed", "Active", "Inactive", startTime=START, heartbeatTime=HEARTBEAT)
    )
    assert turn is not None
    assert (turn.responder, turn.place, turn.total) == ("acme.io/backup", 2, 2)
    assert turn.start_time == parse_time(START)
    assert turn.silent_until == parse_time(HEARTBEAT) + timedelta(minutes=20)
    assert (turn.next_responder, turn.is_evictor, turn.message) == (EVICTOR, False, "")


def test_active_responder_without_a_report_has_no_start_time_or_heartbeat_deadline() -> None:
    turn = find_active_responder(_status("Active", "Inactive", "Inactive"))
    assert turn is not None
    assert (turn.place, turn.start_time, turn.silent_until) == (1, None, None)


def test_the_evictor_comes_after_all_responders() -> None:
    turn = find_active_responder(_status("Completed", "Interrupted", "Active"))
    assert turn is not None
    assert turn.is_evictor
    assert (turn.place, turn.total, turn.next_responder) == (3, 2, None)


def test_report_without_a_timestamp_has_no_heartbeat_deadline() -> None:
    turn = find_active_responder(_status("Completed", "Active", "Inactive", message="begins"))
    assert turn is not None
    assert (turn.message, turn.silent_until) == ("begins", None)


def test_heartbeat_in_the_year_9999_does_not_overflow():
    last = "9999-12-31T23:59:59Z"
    turn = find_active_responder(_status("Completed", "Active", "Inactive", heartbeatTime=last))
    assert turn.silent_until == parse_time(last)
