"""The annotation usher.dev/deadline of an EvictionRequest must be an RFC 3339 timestamp.

Why: the request fails with ``DeadlineExceeded`` at that time. An invalid value would be ignored.
Source: Usher's own annotation.
Admitted: usher.dev/deadline: "2026-07-01T12:30:00Z"
Refused: usher.dev/deadline: 30m
"""

from collections.abc import Iterator
from typing import Final

from rules.field import FieldError, Path, invalid
from rules.model.api import EvictionRequest
from rules.model.lifecycle.request_metadata import DEADLINE_ANNOTATION
from rules.rule import Context, Rule
from rules.text.times import parse_time

_ANNOTATIONS: Final = Path("metadata.annotations")


def _check(
    new: EvictionRequest, *, old: EvictionRequest | None, context: Context
) -> Iterator[FieldError]:
    text = new.metadata.annotations.get(DEADLINE_ANNOTATION)
    stored = old.metadata.annotations.get(DEADLINE_ANNOTATION) if old else None
    if text is None or text == stored:
        return
    try:
        parse_time(text)
    except ValueError as error:
        yield invalid(_ANNOTATIONS.key(DEADLINE_ANNOTATION), text, str(error))


RULE: Rule[EvictionRequest] = Rule(
    name="well-formed-deadlines",
    doc=__doc__,
    reads=(_ANNOTATIONS,),
    create=_check,
    update=_check,
)
