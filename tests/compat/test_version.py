"""A version number names one chart and one set of flags.

The chart's default image tag is its version, and nodes keep the images that they have. So a new
chart with an old number would pass its flags to the old image.
"""

import tarfile

import yaml

from cluster.release import VERSION
from tests.chart.released import RELEASED as CHARTS
from tests.compat import LAST_RELEASE, RELEASED
from tests.compat.interfaces import flag_lines
from tools import ROOT

CHART = ROOT / "charts/usher"
_NOT_RECORDED = ("README.md", "files/dashboard.json")


def recorded_chart(path):
    """Return the content of each file in a released chart, by its path."""
    with tarfile.open(path) as archive:
        files = (each for each in archive if each.isfile())
        return {e.name.removeprefix("usher/"): archive.extractfile(e).read() for e in files}


def recorded_flags():
    return (RELEASED / LAST_RELEASE / "flags.txt").read_text().splitlines()


def current_chart():
    files = {str(e.relative_to(CHART)): e.read_bytes() for e in CHART.rglob("*") if e.is_file()}
    return {name: content for name, content in files.items() if name not in _NOT_RECORDED}


def changes_under_the_same_number(version, chart, flags):
    """Yield each release of ``version``, with each part that differs from it."""
    for path in CHARTS:
        recorded = recorded_chart(path)
        if yaml.safe_load(recorded["Chart.yaml"])["version"] != version:
            continue
        for name in sorted(recorded.keys() | chart.keys()):
            if recorded.get(name) != chart.get(name):
                yield path.stem, name
        if path.stem == LAST_RELEASE and recorded_flags() != flags:
            yield path.stem, "flags"


def test_chart_and_flags_equal_those_of_a_recorded_release_with_the_same_version():
    changes = changes_under_the_same_number(VERSION, current_chart(), list(flag_lines()))
    assert list(changes) == [], "set a new version; see RELEASING.md"


def test_new_flag_and_changed_template_are_found():
    chart, template = recorded_chart(CHARTS[-1]), "templates/_arguments.tpl"
    version = yaml.safe_load(chart["Chart.yaml"])["version"]
    flags = [*recorded_flags(), "usher new: --help"]
    changes = changes_under_the_same_number(version, chart | {template: b""}, flags)
    assert list(changes) == [(LAST_RELEASE, template), (LAST_RELEASE, "flags")]
