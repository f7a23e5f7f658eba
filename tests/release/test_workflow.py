"""The GitHub workflows. The release workflow's scripts run with stubs for the programs."""

import os
import subprocess
from hashlib import sha256
from pathlib import Path

import pytest
import yaml

from tools.controlplane import binary_path
from tools.release.artefacts import CHECKSUMS, NOTES, PYTHON
from tools.release.sources import ROOT

WORKFLOWS = ROOT / ".github/workflows"
RELEASE = yaml.safe_load((WORKFLOWS / "release.yml").read_bytes())


def test_workflow_passes_actionlint() -> None:
    command = [binary_path("actionlint"), *WORKFLOWS.glob("*.yml")]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def run_step(name: str, folder: Path, **variables: str) -> subprocess.CompletedProcess[str]:
    """Run the step whose name starts with ``name``. The stubs print their arguments."""
    steps = (step for job in RELEASE["jobs"].values() for step in job.get("steps", ()))
    (script,) = (step["run"] for step in steps if step.get("name", "").startswith(name))
    stubs = 'make() { echo "$@"; }; gh() { echo "$@"; }\n'
    stubs += 'cosign() { cp "$4" "${3#--bundle=}"; }\n'  # the signature is a copy of the file
    return subprocess.run(
        ["bash", "-e", "-c", stubs + script],
        cwd=folder,
        env={"PATH": os.environ["PATH"], **variables},
        capture_output=True,
        text=True,
        check=False,
    )


def test_release_publishes_only_after_the_extended_stages_with_all_upgrades() -> None:
    jobs = RELEASE["jobs"]
    assert jobs["extended"]["uses"] == "./.github/workflows/extended.yml"
    assert jobs["extended"]["with"] == {"old-upgrades": True}
    assert (jobs["packages"]["needs"], jobs["files"]["needs"]) == ("extended", "packages")


def test_each_release_job_writes_to_one_place_and_signs_without_a_secret() -> None:
    assert RELEASE["permissions"] == {}
    assert {name: job["permissions"] for name, job in RELEASE["jobs"].items()} == {
        "extended": {"contents": "read"},
        "packages": {"contents": "read", "packages": "write", "id-token": "write"},
        "files": {"contents": "write", "id-token": "write"},
    }
    assert "secrets." not in str(RELEASE)


@pytest.mark.parametrize(
    ("host", "status"),
    [("registry.example.com", 0), ("", 1), ("https://example.com", 1), ("example.com/acme", 1)],
)
def test_release_requires_a_registry_host(tmp_path: Path, host: str, status: int) -> None:
    done = run_step("Check", tmp_path, REGISTRY_HOST=host)
    assert done.returncode == status
    assert ("Set the repository variable REGISTRY_HOST" in done.stdout) == bool(status)


def test_release_builds_the_tagged_version_for_a_lowercase_registry_path(tmp_path: Path) -> None:
    done = run_step(
        "Build",
        tmp_path,
        REGISTRY_HOST="registry.example.com",
        GITHUB_SERVER_URL="https://example.com",
        GITHUB_REPOSITORY_OWNER="Acme",
        GITHUB_REPOSITORY="Acme/Usher",
        GITHUB_REF_NAME="v1.2.0",
    )
    assert done.stdout.split() == [
        "release",
        "VERSION=1.2.0",
        "REGISTRY=registry.example.com/acme",
        "KEY=identity",
        "URL=https://example.com/Acme/Usher/releases/download/v1.2.0",
    ]


@pytest.mark.parametrize(("version", "is_prerelease"), [("1.2.0", False), ("1.2.0-rc.1", True)])
def test_release_attaches_every_file_with_signed_checksums(
    tmp_path: Path, version: str, *, is_prerelease: bool
) -> None:
    folder, names = tmp_path / version, (NOTES, f"{PYTHON}/usher.whl")
    (folder / PYTHON).mkdir(parents=True)
    signature = f"{CHECKSUMS}.sigstore.json"
    for name in (*names, "image.json", signature):
        (folder / name).touch()
    (folder / CHECKSUMS).write_text("".join(f"{sha256().hexdigest()}  {name}\n" for name in names))

    done = run_step("Create", tmp_path, GITHUB_REF_NAME=f"v{version}")
    assert done.returncode == 0, done.stderr
    arguments = done.stdout.splitlines()[-1].split()
    assert arguments[:3] == ["release", "create", f"v{version}"]
    signed = (folder / signature).read_text()
    assert signed == (folder / CHECKSUMS).read_text()
    covered = {line.split()[1] for line in signed.splitlines()}
    assert covered == {NOTES, "usher.whl", "image.json"}
    attached = {each.removeprefix("./") for each in arguments if each.startswith("./")}
    assert attached == covered | {CHECKSUMS, signature}
    assert ("--prerelease" in arguments) == is_prerelease
