"""``usher validate`` on policies as people type them."""

import json

import pytest

from tests.cli.typed_policies import CASES, Typed

ALL_ON = ("--pod-policies", "--wait-probes", "--wait-limit=365d")


def findings(usher, text, *flags):
    run = usher("validate", "-o", "json", *ALL_ON, *flags, "-", stdin=text)
    return json.loads(run.stdout)["findings"]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.spec)
def test_user_written_policy_gets_its_expected_finding(usher, case):
    found = findings(usher, case.manifest)
    if case.outcome == "accepted":
        assert found == []
        return
    assert case.outcome == min(each["severity"] for each in found), found
    named = [each for each in found if each["field"] == f"spec.{case.field}"]
    assert any(case.text in each["message"] for each in named), found


def test_null_label_in_a_json_list_is_reported(usher):
    spec = {"podSelector": {"matchLabels": {"a": "b", "app": None}}, "wait": {"atMost": "1h"}}
    item = {"metadata": {"name": "p"}, "spec": spec}
    document = {"apiVersion": "usher.dev/v1alpha1", "kind": "ResponderPolicyList", "items": [item]}
    (finding,) = findings(usher, json.dumps(document), "--namespace=shop")
    assert finding["field"] == "spec.podSelector.matchLabels[app]"


def test_null_in_a_merge_patch_is_no_finding(usher, tmp_path):
    stored = Typed("podSelector: {}, wait: {atMost: 1h, minAge: 1h}", "accepted")
    (tmp_path / "old.yaml").write_text(stored.manifest)
    patch = "spec: {wait: {minAge: null}}"
    assert findings(usher, patch, "--patch=merge", f"--old={tmp_path / 'old.yaml'}") == []
