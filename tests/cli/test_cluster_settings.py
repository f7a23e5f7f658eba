"""``usher validate``, ``test`` and ``audit`` follow the settings of a default installation."""

import json
from pathlib import Path

import pytest
import yaml

from cluster.installation.registration.webhooks import ADMISSION_SETTINGS
from tests.builders.policy_manifests import FAILOVER, labeled, policy, workload, write
from tests.examples.shell import ROOT

CONFIG = ("--config", "cluster.yaml")
WEB = labeled(app="web")


@pytest.fixture(autouse=True)
def _default_settings(tmp_path):
    objects = yaml.safe_load_all((ROOT / "charts/kustomize/base/webhooks.yaml").read_text())
    annotations = (each["metadata"].get("annotations", {}) for each in objects if each)
    (settings,) = filter(None, (each.get(ADMISSION_SETTINGS) for each in annotations))
    (tmp_path / "cluster.yaml").write_text(settings)


def findings(usher, *arguments):
    run = usher(*arguments, "-o", "json")
    assert "cluster.yaml" not in run.stderr, "every key of the file is accepted"
    found = json.loads(run.stdout)["findings"]
    return [(each["severity"], each["field"]) for each in found if each["severity"] != "note"]


@pytest.mark.parametrize("command", ["validate", "audit"])
@pytest.mark.parametrize(
    ("example", "expected"),
    [
        ("meshed", ("error", "spec.responders")),
        ("replicated-store", ("warning", "spec.wait.until.httpGet")),
        ("weekly-window", ("warning", "spec.wait.atMost")),
    ],
)
def test_policy_that_needs_other_settings_is_reported_only_with_the_file(
    usher, command, example, expected
):
    file = ROOT / f"examples/policies/{example}.yaml"
    assert findings(usher, command, file) == []
    assert findings(usher, command, file, *CONFIG) == [expected]


def test_unchanged_responders_that_no_pod_gets_are_only_a_warning(usher):
    write("policy.yaml", policy(WEB, FAILOVER))
    update = ("validate", "--old", "policy.yaml", "policy.yaml", *CONFIG)
    assert findings(usher, *update) == [("warning", "spec.responders")]


def test_policy_without_a_namespace_is_judged_in_the_given_one(usher):
    write("policy.yaml", policy(WEB, namespace=""))
    assert findings(usher, "validate", "policy.yaml", *CONFIG) == []
    excluded = findings(usher, "validate", "policy.yaml", "-n", "usher-system", *CONFIG)
    assert excluded == [("warning", "metadata.namespace")]


def run_case(usher, *flags, **case):
    Path("cases.yaml").write_text(yaml.safe_dump({"cases": [{"name": "a case", **case}]}))
    return usher("test", "cases.yaml", *flags)


def test_case_is_denied_as_in_the_cluster(usher):
    case = {"object": policy(WEB, FAILOVER), "denied": ["effective-policy"], "warned": []}
    assert run_case(usher, **case).exit_code == 1
    assert run_case(usher, *CONFIG, **case).exit_code == 0


@pytest.mark.parametrize(
    ("namespace", "flags", "is_added"),
    [
        ("shop", (), False),
        ("shop", ("--pod-policies",), True),
        ("usher-system", ("--pod-policies",), False),
    ],
)
def test_case_gets_only_the_responders_that_the_cluster_adds(usher, namespace, flags, is_added):
    case = {
        "object": workload(namespace=namespace),
        "policies": [policy(WEB, FAILOVER, namespace=namespace)],
        "responders": [FAILOVER["name"]],
    }
    assert run_case(usher, **case).exit_code == 0
    run = run_case(usher, *CONFIG, *flags, **case)
    assert run.exit_code == (0 if is_added else 1)
    assert (f"policies add none in {namespace}" in run.stdout) is not is_added
