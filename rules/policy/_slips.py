"""Finds valid values that probably do not mean what their author intended.

Stored policies depend on what these values mean, so they cause warnings and not errors.
"""

from collections.abc import Iterator
from typing import Final, TypeAlias

from msgspec.structs import astuple

from rules._durations import has_no_unit
from rules._unset import is_left_empty
from rules.field import Path
from rules.policies import LabelSelector, ResponderPolicySpec, WaitSpec
from rules.policy.wait import WAIT_FIELD

_Slip: TypeAlias = tuple[str, Path, str]
_EMPTY: Final = "EmptyField"
_HOLDS_ALL: Final = "every selected pod is held until it ends"


def find_slips(spec: ResponderPolicySpec) -> Iterator[_Slip]:
    """Yield the reason, field and detail of each misleading empty field and missing unit."""
    yield from _empty_selector(Path("spec.podSelector"), spec.pod_selector, "every pod is selected")
    path, selector = Path("spec.namespaceSelector"), getattr(spec, "namespace_selector", None)
    yield from _empty_selector(path, selector, "every namespace is selected")
    if spec.wait is not None:
        for check in (_empty_conditions, _empty_options, _missing_units):
            yield from check(spec.wait)


def _empty_selector(path: Path, selector: LabelSelector | None, effect: str) -> Iterator[_Slip]:
    if selector and selector == LabelSelector() and any(map(is_left_empty, astuple(selector))):
        remedy = "give each label a value, or write the selector as {} if that is intended"
        yield _EMPTY, path, f"is empty, so {effect}; {remedy}"


def _empty_conditions(wait: WaitSpec) -> Iterator[_Slip]:
    others: dict[str, object] = {"whileAnnotated": wait.while_annotated, "minAge": wait.min_age}
    others |= {"windows": wait.windows, "until": wait.until}
    path, has_others = WAIT_FIELD.child("while"), any(others.values())
    if not has_others:
        yield from _empty_selector(path, wait.while_, _HOLDS_ALL)
    elif wait.while_ == LabelSelector():
        yield _EMPTY, path, f"is empty, so {_HOLDS_ALL}, whatever the other conditions; remove it"
    for name, value in others.items():
        if is_left_empty(value) and wait.while_ is None and not has_others:
            cause = f"is {'false' if value is False else 'empty'} and there is no other condition"
            remedy = "remove it if that is intended, or remove spec.wait to hold no pod"
            yield _EMPTY, WAIT_FIELD.child(name), f"{cause}, so {_HOLDS_ALL}; {remedy}"


def _empty_options(wait: WaitSpec) -> Iterator[_Slip]:
    options: list[tuple[Path, object, str]] = []
    for index, window in enumerate(wait.windows):
        path = WAIT_FIELD.child("windows").at(index)
        options.append((path.child("days"), window.days, "the window opens every day"))
        options.append((path.child("timeZone"), window.time_zone, "the window is in UTC"))
    if wait.until and (probe := wait.until.http_get):
        options.append((WAIT_FIELD.child("until.httpGet.path"), probe.path, "Usher asks '/'"))
    for path, value, effect in options:
        if is_left_empty(value):
            yield _EMPTY, path, f"is empty, so {effect}; set it, or remove it if that is intended"


def _missing_units(wait: WaitSpec) -> Iterator[_Slip]:
    durations = {"atMost": wait.at_most, "minAge": wait.min_age}
    durations |= {f"windows[{at}].for": each.duration for at, each in enumerate(wait.windows)}
    for name, text in durations.items():
        if has_no_unit(text):
            detail = f"has no unit, so it counts seconds; write '{text}s', '{text}m' or '{text}h'"
            yield "MissingUnit", WAIT_FIELD.child(name), detail
