"""One repository can have manifests for ``usher validate`` and cases for ``usher test``."""

from pathlib import Path

import pytest
import yaml

from tests.builders.policy_manifests import labeled, policy, workload, write
from tests.examples.shell import ROOT

pytestmark = pytest.mark.usefixtures("no_kustomize")

INVALID_POD = yaml.safe_load((ROOT / "examples/invalid/reserved-priority.yaml").read_bytes())
CASE = {"name": "reserved", "object": INVALID_POD, "denied": ["unreserved-priorities"]}
TABLE = {"policies": [policy(labeled(app="other"))], "cases": [CASE]}
STRICT = ("validate", "--strict", "--fail-on-unchecked", "--fail-on-warnings")


@pytest.mark.parametrize("file", ["cases.yaml", "tests/eviction.yml", ".ci/cases.yaml"])
def test_case_file_passes_both_commands_and_the_hook(usher, file):
    write("web.yaml", workload())
    write(file, TABLE)
    for arguments in (
        ("test", file),
        (*STRICT, "."),
        (*STRICT, file),
        (*STRICT, "--changed", file),
    ):
        run = usher(*arguments)
        assert run.exit_code == 0, (arguments, run)


@pytest.mark.parametrize("file", ["file.yaml", ".hidden/file.yaml"])
@pytest.mark.parametrize(
    "documents",
    [
        [TABLE, INVALID_POD],
        [TABLE | {"podAnnotations": INVALID_POD["metadata"]["annotations"]}],
        [{"apiVersion": "acme.io/v1", "kind": "Suite", "cases": [CASE]}],
        [{"cases": [{"name": "load test", "template": INVALID_POD}]}],
    ],
    ids=["another document", "another field", "a custom resource", "chart values"],
)
def test_field_named_cases_hides_nothing_else(usher, documents, file):
    write("web.yaml", workload())
    write(file, *documents)
    assert usher(*STRICT, ".").exit_code == 1


def test_directory_may_have_samples_beside_its_cases(usher):
    write("tests/pod.yaml", INVALID_POD)
    write("tests/label.yaml", {"metadata": {"labels": {"a": "b"}}})
    write("tests/unused/all.yaml", workload(), policy(labeled(app="web")))
    write("tests/unused/patch.yaml", [{"op": "remove", "path": "/spec/replicas"}])
    write("tests/unused/kustomization.yaml", {"resources": ["all.yaml"]})
    patched = {"name": "label", "old": "pod.yaml", "object": "label.yaml", "patch": "merge"}
    write("tests/writes.yaml", {"cases": [CASE | {"object": "pod.yaml"}, patched]})
    run = usher("test", "tests")
    assert (run.exit_code, run.stdout) == (0, "2 cases: 2 passed, 0 failed\n")
    assert usher("test", "tests", "tests/pod.yaml").exit_code == 2
    run = usher("test", "tests", "tests/unused")
    assert (run.exit_code, "tests/unused: no case file" in run.stderr) == (2, True)


@pytest.mark.parametrize(
    "text",
    [
        "case: [{name: a, object: pod.yaml}]",
        "Cases: [{Name: a, Object: pod.yaml}]",
        "cases: [{name: a, objet: pod.yaml}]",
        "cases: [{name: a, object: pod.yaml}",
        "[{name: a, object: pod.yaml}]",
        "{name: a, object: pod.yaml}",
        "{apiVersion: v1, kind: Test, tests: [{name: a, object: pod.yaml}]}",
        "kind: Pod\n---\ncases: [{name: a, object: pod.yaml}]",
        "{apiVersion: v1, kind: Test, spec: {cases: [{name: a, object: pod.yaml}]}}",
        "{apiVersion: usher.dev/v1alpha1, kind: Test, tests: [{name: a}]}",
        "{kind: Test, tests: [{name: a, objects: [pod.yaml]}]}",
        "{apiVersion: v1, kind: Test, name: a, object: pod.yaml}",
        "{apiVersion: v1, kind: TestList, items: [{name: a, object: pod.yaml}]}",
        "{apiVersion: usher.io/v1, kind: Test, spec: {cases: [{name: a, file: pod.yaml}]}}",
        "# cases:",
    ],
)
def test_mistyped_case_file_in_a_directory_is_an_error(usher, text):
    write("tests/good.yaml", TABLE)
    Path("tests/typo.yaml").write_text(text, encoding="utf-8")
    run = usher("test", "tests")
    assert (run.exit_code, "tests/typo.yaml:" in run.stderr) == (2, True)


def test_family_in_place_of_a_rule_gets_the_list_of_its_rules(usher):
    write("cases.yaml", {"cases": [CASE | {"denied": ["reserved-band"]}]})
    run = usher("test", "cases.yaml")
    assert run.exit_code == 2
    assert "is a family; name one of its rules: unreserved-domains, unreserved-prio" in run.stderr
