"""``usher test`` and ``usher validate`` agree on a request that names its pod without a UID."""

import json

import pytest
import yaml

from tests.builders.policy_manifests import write
from tools import ROOT

REQUEST = yaml.safe_load((ROOT / "examples/webhook/request.yaml").read_bytes())
TARGET = REQUEST["spec"]["target"]["pod"] | {"uid": "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11"}
STORED = REQUEST | {"spec": REQUEST["spec"] | {"target": {"pod": TARGET}}}
OTHER = STORED | {"metadata": REQUEST["metadata"] | {"name": "other"}}
LIST = {"apiVersion": "v1", "kind": "List", "items": [REQUEST, OTHER]}
EVICTION = REQUEST | {"kind": "Eviction", "spec": {"target": REQUEST["spec"]["target"]}}
REMOVAL = [{"op": "remove", "path": "/spec/target/pod/uid"}]
WRITES = {
    "new": (REQUEST, None, {}, []),
    "creation": (REQUEST, None, {"operation": "CREATE"}, []),
    "in a List": (LIST, None, {}, []),
    "in chart values": ({"extraObjects": [REQUEST]}, None, {}, []),
    "new beside an update": (LIST, OTHER, {}, []),
    "applied again": (REQUEST, STORED, {"patch": "apply"}, []),
    "merged": (REQUEST, STORED, {"patch": "merge"}, []),
    "status": (REQUEST, STORED, {"subresource": "status"}, []),
    "deleted": (REQUEST, None, {"operation": "DELETE"}, []),
    "replaced": (REQUEST, STORED, {}, ["immutable-fields"]),
    "removed by a patch": (REMOVAL, STORED, {"patch": "json"}, ["immutable-fields"]),
    "stored": (REQUEST, None, {"stored": True}, ["required-fields"]),
    "stored in a List": (LIST, None, {"stored": True}, ["required-fields"]),
    "an Eviction": (EVICTION, None, {}, ["required-fields"]),
}
"""The object, the old one, the case's other fields, and the rules that deny the write."""


def run_case(usher, *flags, **fields):
    write("cases.yaml", {"cases": [{"name": "drain", "object": "new.yaml"} | fields]})
    return usher("test", *flags, "cases.yaml")


@pytest.mark.parametrize(("new", "old", "fields", "denied"), WRITES.values(), ids=WRITES)
def test_both_commands_deny_by_the_same_rules(usher, new, old, fields, denied):
    write("new.yaml", new)
    if old:
        write("old.yaml", old)
        fields = fields | {"old": "old.yaml"}
    run = usher("validate", "-o", "json", *(f"--{k}={v}" for k, v in fields.items()), "new.yaml")
    errors = [each for each in json.loads(run.stdout)["findings"] if each["severity"] == "error"]
    assert (run.exit_code, [each["rule"] for each in errors]) == (bool(denied), denied)
    run = run_case(usher, denied=denied, warned=[], **fields)
    assert run.exit_code == 0, run.stdout


def test_case_that_expects_a_denial_for_the_missing_uid_fails(usher):
    run = run_case(usher, object=REQUEST, denied=["required-fields"])
    assert run.exit_code == 1
    assert "should be denied by required-fields, and is not" in run.stdout


@pytest.mark.parametrize("settings", [{"mutations": ["trim-requesters"]}, {"guards": "off"}])
def test_only_a_stored_case_agrees_with_settings_that_turn_the_mutation_off(usher, settings):
    write("new.yaml", REQUEST)
    write("usher.yaml", settings)
    config = "--config=usher.yaml"
    assert usher("validate", config, "new.yaml").exit_code == 1
    assert run_case(usher, config).exit_code == 0
    assert run_case(usher, config, stored=True, denied=["required-fields"]).exit_code == 0
