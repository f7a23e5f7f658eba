"""Usher's own manifests pass the manual's command for CI, with nothing accepted."""

import json
import shutil
from functools import reduce

import pytest

from tests.chart.matrix import MATRIX
from tests.cli.gitops.runs import write
from tests.cli.gitops.wrappers import ANNOTATION
from tools import ROOT
from tools.generate.rendering import render

pytestmark = pytest.mark.slow

CI_COMMAND = ["validate", "-o", "github", "-o", "sarif=usher.sarif"]
FEATURES = [
    *["reports", "pods", "fail-closed", "surge", "cert-manager", "separate", "node-health"],
    *["roles", "metrics", "network-policy"],
]


def merged(first, second):
    if not (isinstance(first, dict) and isinstance(second, dict)):
        return second
    return first | {key: merged(first.get(key), value) for key, value in second.items()}


ALL_FEATURES = reduce(
    merged,
    (MATRIX[name] for name in FEATURES),
    {"controller": {"waitProbes": True, "annotateHeldNodes": True}},
)


@pytest.mark.parametrize("values", [{}, ALL_FEATURES], ids=["defaults", "all-features"])
def test_rendered_chart_passes_piped_and_as_files(usher, values):
    chart = render(values)
    assert chart.objects
    assert render(values, "--output-dir", "manifests").code == 0
    for path in ("-", "manifests/"):
        run = usher(*CI_COMMAND, path, stdin=chart.text)
        assert run.exit_code == 0, run.stdout


def test_kustomize_bases_pass(usher, standalone_kustomize):
    shutil.copytree(ROOT / "charts/kustomize", "bases")
    write({"manifests/kustomization.yaml": "resources: [../bases/audit]"})
    for path in ("manifests/", "bases/"):
        run = usher(*CI_COMMAND, path)
        assert run.exit_code == 0, run.stdout


def test_copies_of_the_charts_and_the_gitops_examples_pass(usher, standalone_kustomize):
    for folder in ("charts", "examples/gitops"):
        shutil.copytree(ROOT / folder, folder)
    run = usher(*CI_COMMAND, ".")
    assert run.exit_code == 0, run.stdout


def test_admission_policy_is_unchecked_only_if_it_can_set_responders(usher):
    spec = {"variables": [{"name": "key", "expression": f"'{ANNOTATION}'"}]}
    for kind, code in (("ValidatingAdmissionPolicy", 0), ("MutatingAdmissionPolicy", 1)):
        policy = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": kind, "spec": spec}
        assert usher(*CI_COMMAND, "-", stdin=json.dumps(policy)).exit_code == code
