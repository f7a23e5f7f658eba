"""The policies in docs/policies.md and docs/keep-available.md are valid."""

import re
from pathlib import Path
from typing import Any, Final

import pytest
import yaml

from rules.evaluate import evaluate
from rules.model.policies import ClusterResponderPolicy, ResponderPolicy
from tests.rules.revising import read, request

PAGE: Final = "".join(
    (Path(__file__).parents[2] / "docs" / name).read_text(encoding="utf-8")
    for name in ("policies.md", "keep-available.md")
)
BLOCKS: Final[list[Any]] = [
    yaml.safe_load(block)
    for block in re.findall(r"^```yaml\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL)
]
POLICIES: Final = [block for block in BLOCKS if block.get("kind", "").endswith("Policy")]


RECIPES: Final = [block for block in BLOCKS if "kind" not in block]


def test_recipes_are_valid_and_cause_no_warning() -> None:
    assert RECIPES
    for spec in RECIPES:
        policy = POLICIES[0] | {"spec": spec}
        assert evaluate(request(policy["kind"], read(policy))).violations == ()


def test_page_has_an_example_of_each_policy_kind() -> None:
    kinds = [policy["kind"] for policy in POLICIES]
    assert kinds == [ResponderPolicy.__name__, ClusterResponderPolicy.__name__]


@pytest.mark.parametrize("policy", POLICIES, ids=lambda policy: policy["kind"])
def test_documented_policies_are_valid(policy: dict[str, Any]) -> None:
    assert evaluate(request(policy["kind"], read(policy))).violations == ()
