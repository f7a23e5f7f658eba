"""The version in each file, and each version's section of the changelog."""

import os
import subprocess
from pathlib import Path
from typing import Final

import pytest

from tests.needs import needs_program
from tools.release.artefacts import image_command
from tools.release.sources import complaints, notes, versions

_CHANGELOG: Final = """\
# Changelog

## [Unreleased]

- Next.

## [0.2.0-rc.1] - 2026-12-24

### Added

- One.

## [0.1.0] - 2026-12-01

- Zero.
"""


def test_all_files_have_the_same_version() -> None:
    (version,) = set(versions().values())
    assert list(complaints(version)) == []
    told = list(complaints("99.0.0-rc.1"))
    assert told == [f"{place}: is {version}, must be 99.0.0-rc.1" for place in versions()]


@pytest.mark.parametrize("version", ["v1.2.0", "1.2", "1.2.0rc1", "", "1.2.0-dev"])
def test_version_must_be_valid_for_both_helm_and_python(version: str) -> None:
    (complaint,) = complaints(version)
    assert "must be like 1.2.0" in complaint


@pytest.mark.parametrize(
    ("version", "wanted"),
    [
        ("0.1.0", ("- Zero.\n", True)),
        ("0.2.0-rc.1", ("### Added\n\n- One.\n", True)),
        ("0.3.0", ("- Next.\n", False)),
    ],
)
def test_release_notes_are_the_changelog_section_of_the_version(
    version: str, wanted: tuple[str, bool]
) -> None:
    assert notes(_CHANGELOG, version) == wanted


@pytest.fixture
def repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Point git to a new repository with one commit, because an archive of the source has none."""
    for name in [name for name in os.environ if name.startswith("GIT_")]:
        monkeypatch.delenv(name)  # git sets some for its hooks
    monkeypatch.setenv("GIT_DIR", str(tmp_path / ".git"))
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    git = ("git", "-c", "user.name=Jane", "-c", "user.email=jane@example.com")
    subprocess.run([*git, "init", "--quiet"], cwd=tmp_path, check=True)
    subprocess.run(
        [*git, "commit", "--quiet", "--allow-empty", "-m", "One"], cwd=tmp_path, check=True
    )


@needs_program("git")
@pytest.mark.usefixtures("repository")
def test_image_build_records_version_revision_and_provenance(tmp_path: Path) -> None:
    command = image_command("docker", "1.2.0", "type=oci,dest=a.tar", tmp_path / "image.json")
    assert {
        "--platform=linux/amd64,linux/arm64",
        "--provenance=mode=max",
        "--sbom=true",
        "--build-arg=VERSION=1.2.0",
    } < set(command)
    made_of = dict(word.split("=")[1:] for word in command if word.startswith("--build-arg="))
    assert len(made_of["REVISION"]) == 40
    assert int(made_of["SOURCE_DATE_EPOCH"]) > 0
