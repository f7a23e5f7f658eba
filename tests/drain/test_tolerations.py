"""The toleration matcher that node health and ``usher check`` share."""

from types import SimpleNamespace

import pytest

from drain.objects.tolerations import tolerates


@pytest.mark.parametrize(
    ("key", "operator", "value", "expected"),
    [
        ("", "Exists", "", True),
        ("sla", "Exists", "", True),
        ("gpu", "Exists", "", False),
        ("sla", "", "950", True),
        ("sla", "Equal", "950", True),
        ("sla", "Equal", "900", False),
        ("gpu", "Equal", "950", False),
        ("", "Equal", "950", False),
        ("sla", "Gt", "900", True),
        ("sla", "Gt", "950", False),
        ("sla", "Lt", "951", True),
        ("sla", "Lt", "950", False),
        ("sla", "Lt", "high", False),
        ("sla", "Unknown", "950", False),
    ],
)
def test_toleration_matches_a_taint_by_key_operator_and_value(key, operator, value, expected):
    toleration = SimpleNamespace(key=key, operator=operator, value=value)
    assert tolerates(toleration, "sla", "950") is expected
