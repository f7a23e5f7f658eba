"""Both offline commands agree with Kustomize's own builds on what a policy selects."""

import json
import os
from pathlib import Path

import pytest

from tests.builders.policy_manifests import write
from tests.cli.gitops.relabeled_apps import protected_overlays, write_apps

pytestmark = pytest.mark.usefixtures("standalone_kustomize")

SEEDS = range(int(os.environ.get("USHER_REPOSITORIES", "120")) // 10)


def remarks(usher):
    """Return the notes about selectors with their objects, and the notices about them."""
    run = usher("validate", "-o", "json", ".")
    assert run.exit_code == 0, run.stdout
    report = json.loads(run.stdout)
    notes = [str(each) for each in report["findings"] if each["rule"] == "selected-workloads"]
    return notes + [each for each in report["notices"] if each.startswith("selectors not judged")]


@pytest.mark.parametrize("seed", SEEDS)
def test_exactly_the_selectors_that_match_nothing_are_named(usher, monkeypatch, seed):
    apps = write_apps(seed)
    found = remarks(usher)
    for app in apps:
        protected = protected_overlays(app).values()
        # A policy in the base has a copy in each overlay.
        is_used = all(protected) if app.policy_overlays == app.overlays else any(protected)
        assert any(f"protect-{app.name}" in each for each in found) != is_used, (app, found)
    monkeypatch.setenv("PATH", str(Path.cwd()))
    without_kustomize = " ".join(remarks(usher))
    assert all(f"protect-{app.name}" in without_kustomize for app in apps)


@pytest.mark.parametrize("seed", SEEDS)
def test_case_passes_only_if_each_overlay_is_protected(usher, seed):
    for app in write_apps(seed):
        case = {
            "name": app.name,
            "object": f"{app.name}/base/app.yaml",
            "selectedBy": [f"protect-{app.name}"],
        }
        write("cases.yaml", {"policies": [app.policy_file], "cases": [case]})
        run = usher("test", "cases.yaml")
        protected = protected_overlays(app)
        assert run.exit_code == (0 if all(protected.values()) else 1), run
        assert {each: each not in run.stdout for each in protected} == protected
