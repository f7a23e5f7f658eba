"""What must hold after the recipe "Add a guard". test_guard.py runs this in its copy."""

from tests.chart.parameters import parsed
from tools.generate.chart_values import VALUES
from tools.generate.rendering import containers, render

GUARD = "unfinished-names"


def test_webhook_accepts_the_default_mode_and_that_of_a_namespace():
    objects = render({"enforceIn": {"shop": {GUARD: "deny"}}}).objects
    (arguments,) = (each["args"] for each in containers(objects) if each["name"] == "webhook")
    assert f"--enforce={GUARD}=warn" in arguments
    assert f"--enforce-in=shop/{GUARD}=deny" in arguments
    parsed(arguments)  # raises on an invalid value


def test_chart_explains_the_guard_with_its_docstring():
    (value,) = (each for each in VALUES if each.path == ("enforce", GUARD))
    assert value.text == "A responder's name should not be a placeholder."
