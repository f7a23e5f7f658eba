"""The recipe "Add a chart value"."""

from datetime import timedelta

import pytest

from tests.chart.parameters import parsed
from tests.recipes.tree import SLOW_TARGETS, Tree
from tools.generate.rendering import containers, render

pytestmark = pytest.mark.slow

RECIPE = "Add a chart value"


def webhook_timeout(tree, value):
    objects = render({"webhook": {"bodyTimeout": value}}, chart=tree.root / "charts/usher").objects
    (arguments,) = (each["args"] for each in containers(objects) if each["name"] == "webhook")
    _, parameters = parsed(arguments)
    return parameters["timeout"]


def test_new_value_reaches_the_webhook_and_the_readme(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE, skipped_targets=SLOW_TARGETS)
    assert webhook_timeout(tree, "7s") == timedelta(seconds=7)
    readme = (tree.root / "charts/usher/README.md").read_text(encoding="utf-8")
    assert "| `webhook.bodyTimeout` |" in readme


def test_make_chart_names_all_that_new_values_lack(tmp_path):
    tree = Tree(tmp_path)
    with (tree.root / "charts/usher/values.yaml").open("a", encoding="utf-8") as values:
        values.write("bare: 1\ngroup:\n  # Explained.\n  member: 1\n")
    output = tree.run("make", "chart", check=False)
    assert "bare: add a comment above it in charts/usher/values.yaml" in output
    for name in ("bare", "group", "group.member"):
        assert f"{name}: add its type to charts/usher/values.schema.json" in output
    assert "Traceback" not in output
