"""``usher validate`` agrees with a generator that knows what each repository deploys."""

import json
import os
import random
from pathlib import Path, PurePosixPath

import pytest

from cli.validation.repository import build
from tests.cli.gitops.generator import generate
from tests.cli.gitops.runs import HOOK, ONLY_ERRORS, printed_flags

pytestmark = pytest.mark.slow

COUNT = int(os.environ.get("USHER_REPOSITORIES", "120"))
RARE = (314, 515, 688, 845)
"""A patch after an added component, Flux's patch without a kustomization, and a base that Flux's
parent directory or an ApplicationSet deploys. The first seeds have none of these."""
ONLY_A_POLICY_FILE = 1434


def selections(repository, seed):
    """Return the whole repository, a subdirectory and one file. Each has the planted value."""
    draw = random.Random(seed)
    visible = [name for name in repository.files if name.endswith(".yaml") and name[0] != "."]
    file = repository.planted.file if repository.planted else draw.choice(visible)
    return [".", str(draw.choice(PurePosixPath(file).parents[:-1])), file]


@pytest.fixture(autouse=True)
def shared_builds(monkeypatch):
    """Run Kustomize once for the same files, since the selections of a repository share builds."""
    results, run = {}, build._run_kustomize

    def run_once(program, directory):
        root = next(each for each in (directory, *directory.parents) if each.name == "root")
        files = sorted(each for each in root.rglob("*") if each.is_file())
        content = tuple((each.relative_to(root), each.read_bytes()) for each in files)
        key = (directory.relative_to(root), content)
        if key not in results:
            results[key] = run(program, directory)
        return results[key]

    monkeypatch.setattr(build, "_run_kustomize", run_once)


def validate(usher, path):
    run = usher("validate", ONLY_ERRORS, "-o", "json", path)
    return run.exit_code, json.loads(run.stdout)


@pytest.mark.parametrize("seed", sorted({*range(COUNT), *RARE}))
def test_deployed_error_fails_and_valid_repository_passes(usher, standalone_kustomize, seed):
    repository = generate(seed)
    repository.write(Path.cwd())
    planted = repository.planted
    whole, subdirectory, file = selections(repository, seed)
    if planted is None:
        for path in (whole, subdirectory, file):
            code, report = validate(usher, path)
            assert code == 0, (path, report)
            is_unknown = any(slot.substitution == "cluster" for slot in repository.slots)
            if path == whole and repository.can_be_built and not is_unknown:
                assert not [each for each in report["findings"] if each["severity"] == "warning"]
                assert report["summary"]["unchecked"] == 0, report
    elif repository.is_error_deployed:
        for path in (whole, subdirectory, file):
            code, report = validate(usher, path)
            errors = {each["file"] for each in report["findings"] if each["severity"] == "error"}
            if not planted.needs_build:
                assert (code != 0, planted.file in errors) == (True, True), (path, report)
            elif repository.can_be_built:
                assert code != 0, (path, report)
            else:
                assert code != 0 or report["summary"]["unchecked"], (path, report)
    else:
        expected = (0,) if planted in repository.correctable else (0, 1, 2)
        for path in (whole, file):
            code, report = validate(usher, path)
            assert code in expected, (path, report)
            if not planted.needs_build:  # Something that the generator did not make could apply it.
                assert code != 0 or report["summary"]["unchecked"], (path, report)


def has_only_plain_policies_that_scripts_deploy():
    """The command says nothing about the selectors of such an input."""
    for app in Path("apps").iterdir():
        if not Path(f"hack/deploy-{app.name}.sh").exists():
            return False
    files = [each for each in Path("apps").rglob("*") if each.is_file()]
    return all(each.name == "app.yaml" and is_policy(each) for each in files)


def is_policy(file):
    return "kind: ResponderPolicy" in file.read_text("utf-8")


@pytest.mark.parametrize("seed", sorted({*range(0, COUNT, 3), ONLY_A_POLICY_FILE}))
def test_policy_without_a_workload_is_noted_or_named(usher, standalone_kustomize, seed):
    """These seeds have no error, and no application has both a policy and a Deployment."""
    repository = generate(seed)
    repository.write(Path.cwd())
    _, report = validate(usher, ".")
    notes = [each for each in report["findings"] if each["rule"] == "selected-workloads"]
    notices = [each for each in report["notices"] if each.startswith("selectors not judged")]
    bases = Path("apps").glob("*/**/app.yaml")
    has_policy = any(map(is_policy, bases))
    if has_policy and has_only_plain_policies_that_scripts_deploy():
        assert (notes, notices) == ([], []), report
    else:
        assert notes or notices or not has_policy, report


@pytest.mark.parametrize("seed", range(COUNT // 6))
def test_hook_agrees_with_the_whole_run_under_the_printed_flags(usher, standalone_kustomize, seed):
    repository = generate(seed)
    repository.write(Path.cwd())
    whole = usher("validate", ".")
    flags = printed_flags(whole)
    hook = usher("validate", *HOOK, *flags, selections(repository, seed)[-1])
    if flags or whole.exit_code == 0:
        assert hook.exit_code == 0, hook.stdout
    elif repository.is_error_deployed:
        assert hook.exit_code != 0, whole.stdout
