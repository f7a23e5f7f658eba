"""A typed list, such as a ResponderPolicyList, is judged like a List."""

import json

import pytest
import yaml

API_VERSION = "usher.dev/v1alpha1"


def policy(kind, at_most):
    spec = {"podSelector": {}, "wait": {"atMost": at_most, "keepAvailable": True}}
    metadata = {"name": "keep", "managedFields": [{"apiVersion": API_VERSION}]}
    return {"apiVersion": API_VERSION, "kind": kind, "metadata": metadata, "spec": spec}


def verdict(usher, command, text):
    run = usher(command, "-o", "json", "-", stdin=text)
    findings = json.loads(run.stdout)["findings"]
    return run.exit_code, [(each["item"], each["rule"], each["field"]) for each in findings]


@pytest.mark.parametrize("command", ["validate", "audit"])
@pytest.mark.parametrize("form", [json.dumps, yaml.safe_dump])
@pytest.mark.parametrize("kind", ["ResponderPolicy", "ClusterResponderPolicy"])
@pytest.mark.parametrize(("limits", "code"), [([], 0), (["10m"], 0), (["10m", "soon"], 1)], ids=str)
def test_typed_list_has_the_findings_of_a_list(usher, command, form, kind, limits, code):
    plain = {"apiVersion": "v1", "kind": "List", "items": [policy(kind, each) for each in limits]}
    typed = plain | {"apiVersion": API_VERSION, "kind": f"{kind}List", "metadata": {"continue": ""}}
    expected = verdict(usher, command, form(plain))
    assert expected[0] == code
    assert verdict(usher, command, form(typed)) == expected


@pytest.mark.parametrize("items", ["", "items:", "items: []"])
def test_empty_typed_list_passes(usher, items):
    text = f"apiVersion: lifecycle.k8s.io/v1alpha1\nkind: EvictionRequestList\n{items}"
    assert verdict(usher, "validate", text) == (0, [])


def test_mention_beside_the_items_stays_unchecked(usher):
    text = f"apiVersion: {API_VERSION}\nkind: ResponderPolicyList\nitems: []\nmore: {API_VERSION}"
    assert verdict(usher, "validate", text)[0] == 1
