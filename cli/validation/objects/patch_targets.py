"""Recognize a patch that targets one of Usher's kinds. It need not name an API version."""

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from cluster.files.positions import Step
from rules.model.api import GROUP, Pod
from rules.model.decode import KIND_SCHEMAS
from rules.model.policies import POLICY_GROUP

OWN_KINDS: Final = tuple(
    kind for (_, _, kind), schema in KIND_SCHEMAS.items() if schema.model is not Pod
)
UNAPPLIED_PATCH: Final = "this patch changes an object of Usher that no build has"
_OWN_GROUPS: Final = (GROUP, POLICY_GROUP)
_TARGET_KEYS: Final = ("target", "targets", "select")
_is_change_key = re.compile(r"patch|path|op(s|erations)?$", re.IGNORECASE).search
_TARGET_START: Final = re.compile(rf"""\b({"|".join(_TARGET_KEYS)})[\\"']*\s*[:={{]""")
_KIND_FIELD: Final = re.compile(r"kind\W{1,8}[\w|()?.*]{0,80}(?:Responder|Eviction)")
_GROUP_FIELD: Final = re.compile(rf"roup\W{{1,8}}({'|'.join(map(re.escape, _OWN_GROUPS))})")


def may_name_own_kind(text: str) -> bool:
    return ("Responder" in text or "Eviction" in text) and _KIND_FIELD.search(text) is not None


def matches_name(pattern: str, name: str) -> bool:
    """Match a kind or a group as Kustomize does."""
    try:
        return re.fullmatch(pattern, name) is not None
    except re.error:  # Go's syntax differs.
        return True


def selects_own_kind(selector: Any) -> bool:
    """Whether a target, or one of a list, names Usher's group or kind. A wildcard names nothing."""
    if isinstance(selector, list):
        return any(map(selects_own_kind, selector))
    if not isinstance(selector, dict):
        return False
    group = str(selector.get("group") or selector.get("apiVersion") or ".*").partition("/")[0]
    kind = str(selector.get("kind"))
    if group in _OWN_GROUPS:
        return True
    return (
        may_name_own_kind(f"kind: {kind}")
        and any(matches_name(kind, each) for each in OWN_KINDS)
        and (kind != "Eviction" or any(matches_name(group, each) for each in _OWN_GROUPS))
    )


def own_patch_key(entry: dict[str, Any]) -> str | None:
    """If a mapping patches one of Usher's kinds, return the key that holds the change."""
    if any(selects_own_kind(entry.get(key)) for key in _TARGET_KEYS):
        return next(filter(_is_change_key, sorted(entry)), None)
    if "metadata" not in entry and selects_own_kind(entry):
        return next((key for key in entry if "patch" in key.lower()), None)
    return None


def inline_patches(
    value: Any, steps: tuple[Step, ...] = ()
) -> Iterator[tuple[tuple[Step, ...], str]]:
    """Yield the place of each inline patch in a document, and its text as Kustomize gets it."""
    if isinstance(value, dict | list):
        for step, item in value.items() if isinstance(value, dict) else enumerate(value):
            if step == "patch":
                yield (*steps, step), item if isinstance(item, str) else json.dumps(item)
            else:
                yield from inline_patches(item, (*steps, step))


class TargetLines:
    """Finds such targets line by line, in a text that cannot be parsed."""

    def __init__(self) -> None:
        self._indent: int | None = None
        """That of the line that started the current target."""

    def is_mention(self, line: str) -> bool:
        """Take the next line. Only the first mention in each target counts."""
        content = line.lstrip(" \t-")
        indent = len(line) - len(content)
        if start := _TARGET_START.search(content):
            self._indent, content = indent, content[start.end() :]
        elif self._indent is None:
            return False
        elif indent <= self._indent and re.match(r"""[\w"']""", content):
            self._indent = None
            return False
        if may_name_own_kind(content) or _GROUP_FIELD.search(content):
            self._indent = None
            return True
        return False
