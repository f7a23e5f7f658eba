"""Each release starts with its upgrade steps, and the published chart lists its other changes."""

import re
from datetime import date
from itertools import pairwise

import yaml

from cluster.release import VERSION
from tests.examples.shell import ROOT
from tools.release.chart import prepare
from tools.release.sources import notes

CHANGELOG = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
VERSIONS = re.findall(r"^## \[([\d.]+)\]", CHANGELOG, re.MULTILINE)
BEFORE_THE_CHANGELOG = "0.15.0"

NOTES = """\
Upgrade now.

### Upgrade from 0.1

1. Remove a flag.
   - Remove its key too.

### Added

- A flag that needs
  two lines.

### Fixed

- A crash.

### Roll back to 0.1

1. Add the flag again.
"""


def test_changelog_starts_with_the_current_version_and_has_each_version_once():
    assert VERSIONS[0] == VERSION
    assert len(VERSIONS) == len(set(VERSIONS))


def test_each_releases_first_section_has_numbered_steps_to_upgrade_from_the_one_before():
    for version, previous in pairwise([*VERSIONS, BEFORE_THE_CHANGELOG]):
        text, _ = notes(CHANGELOG, version)
        steps = text.partition("### ")[2]
        assert steps.startswith(f"Upgrade from {previous.removesuffix('.0')}\n\n1. "), version


def test_each_release_in_the_changelog_says_why_to_upgrade_and_what_a_default_needs():
    for version in VERSIONS:
        opening = notes(CHANGELOG, version)[0].partition("### ")[0]
        assert opening.startswith("Upgrade "), version
        assert "A default installation needs" in opening, version


def test_each_earlier_release_has_a_date_and_the_newest_comes_first():
    _, *earlier = re.findall(r"^## \[[\d.]+\](.*)", CHANGELOG, re.MULTILINE)
    dates = [date.fromisoformat(each.removeprefix(" - ")) for each in earlier]
    assert len(dates) == len(VERSIONS) - 1
    assert dates == sorted(dates, reverse=True)


def test_each_section_has_steps_or_a_kind_of_change_that_artifact_hub_knows():
    releases = CHANGELOG.partition("\n## Upgrade from 0.14 or older\n")[0]
    headings = re.findall(r"^### (.*?)[ \d.]*$", releases, re.MULTILINE)
    kinds = {"Added", "Changed", "Deprecated", "Removed", "Fixed", "Security"}
    assert set(headings) <= {"Upgrade from", "Roll back to", *kinds}


def test_published_chart_lists_the_changes_without_the_steps(tmp_path):
    chart = prepare(tmp_path, VERSION, NOTES)
    annotations = yaml.safe_load((chart / "Chart.yaml").read_bytes())["annotations"]
    assert yaml.safe_load(annotations["artifacthub.io/changes"]) == [
        {"kind": "added", "description": "A flag that needs two lines."},
        {"kind": "fixed", "description": "A crash."},
    ]
