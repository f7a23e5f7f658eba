"""Label selectors are formatted in kubectl's syntax."""

import pytest

from rules.model.policies import LabelRequirement, LabelSelector
from rules.policy.selector_text import format_selector


@pytest.mark.parametrize(
    ("operator", "values", "text"),
    [
        ("In", ("1",), "tier=1"),
        ("In", ("1", "2"), "tier in (1,2)"),
        ("NotIn", ("1",), "tier notin (1)"),
        ("Exists", (), "tier"),
        ("DoesNotExist", (), "!tier"),
        ("Gt", ("1",), "tier>1"),
        ("Lt", ("1",), "tier<1"),
    ],
)
def test_selector_expressions_are_formatted_after_the_labels(operator, values, text):
    selector = LabelSelector({"app": "web"}, (LabelRequirement("tier", operator, values),))
    assert format_selector(selector) == f"app=web,{text}"
