"""A step that can do harm has its warning in front of it."""

import pytest

from tests.docs.answer import Answer
from tests.examples.shell import ROOT

_ROLLOUT = "skips policies and responders"


@pytest.mark.parametrize(
    "path",
    [
        "README.md",
        "docs/keep-available.md",
        "docs/node-pool-upgrade.md",
        "docs/quick-start.md",
        "docs/surge.md",
    ],
)
def test_page_links_the_opt_out_before_it_enables_surge(path):
    before, step, _ = (ROOT / path).read_text(encoding="utf-8").partition("surge.enabled=true")
    assert step
    assert "#opt-out)" in before


@pytest.mark.parametrize(
    ("page", "heading", "warning", "step"),
    [
        ("node-health.md", "Enable it", _ROLLOUT, "tolerations:"),
        ("surge.md", "Enable surge", _ROLLOUT, "kubectl patch"),
        ("node-pool-upgrade.md", "If a replacement pod stays Pending", _ROLLOUT, "Honor"),
        ("migration-and-backup.md", "Migrate from CRDs to the native API", _ROLLOUT, "move the"),
        ("migration-and-backup.md", "Go back to CRDs", _ROLLOUT, "move the"),
        ("drain-tools.md", "descheduler", _ROLLOUT, "request-evict-only"),
        ("responders.md", "Try it", "`gate=hold` and `audit=false`", "```python"),
        ("security.md", "Fail closed", "Every eviction", "kubectl label"),
    ],
)
def test_warning_precedes_its_step(page, heading, warning, step):
    before, found, _ = " ".join(Answer(page, heading).text.split()).partition(step)
    assert found
    assert warning in before
