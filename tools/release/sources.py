"""What the repository says of a version: where it stands, and what has changed."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import yaml

from cluster.release import VERSION

ROOT: Final = Path(__file__).parents[2]
_VERSION: Final = re.compile(r"\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?")
"""Semantic versions of which Python has an equal: 1.2.0-rc.1 is 1.2.0rc1 there."""
_PAGES: Final = ("README.md", "RELEASING.md", "docs/*.md")
_IN_PAGES: Final = re.compile(r"\busher(?::|-|-image-|@v)(\d+\.\d+\.\d+(?:-[a-z]+\.\d+)?)")
"""Images, files and tags that people are told to use."""
_UNRELEASED: Final = "Unreleased"


def versions() -> dict[str, str]:
    """Place → the version that stands there."""
    chart = yaml.safe_load((ROOT / "charts/usher/Chart.yaml").read_bytes())
    (image,) = re.findall(r"^ARG VERSION=(.*)$", _text("Dockerfile"), re.MULTILINE)
    return {
        "cluster/release.py": VERSION,
        "sdk/pyproject.toml": tomllib.loads(_text("sdk/pyproject.toml"))["project"]["version"],
        "charts/usher/Chart.yaml, version": str(chart["version"]),
        "charts/usher/Chart.yaml, appVersion": str(chart["appVersion"]),
        "Dockerfile, ARG VERSION": image,
        **_told(),
    }


def _told() -> dict[str, str]:
    """Page → the versions that it tells people to use."""
    pages = (path for pattern in _PAGES for path in sorted(ROOT.glob(pattern)))
    named = {path: set(_IN_PAGES.findall(path.read_text(encoding="utf-8"))) for path in pages}
    return {str(path.relative_to(ROOT)): ", ".join(sorted(v)) for path, v in named.items() if v}


def complaints(version: str) -> Iterator[str]:
    """Why the sources are not those of ``version``."""
    if not _VERSION.fullmatch(version):
        yield f"VERSION={version}: must be like 1.2.0 or 1.2.0-rc.1"
        return
    for place, found in versions().items():
        if found != version:
            yield f"{place}: is {found}, must be {version}"


def notes(changelog: str, version: str) -> tuple[str, bool]:
    """What has changed, and whether ``version`` has a heading of its own.

    Where it has none, what is not released yet is meant: that is a trial run.
    """
    sections = {
        found[1]: found[2].strip()
        for found in re.finditer(
            r"^## \[([^]]+)\].*\n((?:(?!## \[).*\n?)*)", changelog, re.MULTILINE
        )
    }
    is_named = version in sections
    return sections[version if is_named else _UNRELEASED] + "\n", is_named


def _text(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")
