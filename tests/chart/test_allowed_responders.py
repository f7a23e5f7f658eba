"""The chart value webhook.allowedResponders reaches the webhook."""

import pytest

from tests.chart.parameters import parsed
from tools.generate.rendering import render

pytestmark = pytest.mark.e2e


def test_table_becomes_flags_and_null_removes_a_key():
    table = {"acme.io/*": "50000-100000", "*": "1000-49999", "acme.io/old": None}
    chart = render({"webhook": {"allowedResponders": table}})
    pod = chart.one("Deployment")["spec"]["template"]["spec"]
    _, parameters = parsed(pod["containers"][0]["args"])
    assert parameters["allowed_responders"] == ("*=1000-49999", "acme.io/*=50000-100000")


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("acme.io", "1000-2000"),
        ("*.acme.io/*", "1000-2000"),
        ("acme.io/db", 1000),
        ("acme.io/db", ""),
        ("acme.io/db", "2000-1000"),
        ("acme.io/db", "1000-100001"),
    ],
)
def test_bad_entry_fails_the_rendering_and_is_named(key, value):
    chart = render({"webhook": {"allowedResponders": {key: value}}})
    assert chart.code
    assert "acme.io" in chart.errors
