"""The table of wait conditions is complete. Each failure says what to add."""

import pytest
from msgspec import structs

from rules.model.field_validation import fields_of
from rules.model.hold_record import ConditionKind
from rules.model.policies import WaitSpec, WaitUntil
from rules.policy.conditions.table import CONDITIONS, conditions_of, is_duration, kinds_of
from rules.policy.wait import WAIT_FIELD, validate_wait

TABLE = "CONDITIONS in rules/policy/conditions/table.py"
NOT_CONDITIONS = {"atMost", "until"}
MARKER = "?"
"""A value that counts as set, and is no valid duration."""


def condition_fields():
    names = [field.name for field in fields_of(WaitSpec)]
    names += [f"until.{field.name}" for field in fields_of(WaitUntil)]
    return [name for name in names if name not in NOT_CONDITIONS]


def text_fields(model, prefix=""):
    """Yield the table's name of every string field in a model and in its nested models."""
    defaults = model()
    for field in fields_of(model):
        name = prefix + field.name
        if field.model:
            yield from text_fields(field.model, f"{name}[]." if field.is_list else f"{name}.")
        elif getattr(defaults, field.attribute) == "":
            yield name


def with_marker(model, name):
    """Return an object in which only the field ``name`` is set."""
    first, _, rest = name.partition(".")
    (field,) = (each for each in fields_of(model) if each.name == first.removesuffix("[]"))
    value = with_marker(field.model, rest) if rest else MARKER
    return structs.replace(model(), **{field.attribute: (value,) if "[]" in first else value})


@pytest.mark.parametrize("field", condition_fields())
def test_every_wait_field_is_read_by_exactly_one_entry_of_the_condition_table(field):
    has_entry = field in [each.field for each in CONDITIONS]
    assert has_entry, f'wait.{field} has no entry: add WaitCondition(field="{field}") to {TABLE}'
    found = [(each.field, value) for each, value in conditions_of(with_marker(WaitSpec, field))]
    assert found == [(field, MARKER)], f"only the entry {field} may read wait.{field}"


@pytest.mark.parametrize("condition", CONDITIONS, ids=lambda each: each.field)
def test_every_wait_condition_has_a_field_a_description_and_a_check(condition):
    assert condition.field in condition_fields(), "add the field in rules/model/policies.py"
    assert [each.field for each in CONDITIONS].count(condition.field) == 1
    assert condition.description.startswith("Hold "), "say when the condition holds a pod"
    assert condition.checks, "without a check, a policy with this condition holds every pod"


@pytest.mark.parametrize("field", list(text_fields(WaitSpec)))
def test_wait_field_is_listed_as_a_duration_only_if_it_is_validated_as_one(field):
    path = WAIT_FIELD.child(field.replace("[]", "[0]"))
    errors = (each for each in validate_wait(with_marker(WaitSpec, field)) if each.field == path)
    is_validated = any("must be a duration" in each.detail for each in errors)
    assert is_duration(path) == is_validated, (
        f'a duration needs both validate_duration and durations=["{field}"] in {TABLE}'
    )


def test_windows_is_listed_last_among_the_timed_conditions():
    timed = [each.field for each in CONDITIONS if ConditionKind.TIME in each.checks]
    assert timed[-1] == "windows", f"move {timed[-1]} above windows, or pods leave outside a window"


def test_only_http_probes_and_keep_available_are_evaluated_by_the_leading_controller():
    """The leader stores its answers for these two, and for no other condition."""
    leader_kinds = {ConditionKind.PROBE, ConditionKind.AVAILABILITY}
    fields = [each.field for each in CONDITIONS if leader_kinds & each.checks.keys()]
    assert fields == ["until.httpGet", "keepAvailable"], "teach the controller the new condition"


def test_wait_condition_kinds_are_ordered_time_then_work_then_availability():
    wait = WaitSpec(keep_available=True, while_annotated=True)
    assert kinds_of(wait) == [ConditionKind.TIME, ConditionKind.WORK, ConditionKind.AVAILABILITY]
