"""The steps that a user of the last release reads."""

import re

from tools import ROOT


def upgrade_steps():
    """Return the numbered steps of the newest "Upgrade from" section, each as one line."""
    text = (ROOT / "CHANGELOG.md").read_text("utf-8")
    section = text.partition("\n### Upgrade from ")[2].partition("\n#")[0]
    _, *steps = re.split(r"^\d+\. ", section, flags=re.MULTILINE)
    return [" ".join(step.split()) for step in steps]
