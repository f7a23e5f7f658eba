"""What must hold after the recipe "Add a wait condition", beyond the tests that it runs itself.

test_wait_condition.py runs this in its copy.
"""

import json

import pytest
import yaml
from click.testing import CliRunner

from cli.command_line.group import usher
from tests.e2e.waiting import eventually
from tests.gate.scene import Node, gated
from tests.recipes.tree import ROOT
from tests.wait.scene import apply, is_running, policy_for
from tools.controlplane import Mode

KEY = "example.com/busy"
WAIT = {"atMost": "4h", "whileAnnotation": KEY}


@pytest.mark.e2e
def test_real_eviction_call_is_held_while_the_pod_has_the_annotation():
    with gated(Mode.CRD_1_30) as (cluster, _):
        node = Node(cluster)
        pod = node.run_pod("runner", annotations={KEY: "x" * 1000})
        apply(node, policy_for(node, WAIT))
        eventually(lambda: node.evict("runner", "?dryRun=All").code == 429, "the policy applies")
        denied = node.evict("runner")
        assert denied.code == 429
        assert f"holds the pod while it has the annotation {KEY}" in denied.message
        assert is_running(node, pod)
        node.patch(node.path("pods", "runner"), {"metadata": {"annotations": {KEY: None}}})
        eventually(lambda: node.evict("runner").ok, "the gate admits the eviction")


@pytest.mark.parametrize("plural", ["responderpolicies", "clusterresponderpolicies"])
def test_crd_describes_the_field(plural):
    path = ROOT / f"charts/usher/files/crds/{plural}.usher.dev.yaml"
    (version,) = yaml.safe_load(path.read_bytes())["spec"]["versions"]
    spec = version["schema"]["openAPIV3Schema"]["properties"]["spec"]
    field = spec["properties"]["wait"]["properties"]["whileAnnotation"]
    assert field["description"].startswith("Hold the pod while it has an annotation")


def validation_messages(value):
    document = {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ResponderPolicy",
        "metadata": {"name": "ci", "namespace": "shop"},
        "spec": {"podSelector": {}, "wait": WAIT | {"whileAnnotation": value}},
    }
    result = CliRunner().invoke(usher, ["validate", "-o", "json", "-"], json.dumps(document))
    return [(each["field"], each["message"]) for each in json.loads(result.stdout)["findings"]]


def test_valid_value_causes_no_finding():
    assert validation_messages(KEY) == []


@pytest.mark.parametrize(
    ("value", "text"), [(30, "must be a string"), ("", "is empty and there is no other condition")]
)
def test_validation_and_warnings_name_the_field(value, text):
    ((field, message),) = validation_messages(value)
    assert field == "spec.wait.whileAnnotation"
    assert text in message
