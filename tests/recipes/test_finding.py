"""The recipe "Add a finding"."""

import json
from contextlib import closing

import pytest

from tests.e2e.cluster import Cluster
from tests.recipes.tree import ROOT, Tree
from tools.controlplane import ControlPlane, Mode

pytestmark = pytest.mark.slow

RECIPE = "Add a finding"
NAME = "long-grace-period"
MODULE = "cli/forecast/findings/grace_periods.py"


@pytest.fixture
def tree(tmp_path):
    tree = Tree(tmp_path)
    tree.follow(RECIPE)
    return tree


def run_pod(cluster, name, grace_seconds):
    spec = {
        "nodeName": "node-1",
        "containers": [{"name": "c", "image": "c"}],
        "terminationGracePeriodSeconds": grace_seconds,
    }
    pods, pod = "/api/v1/namespaces/default/pods", {"metadata": {"name": name}, "spec": spec}
    created = cluster.api("POST", pods, pod)
    assert created.ok, created.message
    running = created.body | {"status": {"phase": "Running"}}
    assert cluster.api("PUT", f"{pods}/{name}/status", running).ok


def test_finding_added_by_the_contributor_guide_passes_lint_and_is_explained(tree):
    tree.lint()
    manual = (tree.root / "docs/findings.md").read_text(encoding="utf-8")
    for text in (tree.run("usher", "explain", NAME), manual):
        assert "A pod may take more than an hour to stop." in text
        assert "or allow that much time for the drain." in text


@pytest.mark.e2e
@pytest.mark.exhaustive
def test_usher_check_reports_the_new_finding(tree):
    with ControlPlane(Mode.CRD_1_30) as plane, closing(Cluster(plane)) as cluster:
        run_pod(cluster, "slow", 7200)
        run_pod(cluster, "quick", 30)
        flags = ("--kubeconfig", str(plane.kubeconfig("admin")), "-o", "json")
        output = tree.run("usher", "check", *flags, check=False)  # Usher is not installed
    (note,) = (each for each in json.loads(output)["notes"] if each["name"] == NAME)
    assert note["subjects"] == ["default/Pod/slow"]
    assert note["remedy"] == "lower its terminationGracePeriodSeconds (restarts the pods)"


@pytest.mark.exhaustive
def test_finding_added_by_the_contributor_guide_passes_type_import_and_docs_checks(tree):
    tree.check_types_and_layers()
    checks = ("compat/test_interfaces.py", "docs/test_pages.py", "cli/test_explain.py")
    tree.run("pytest", *(f"tests/{each}" for each in checks))


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("file", "advice"),
    [
        ("cli/forecast/catalog.py", "add grace_periods.FINDINGS to cli/forecast/catalog.py"),
        ("docs/findings.md", "run 'make docs'"),
    ],
)
def test_skipping_a_step_of_the_contributor_guide_fails_a_test_that_names_the_step(
    tree, file, advice
):
    (tree.root / file).write_bytes((ROOT / file).read_bytes())
    assert advice in tree.run("pytest", "tests/cli/check/test_catalog.py", check=False)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("start", "advice"),
    [
        ("@FINDINGS", "decorate a function of grace_periods.py"),
        (('    """', "    Remedy"), f"give the function of {NAME} a docstring"),
        ("    Remedy", f"add a remedy to the docstring of {NAME}"),
    ],
)
def test_omitting_a_line_of_a_new_finding_fails_a_test_that_says_what_to_add(tree, start, advice):
    module = tree.root / MODULE
    lines = module.read_text(encoding="utf-8").splitlines(keepends=True)
    module.write_text("".join(each for each in lines if not each.startswith(start)), "utf-8")
    assert advice in tree.run("pytest", "tests/cli/check/test_catalog.py", check=False)
