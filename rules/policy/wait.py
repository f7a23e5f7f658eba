"""A policy's ``wait`` must have valid durations, days, times of day, time zones and selectors.

Durations are written like ``90s``, ``1h30m`` or ``7d``. ``until.httpGet`` needs the name or number
of a port, and its path must start with a single '/'.

Why: Usher cannot tell from an invalid value when to release a pod.
Source: Usher's own API; see docs/policies.md.
Admitted: {atMost: 4h, windows: [{days: [Sat], from: "02:00", for: 3h, timeZone: Europe/Berlin}]}
Refused: {atMost: 4 hours}
"""

from collections.abc import Iterator
from typing import Final

from rules.field import FieldError, Path
from rules.model.policies import AnyPolicy, WaitSpec
from rules.policy.conditions.table import conditions_of, validate_duration
from rules.policy.stored import UnreadableWait
from rules.rule import Context, Rule

WAIT_FIELD: Final = Path("spec.wait")


def _check(new: AnyPolicy, *, old: AnyPolicy | None, context: Context) -> Iterator[FieldError]:
    if new.spec.wait is not None and (old is None or new.spec.wait != old.spec.wait):
        yield from validate_wait(new.spec.wait)


def validate_wait(wait: WaitSpec) -> Iterator[FieldError]:
    """Yield errors for invalid values, but not missing ones, in a policy's ``spec.wait``."""
    if isinstance(wait, UnreadableWait):
        yield from wait.errors
    yield from validate_duration(WAIT_FIELD.child("atMost"), wait.at_most)
    for condition, value in conditions_of(wait):
        yield from condition.validate(WAIT_FIELD.child(condition.field), value)


RULE: Rule[AnyPolicy] = Rule(
    name="well-formed-wait",
    doc=__doc__,
    reads=("spec.wait",),
    create=_check,
    update=_check,
)
