"""Each step of the rollout in docs/guards.md is stricter, and the last is the chart's defaults."""

import re
from functools import cache
from itertools import pairwise
from typing import Final

import pytest
import yaml

from rules.rule import Enforcement
from tests.chart.rendering import Rendered, containers, render
from tests.examples.shell import blocks, page

pytestmark = pytest.mark.e2e

_PAGE: Final = page("guards.md").partition("## Roll out the guards")[2]
_FILES: Final = {
    block.partition("\n")[0].removeprefix("# "): block for block in blocks(_PAGE, "yaml")
}
_STEPS: Final = [*_FILES, "your values"]
_STRICTNESS: Final = ("off", "audit", "warn", "deny", "hold")


@cache
def _rendered(step: str) -> Rendered:
    return render(yaml.safe_load(_FILES.get(step, "{}")))


def _modes(step: str) -> dict[str, int]:
    """How strict each guard is after a step, and the gate."""
    (webhook,) = (c for c in containers(_rendered(step).objects) if c["name"] == "webhook")
    found = re.findall(r"--(?:enforce=)?([a-z-]+)=([a-z]+)(?:\n|$)", "\n".join(webhook["args"]))
    return {name: _STRICTNESS.index(mode) for name, mode in found if mode in _STRICTNESS}


def _policies(step: str) -> set[str]:
    return {
        webhook["failurePolicy"]
        for each in _rendered(step).objects
        for webhook in each.get("webhooks", ())
    }


def test_rollout_values_files_are_numbered_1_to_5() -> None:
    assert [int(name[0]) for name in _FILES] == [1, 2, 3, 4, 5]
    assert all(name.endswith(".yaml") for name in _FILES)


def test_each_step_is_stricter_than_the_one_before() -> None:
    for before, after in pairwise(_STEPS):
        old, new = _modes(before), _modes(after)
        assert old.keys() == new.keys()
        assert {name for name in old if new[name] < old[name]} == set(), after
        assert old != new or _policies(before) != _policies(after), after


def test_nothing_fails_closed_before_the_last_step() -> None:
    for step in _FILES:
        assert _policies(step) == {"Ignore"}, step
    assert _policies(_STEPS[-1]) == {"Fail", "Ignore"}


def test_rollout_guide_names_the_guards_that_each_values_file_switches_to_deny() -> None:
    rows = re.findall(r"^\| (\d) \| ([^|]+) \|", _PAGE, re.MULTILINE)
    named = {(guard, number) for number, cell in rows for guard in re.findall(r"`([\w-]+)`", cell)}
    deny = _STRICTNESS.index(Enforcement.DENY.value)
    turned = {
        (name, after[0])
        for before, after in pairwise(_FILES)
        for name, mode in _modes(after).items()
        if mode == deny != _modes(before)[name]
    }
    assert turned == named
