"""The findings for realistic manifests, and whether kubectl can read the same ones."""

import os
import subprocess
from pathlib import Path

import pytest

from tests.cli.corpus import Case, cases, judged
from tools.binaries import binary_path

pytestmark = pytest.mark.usefixtures("pod_policies")

ALL = tuple(cases())


@pytest.mark.parametrize("case", ALL, ids=lambda case: f"{case.place}: {case.name}")
def test_each_manifest_gets_its_expected_verdict(case: Case) -> None:
    outcome, found = judged(case)
    assert case.expected.startswith(outcome), found
    assert found == case.settings.get("found", [])


NO_MANIFEST = ("Object 'Kind' is missing", "cannot unmarshal array")
"""kubectl's errors for values that hold no object. Usher skips such documents."""


@pytest.mark.e2e
def test_kubectl_agrees_on_which_manifests_are_readable(tmp_path: Path) -> None:
    files = {f"{number:03}-{case.file_name}": case for number, case in enumerate(ALL)}
    for name, case in files.items():
        (tmp_path / name).write_bytes(case.data)
    named = [part for name in files for part in ("-f", name)]
    run = subprocess.run(
        [
            binary_path("kubectl-1.34"),
            "label",
            "--local",
            "--dry-run=client",
            "-o",
            "name",
            "x=y",
            *named,
        ],
        cwd=tmp_path,
        env=os.environ | {"KUBECONFIG": os.devnull, "HOME": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    errors = run.stderr.splitlines()
    wrong = {}
    for name, case in files.items():
        error = next((line for line in errors if name in line), "")
        differs = case.one("kubectl")
        if differs:
            agrees = differs.startswith("refuses" if error else "reads")
        elif not error:
            agrees = not case.is_unreadable
        else:
            is_ours = case.expected.startswith("unreadable")
            agrees = is_ours or any(text in error for text in NO_MANIFEST)
        if not agrees:
            wrong[case.name] = error or "kubectl reads it"
    assert wrong == {}


def test_corpus_has_200_distinct_cases_and_explains_each_deviation() -> None:
    assert len({case.key for case in ALL}) == len(ALL) >= 200
    assert all(case.expected.startswith("right") or "because" in case.expected for case in ALL)
