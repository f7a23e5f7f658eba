"""``usher validate``, ``test`` and ``audit`` follow the settings of a default installation."""

import json
from pathlib import Path

import pytest
import yaml

from cluster.installation.registration.webhooks import ADMISSION_SETTINGS
from tests.builders.policy_manifests import FAILOVER, labeled, policy, workload, write
from tests.builders.reviews import review
from tests.examples.shell import ROOT

CONFIG = ("--config", "cluster.yaml")
ALL_ON = ("--pod-policies", "--wait-probes", "--wait-limit=365d")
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
def test_policy_that_needs_other_settings_is_reported_with_and_without_the_file(
    usher, command, example, expected
):
    file = ROOT / f"examples/policies/{example}.yaml"
    assert findings(usher, command, file) == [expected]
    assert findings(usher, command, file, *CONFIG) == [expected]
    assert "--config" in usher(command, file).stdout
    assert "--config" not in usher(command, file, *CONFIG).stdout
    assert findings(usher, command, file, *ALL_ON) == []


def test_surge_is_unknown_without_the_file(usher):
    file = ROOT / "examples/policies/keep-available.yaml"
    assert findings(usher, "validate", file) == []
    assert findings(usher, "validate", file, *CONFIG) == [("warning", "spec.wait.keepAvailable")]
    assert findings(usher, "validate", file, *CONFIG, "--surge") == []


@pytest.mark.parametrize("flag", ["--gate-exclude-namespace=other", "--wait-probes", "--no-surge"])
def test_unrelated_flag_turns_on_no_warning(usher, flag):
    write("policy.yaml", policy({}))
    assert findings(usher, "validate", "policy.yaml", flag) == []


@pytest.mark.parametrize("text", ["", "\n  \n", "# cluster.yaml\n", "---\n", "\ufeff"], ids=repr)
def test_empty_file_is_a_usage_error(usher, text):
    Path("cluster.yaml").write_text(text, encoding="utf-8")
    write("policy.yaml", policy(WEB))
    run = usher("validate", "policy.yaml", *CONFIG)
    assert (run.exit_code, run.stdout) == (2, "")
    assert "cluster.yaml: the configuration file is empty" in run.stderr


def test_file_with_an_empty_map_means_the_defaults(usher):
    Path("cluster.yaml").write_text("{}")
    assert usher("version", *CONFIG).exit_code == 0


def ignoring(rule, manifest):
    manifest["metadata"]["annotations"] = {f"ignore.usher.dev/{rule}": "until March"}
    return manifest


@pytest.mark.parametrize("command", ["validate", "audit"])
@pytest.mark.parametrize(("mode", "code"), [("warn", 0), ("deny", 1)])
def test_suppression_passes_a_warning_but_no_denial(usher, command, mode, code):
    write("web.yaml", ignoring("allowed-responders", workload(own=[FAILOVER])))
    flags = ("--allowed-responders=*=1-2", f"--enforce=allowed-responders={mode}")
    run = usher(command, "web.yaml", "--fail-on-warnings", *flags)
    assert run.exit_code == code
    assert ("cannot suppress what the cluster denies" in run.stdout) is bool(code)


def test_suppression_does_not_pass_responders_that_no_pod_would_get(usher):
    write("policy.yaml", ignoring("effective-policy", policy(WEB, FAILOVER)))
    assert usher("validate", "policy.yaml").exit_code == 1


def test_replay_denies_what_the_settings_deny(usher):
    kind = ("usher.dev", "v1alpha1", "ResponderPolicy")
    call = json.dumps(review("CREATE", policy(WEB, FAILOVER), kind=kind))
    replay = ("replay", "--fail-on-deny", "-")
    assert usher(*replay, *CONFIG, stdin=call).exit_code == 1
    assert usher(*replay, stdin=call).exit_code == 0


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
    assert run_case(usher, "--pod-policies", **case).exit_code == 1
    assert run_case(usher, **case).exit_code == 0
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
    assert ("--config" in run_case(usher, *flags, **case).stdout) is not bool(flags)
    run = run_case(usher, *CONFIG, *flags, **case)
    assert run.exit_code == (0 if is_added else 1)
    assert (f"policies add none in {namespace}" in run.stdout) is not is_added
