"""Each release starts with its upgrade steps, and the current one lists its changed exit codes."""

import re
from datetime import date
from itertools import pairwise

import yaml

from cluster.release import VERSION
from tests.examples.shell import ROOT
from tools.release.chart import prepare
from tools.release.sources import notes

CHANGELOG = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
CHANGES, _ = notes(CHANGELOG, VERSION)


def test_each_release_starts_with_numbered_steps_to_upgrade_from_the_one_before():
    versions = re.findall(r"^## \[([\d.]+)\]", CHANGELOG, re.MULTILINE)
    assert versions[0] == VERSION
    for version, previous in pairwise(versions):
        text, _ = notes(CHANGELOG, version)
        assert text.startswith(f"### Upgrade from {previous.removesuffix('.0')}\n\n1. "), version


def test_each_earlier_release_has_a_date_and_the_newest_comes_first():
    _, *earlier = re.findall(r"^## \[[\d.]+\](.*)", CHANGELOG, re.MULTILINE)
    dates = [date.fromisoformat(each.removeprefix(" - ")) for each in earlier]
    assert dates
    assert dates == sorted(dates, reverse=True)


def test_changed_exit_codes_are_in_their_own_table():
    rows = re.findall(r"^\| .*\bexits? with \d.*", CHANGES, re.MULTILINE)
    section = CHANGES.partition("### Changed exit codes\n")[2].partition("\n### ")[0]
    assert rows == section.strip().splitlines()[2:]


def test_published_chart_lists_the_changed_results_as_changes(tmp_path):
    chart = prepare(tmp_path, VERSION, notes(CHANGELOG, "0.9.0")[0])
    annotations = yaml.safe_load((chart / "Chart.yaml").read_bytes())["annotations"]
    changes = yaml.safe_load(annotations["artifacthub.io/changes"])
    assert {each["kind"] for each in changes} == {"added", "changed", "fixed"}
    areas = {each["description"].partition(":")[0] for each in changes if each["kind"] == "changed"}
    assert areas >= {"Deleted Lease", "Expired credentials"}
    assert "Area" not in areas
