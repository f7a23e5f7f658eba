"""A policy's ``wait`` must have valid durations, days, times of day, time zones and selectors.

Durations use Go's syntax, such as ``90s`` or ``1h30m``.

Why: the wait responder cannot tell from an invalid value when to release a pod.
Source: Usher's own API; see docs/policies.md.
Admitted: {atMost: 4h, windows: [{days: [Sat], from: "02:00", for: 3h, timeZone: Europe/Berlin}]}
Refused: {atMost: 4 hours}
"""

import re
from collections.abc import Iterator
from functools import cache
from typing import Final
from zoneinfo import available_timezones

from rules.field import FieldError, Path, invalid, not_supported
from rules.policies import WEEKDAYS, AnyPolicy, MaintenanceWindow, WaitSpec
from rules.policy.selectors import validate_selector
from rules.rule import Context, Rule
from rules.times import parse_duration

WAIT_FIELD: Final = Path("spec.wait")
MAX_WAIT_HOURS: Final = 365 * 24
_MAX_WINDOW_HOURS: Final = 7 * 24
_is_time_of_day = re.compile(r"([01][0-9]|2[0-3]):[0-5][0-9]").fullmatch


def _check(new: AnyPolicy, *, old: AnyPolicy | None, context: Context) -> Iterator[FieldError]:
    if new.spec.wait is not None and (old is None or new.spec.wait != old.spec.wait):
        yield from validate_wait(new.spec.wait)


def validate_wait(wait: WaitSpec) -> Iterator[FieldError]:
    """Yield errors for invalid values, but not missing ones, in a policy's ``spec.wait``."""
    yield from _validate_duration(WAIT_FIELD.child("atMost"), wait.at_most, MAX_WAIT_HOURS)
    yield from _validate_duration(WAIT_FIELD.child("minAge"), wait.min_age, MAX_WAIT_HOURS)
    if wait.while_ is not None:
        yield from validate_selector(WAIT_FIELD.child("while"), wait.while_)
    for index, window in enumerate(wait.windows):
        yield from _validate_window(WAIT_FIELD.child("windows").at(index), window)


def _validate_window(path: Path, window: MaintenanceWindow) -> Iterator[FieldError]:
    for index, day in enumerate(window.days):
        if day not in WEEKDAYS:
            yield not_supported(path.child("days").at(index), day, WEEKDAYS)
    if window.start and not _is_time_of_day(window.start):
        yield invalid(path.child("from"), window.start, "must be a time from '00:00' to '23:59'")
    yield from _validate_duration(path.child("for"), window.duration, _MAX_WINDOW_HOURS)
    if window.time_zone and window.time_zone not in _time_zones():
        detail = "must be an IANA time zone such as 'Europe/Berlin'"
        yield invalid(path.child("timeZone"), window.time_zone, detail)


def _validate_duration(path: Path, text: str, max_hours: int) -> Iterator[FieldError]:
    if text and not 1 <= parse_duration(text) <= max_hours * 3600:
        yield invalid(path, text, f"must be a duration from 1s to {max_hours}h, such as '1h30m'")


@cache
def _time_zones() -> set[str]:
    return available_timezones() - {"localtime"}  # differs between machines


RULE: Rule[AnyPolicy] = Rule(
    name="well-formed-wait",
    doc=__doc__,
    reads=("spec.wait",),
    create=_check,
    update=_check,
)
