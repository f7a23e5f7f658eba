"""Validates the durations, windows and endpoints in a policy's ``wait``."""

import re
from collections.abc import Iterable, Iterator
from datetime import timedelta
from functools import cache
from typing import Final
from zoneinfo import available_timezones

from rules._durations import to_timedelta
from rules.field import FieldError, Path, invalid, not_supported, too_long
from rules.policies import WEEKDAYS, HttpGet, MaintenanceWindow

MAX_WAIT_HOURS: Final = 365 * 24
_MAX_WINDOW_HOURS: Final = 7 * 24
_is_time_of_day = re.compile(r"([01][0-9]|2[0-3]):[0-5][0-9]").fullmatch
_MAX_PORT: Final = 65535
_MAX_PATH: Final = 1024
# apimachinery's ``IsValidPortName``.
_is_port_name = re.compile(r"(?=.{1,15}\Z)(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*").fullmatch
# The path and query of RFC 3986. A second leading slash would start a host name.
_is_path = re.compile(r"/(?!/)([-A-Za-z0-9._~!$&'()*+,;=:@/?]|%[0-9A-Fa-f]{2})*").fullmatch


def validate_http_get(path: Path, endpoint: HttpGet) -> Iterator[FieldError]:
    port = endpoint.port
    if isinstance(port, int) and not 1 <= port <= _MAX_PORT:
        yield invalid(path.child("port"), port, f"must be from 1 to {_MAX_PORT}")
    elif isinstance(port, str) and port and not _is_port_name(port):
        detail = "must be the name of a container port, such as 'admin', or an unquoted number"
        yield invalid(path.child("port"), port, detail)
    if len(endpoint.path) > _MAX_PATH:
        yield too_long(path.child("path"), _MAX_PATH, "characters")
    elif endpoint.path and not _is_path(endpoint.path):
        detail = (
            "must start with a single '/' and percent-encode special characters, such as "
            "'/safe-to-evict'; the host is always the pod's IP"
        )
        yield invalid(path.child("path"), endpoint.path, detail)


def validate_windows(path: Path, windows: Iterable[MaintenanceWindow]) -> Iterator[FieldError]:
    for index, window in enumerate(windows):
        yield from _validate_window(path.at(index), window)


def _validate_window(path: Path, window: MaintenanceWindow) -> Iterator[FieldError]:
    for index, day in enumerate(window.days):
        if day not in WEEKDAYS:
            yield not_supported(path.child("days").at(index), day, WEEKDAYS)
    if window.start and not _is_time_of_day(window.start):
        yield invalid(path.child("from"), window.start, "must be HH:MM, from '00:00' to '23:59'")
    yield from validate_duration(path.child("for"), window.duration, _MAX_WINDOW_HOURS)
    if window.time_zone and window.time_zone not in _time_zones():
        detail = "must be an IANA time zone such as 'Europe/Berlin'"
        yield invalid(path.child("timeZone"), window.time_zone, detail)


def validate_duration(
    path: Path, text: str, max_hours: int = MAX_WAIT_HOURS
) -> Iterator[FieldError]:
    span = to_timedelta(text) or timedelta()
    if text and not timedelta(seconds=1) <= span <= timedelta(hours=max_hours):
        yield invalid(path, text, f"must be a duration from 1s to {max_hours}h, such as '1h30m'")


@cache
def _time_zones() -> set[str]:
    return available_timezones() - {"localtime"}  # differs between machines
