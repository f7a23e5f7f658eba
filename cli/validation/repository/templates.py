"""Recognize the files that cannot be judged as they are written."""

import re
from typing import Final, NamedTuple

from cli.manifests.objects import Manifest, read_manifests
from cli.validation.objects.placeholders import without_placeholders

_OBJECT: Final = re.compile(r"""(^|[{,])[ \t"']*(apiVersion|kind)["']?\s*:""", re.MULTILINE)


class _Flaw(NamedTuple):
    line: int
    is_syntax: bool
    """False for a duplicate key, which the two branches of a condition leave behind."""


def has_object(text: str) -> bool:
    return _OBJECT.search(text) is not None


def is_flawed_by_placeholders(name: str, text: str) -> bool:
    """Whether a file's first flaw as YAML goes away with its placeholders."""
    flaw = _first_flaw(name, text)
    if flaw is None:
        return False
    for word in ("0", ""):  # A placeholder stands for a value, or for whole fields.
        remaining = _first_flaw(name, without_placeholders(text, word))
        if remaining is None or (word and remaining.line >= flaw.line and remaining != flaw):
            return True
    return False


def _first_flaw(name: str, text: str) -> _Flaw | None:
    """Return the first thing that is not plain YAML or JSON."""
    for part in read_manifests(name, text.encode()):
        if not isinstance(part, Manifest):
            return _Flaw(part.line, is_syntax=True)
        for problem in part.problems:
            if problem.duplicate_key or problem.custom_tag or not problem.kubectl_accepts:
                return _Flaw(problem.line, is_syntax=not problem.duplicate_key)
    return None
