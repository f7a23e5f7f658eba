"""Read recorded admission reviews, and compare their responses."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

from cli.manifests.json_lines import JsonLine, read_lines, warn_empty_file
from cli.manifests.objects import nested_value
from cli.manifests.sources import Source
from rules.field import Path
from rules.model.decode import DecodeError
from rules.model.facts import NO_FACTS, Facts
from rules.text.times import parse_time
from webhook.recording.entry import decode_recorded_lookups


def read_recording(source: Source) -> Iterator[JsonLine]:
    """Yield the JSON values in a file, and warn if there are none. Raises InputError."""
    with source.raise_as_input_error(), source.open() as file:
        is_empty = True
        for line in read_lines(source.name, file):
            is_empty = False
            yield line
    if is_empty:
        warn_empty_file(source)


class RecordedReview(NamedTuple):
    review: Any
    now: datetime
    facts: Facts = NO_FACTS
    """The results of the guards' cluster lookups."""


def read_recorded_review(line: JsonLine, now: datetime) -> RecordedReview:
    """Decode a recorded AdmissionReview, whose time defaults to ``now``. Raises DecodeError."""
    value = line.load()
    if not isinstance(value, dict) or "review" not in value:
        return RecordedReview(value, now)
    if "now" in value:
        now = _parse_timestamp(value["now"])
    return RecordedReview(value["review"], now, decode_recorded_lookups(value.get("facts", {})))


def _parse_timestamp(text: Any) -> datetime:
    """Parse a timestamp, keeping the fractional seconds that API timestamps drop."""
    if not isinstance(text, str):
        text = ""
    try:
        instant = parse_time(text)
    except ValueError as error:
        raise DecodeError(str(error), Path("now")) from None
    fraction = re.search(r"\.(\d{1,6})", text)
    return instant.replace(microsecond=int(fraction[1].ljust(6, "0")) if fraction else 0)


@dataclass(frozen=True, slots=True)
class ResponseSummary:
    """An admission response's UID, decision and causes, without its message texts."""

    uid: str
    allowed: bool
    causes: frozenset[tuple[str, str]]
    """(type, field) of each cause."""


def summarize_response(value: Any) -> ResponseSummary:
    """Summarize the response of an AdmissionReview or ``{"review": …}``. Raises DecodeError."""
    outer = value.get("review", value) if isinstance(value, dict) else value
    response = nested_value(outer, "response")
    if not isinstance(response, dict) or not isinstance(response.get("allowed"), bool):
        raise DecodeError("must be an AdmissionReview with a response")
    causes = nested_value(response, "status", "details", "causes")
    return ResponseSummary(
        uid=str(response.get("uid", "")),
        allowed=response["allowed"],
        causes=frozenset(
            (str(cause.get("reason", "")), str(cause.get("field", "")))
            for cause in (causes if isinstance(causes, list) else ())
            if isinstance(cause, dict)
        ),
    )


def response_differences(recorded: ResponseSummary, now: ResponseSummary) -> Iterator[str]:
    """Describe each difference between the recorded response and the current one."""
    if recorded.uid and recorded.uid != now.uid:
        yield f"uid: recorded '{recorded.uid}', the request has '{now.uid}'"
    if recorded.allowed != now.allowed:
        words = {True: "allowed", False: "denied"}
        yield f"recorded {words[recorded.allowed]}, now {words[now.allowed]}"
    for title, causes in (
        ("only recorded", recorded.causes - now.causes),
        ("only now", now.causes - recorded.causes),
    ):
        for type_, field in sorted(causes):
            yield f"{title}: {type_} {field}".rstrip()
