"""The commands and the metrics count only the waits that the gate would continue."""

from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace

from drain.hold.clock import is_silent, running_waits
from rules.model.api import ObjectMeta
from rules.model.hold_record import (
    RELEASE_ANNOTATION,
    Clocks,
    EvictionHold,
    HoldStatus,
    Phase,
    PolicyClock,
)

START = datetime(2026, 7, 1, 9, tzinfo=UTC)


def record(met_time=None, **changes):
    clock = PolicyClock("ResponderPolicy jobs", "Work", START, "jane", met_time)
    status = HoldStatus(
        phase=Phase.WAITING,
        limit_time=START + timedelta(hours=4),
        clocks=Clocks(start_time=START, started_by="jane", policies=(clock,)),
        last_call_time=START,
    )
    return EvictionHold(status=status).with_status(**changes)


@pytest.mark.parametrize("source", [{}, {"requested": True}, {"deferred": True}], ids=str)
def test_hold_counts_as_running_until_two_hours_after_the_last_eviction_call(source):
    hold = record(**source)
    assert list(running_waits([hold], START + timedelta(minutes=119))) == [hold]
    assert list(running_waits([hold], START + timedelta(hours=2))) == []


def test_hold_stops_counting_as_running_a_minute_after_its_conditions_are_met():
    hold = record(met_time=START)
    assert list(running_waits([hold], START + timedelta(seconds=59))) == [hold]
    assert list(running_waits([hold], START + timedelta(minutes=1))) == []


def test_drain_counts_as_inactive_after_two_hours_without_an_eviction_call():
    assert not is_silent(record(), START + timedelta(minutes=119))
    assert is_silent(record(), START + timedelta(hours=2))


def test_released_and_manually_released_holds_do_not_count_as_running():
    overridden = replace(record(), metadata=ObjectMeta(annotations={RELEASE_ANNOTATION: "true"}))
    assert list(running_waits([record(phase=Phase.RELEASED), overridden], START)) == []
