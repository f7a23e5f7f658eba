"""A ResponderPolicy's selectors and durations must not exceed their size limits.

docs/policies.md lists the limits. A ClusterResponderPolicy has none. A stored policy that exceeds
them stays valid, and its selectors may lose values in several steps.

Why: every replica caches every policy, and a ResourceQuota limits only their number.
Source: Usher's own API; see docs/policies.md.
Admitted: a podSelector that lists 1,000 values
Refused: a podSelector that lists 1,001 values
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, invalid, too_long, too_many
from rules.model.policies import (
    MAX_SELECTOR_TERMS,
    MAX_SELECTOR_VALUES,
    MAX_WAIT_TEXT,
    TOO_MANY_VALUES,
    LabelSelector,
    ResponderPolicy,
    WaitSpec,
)
from rules.policy.wait import WAIT_FIELD
from rules.rule import Context, Rule


def _check(
    new: ResponderPolicy, *, old: ResponderPolicy | None, context: Context
) -> Iterator[FieldError]:
    """Check what the CRD limits, except the strings that another rule denies if they are long."""
    spec, stored = new.spec, (old or ResponderPolicy()).spec
    wait, stored_wait = spec.wait or WaitSpec(), stored.wait or WaitSpec()
    yield from _check_selector(Path("spec.podSelector"), spec.pod_selector, stored.pod_selector)
    yield from _check_selector(WAIT_FIELD.child("while"), wait.while_, stored_wait.while_)
    for path, duration in _changed_durations(wait, stored_wait):
        if len(duration) > MAX_WAIT_TEXT:
            yield too_long(path, MAX_WAIT_TEXT, "characters")


def _check_selector(
    path: Path, new: LabelSelector | None, old: LabelSelector | None
) -> Iterator[FieldError]:
    new, old = new or LabelSelector(), old or LabelSelector()
    labels, expressions = new.match_labels, new.match_expressions
    if len(labels) > MAX_SELECTOR_TERMS and labels != old.match_labels:
        yield too_many(path.child("matchLabels"), len(labels), MAX_SELECTOR_TERMS)
    if len(expressions) > MAX_SELECTOR_TERMS and expressions != old.match_expressions:
        yield too_many(path.child("matchExpressions"), len(expressions), MAX_SELECTOR_TERMS)
    elif (count := _count_values(new)) > max(MAX_SELECTOR_VALUES, _count_values(old)):
        yield invalid(path.child("matchExpressions"), count, TOO_MANY_VALUES)


def _count_values(selector: LabelSelector) -> int:
    return sum(len(requirement.values) for requirement in selector.match_expressions)


def _changed_durations(new: WaitSpec, old: WaitSpec) -> Iterator[tuple[Path, str]]:
    if new.at_most != old.at_most:
        yield WAIT_FIELD.child("atMost"), new.at_most
    if new.min_age != old.min_age:
        yield WAIT_FIELD.child("minAge"), new.min_age
    if new.windows != old.windows:
        for position, window in enumerate(new.windows):
            yield WAIT_FIELD.child("windows").at(position).child("for"), window.duration


RULE: Rule[ResponderPolicy] = Rule(
    name="size-limits",
    doc=__doc__,
    reads=("spec.podSelector", "spec.wait"),
    create=_check,
    update=_check,
)
