"""Shortens the cached texts whose length the API does not limit."""

from collections.abc import Iterable
from contextlib import suppress
from typing import Final

import msgspec
from msgspec.structs import replace

from rules.model.api import OwnerReference
from rules.model.decode import DecodeError, decode_responders
from rules.text.texts import ELLIPSIS

_MAX_TEXT: Final = 4096
"""In characters. Ten responders with the longest names take 3,500."""


def short_text(text: str) -> str:
    return text if len(text) <= _MAX_TEXT else text[:_MAX_TEXT] + ELLIPSIS


def short_responders(annotation: str) -> str:
    """Shorten a pod's list of responders. A valid list stays valid, and an invalid one invalid."""
    if len(annotation) > _MAX_TEXT:
        with suppress(DecodeError):
            annotation = msgspec.json.encode(decode_responders(annotation)).decode()
    return short_text(annotation)


def short_owners(owners: Iterable[OwnerReference]) -> tuple[OwnerReference, ...]:
    return tuple(
        replace(
            each,
            api_version=short_text(each.api_version),
            kind=short_text(each.kind),
            name=short_text(each.name),
            uid=short_text(each.uid),
        )
        for each in owners
    )
