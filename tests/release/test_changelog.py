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
OLDER_RELEASES = (ROOT / "docs/older-releases.md").read_text(encoding="utf-8")
ALL_RELEASES = CHANGELOG + OLDER_RELEASES
CHANGES, _ = notes(CHANGELOG, VERSION)


def versions_in(page):
    return re.findall(r"^## \[([\d.]+)\]", page, re.MULTILINE)


def test_changelog_has_at_most_three_releases():
    assert len(versions_in(CHANGELOG)) <= 3, "move the oldest one, as RELEASING.md describes"


def test_the_two_pages_have_every_version_once_and_without_a_gap():
    versions = versions_in(ALL_RELEASES)
    assert (versions[0], versions[-1]) == (VERSION, "0.1.0")
    upgraded_from = re.findall(r"^### Upgrade from (.*)", ALL_RELEASES, re.MULTILINE)
    assert upgraded_from == [version.removesuffix(".0") for version in versions[1:]]
    assert len(versions) == len(set(versions))


def test_older_releases_have_only_steps_and_tables():
    headings = re.findall(r"^### (.*?)[ \d.]*$", OLDER_RELEASES, re.MULTILINE)
    assert set(headings) == {
        "Upgrade from",
        "Changed exit codes",
        "Changed results",
        "Roll back to",
    }


def test_older_releases_link_all_their_rollback_steps_at_the_top():
    introduction = OLDER_RELEASES.partition("\n## [")[0]
    linked = re.findall(r"\[([\d.]+)\]\(#roll-back-to-", introduction)
    assert linked == re.findall(r"^### Roll back to (.*)", OLDER_RELEASES, re.MULTILINE)


def test_each_releases_first_section_has_numbered_steps_to_upgrade_from_the_one_before():
    versions = versions_in(ALL_RELEASES)
    assert versions[0] == VERSION
    for version, previous in pairwise(versions):
        text, _ = notes(ALL_RELEASES, version)
        steps = text.partition("### ")[2]
        assert steps.startswith(f"Upgrade from {previous.removesuffix('.0')}\n\n1. "), version


def test_each_release_in_the_changelog_says_why_to_upgrade_and_what_a_default_needs():
    for version in versions_in(CHANGELOG):
        opening = notes(CHANGELOG, version)[0].partition("### ")[0]
        assert opening.startswith("Upgrade "), version
        assert "A default installation needs" in opening, version


def test_each_earlier_release_has_a_date_and_the_newest_comes_first():
    _, *earlier = re.findall(r"^## \[[\d.]+\](.*)", ALL_RELEASES, re.MULTILINE)
    dates = [date.fromisoformat(each.removeprefix(" - ")) for each in earlier]
    assert dates
    assert dates == sorted(dates, reverse=True)


def test_changed_exit_codes_are_in_their_own_table():
    rows = re.findall(r"^\| .*\bexits? with \d.*", CHANGES, re.MULTILINE)
    section = CHANGES.partition("### Changed exit codes\n")[2].partition("\n### ")[0]
    assert rows == section.strip().splitlines()[2:]


def test_published_chart_lists_the_changed_results_as_changes(tmp_path):
    lists = "\n### Added\n\n- A flag.\n\n### Fixed\n\n- A crash.\n"
    chart = prepare(tmp_path, VERSION, notes(OLDER_RELEASES, "0.9.0")[0] + lists)
    annotations = yaml.safe_load((chart / "Chart.yaml").read_bytes())["annotations"]
    changes = yaml.safe_load(annotations["artifacthub.io/changes"])
    assert {each["kind"] for each in changes} == {"added", "changed", "fixed"}
    areas = {each["description"].partition(":")[0] for each in changes if each["kind"] == "changed"}
    assert areas >= {"Deleted Lease", "Expired credentials"}
    assert "Area" not in areas
