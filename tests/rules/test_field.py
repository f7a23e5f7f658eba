"""Field errors use Kubernetes' wording."""

from rules.field import (
    MAX_SHOWN_VALUE,
    Path,
    duplicate,
    forbidden,
    format_value,
    invalid,
    not_supported,
    required,
    too_long,
    too_many,
)
from rules.model.api import PodReference, Target
from rules.text.times import parse_time

FIELD = Path("status").child("responders").at(0)


def test_field_paths_are_formatted_like_kubernetes() -> None:
    assert FIELD.child("name") == "status.responders[0].name"
    assert Path().child("metadata").child("annotations").key("a.io/b") == (
        "metadata.annotations[a.io/b]"
    )


def test_field_error_messages_are_worded_like_kubernetes() -> None:
    assert required(FIELD).message == "Required value: must be set"
    assert required(FIELD, "say it").message == "Required value: say it"
    assert forbidden(FIELD, "not now").message == "Forbidden: not now"
    assert invalid(FIELD, "x", "must be y").message == 'Invalid value: "x": must be y'
    assert invalid(FIELD, "", "must be y").message == 'Invalid value: "": must be y'
    assert duplicate(FIELD, "a.io/x").message == 'Duplicate value: "a.io/x"'
    assert too_long(FIELD, 5, "bytes").message == "Too long: may not be more than 5 bytes"
    assert too_many(FIELD, 6, 5).message == "Too many: 6: must have at most 5 items"
    assert str(not_supported(FIELD, "a", ("b", "c"))) == (
        'status.responders[0]: Unsupported value: "a": supported values: "b", "c"'
    )


def test_values_are_shown_as_json() -> None:
    assert format_value(parse_time("2026-07-01T12:00:00Z")) == '"2026-07-01T12:00:00Z"'
    assert format_value([parse_time("2026-07-01T12:00:00Z")]) == '["2026-07-01T12:00:00Z"]'
    assert format_value(Target(pod=PodReference(name="web"))) == '{"pod": {"name": "web"}}'
    assert format_value(["a", None, 1]) == '["a", null, 1]'
    assert format_value(frozenset()) == '"frozenset()"'
    assert len(format_value("x" * 1000)) == MAX_SHOWN_VALUE + 1
