"""A case of ``usher test`` asserts which policies select a pod, and which responders it gets."""

import json
import re
from pathlib import Path

import jsonschema_rs
import pytest
import yaml

from tests.builders.policy_manifests import (
    API_VERSIONS,
    BACKUP,
    BUDGET,
    FAILOVER,
    WAIT,
    cluster_policy,
    labeled,
    namespace,
    policy,
    requires,
    workload,
    write,
)
from tests.examples.shell import ROOT

SCHEMA = json.loads((ROOT / "docs/schemas/cases.json").read_bytes())
WEB = labeled(app="web")
OF_TEAM = cluster_policy({}, FAILOVER, BACKUP, namespaces=labeled(team="a"))


def run_case(usher, *flags, shared=None, **fields):
    case = {"name": "a case", "object": workload()} | fields
    write("cases.yaml", {"cases": [case]} | (shared or {}))
    return usher("test", *flags, "cases.yaml")


def faults(usher, *flags, **fields):
    run = run_case(usher, *flags, **fields)
    jsonschema_rs.validate(SCHEMA, yaml.safe_load(Path("cases.yaml").read_bytes()))
    lines = run.stdout.splitlines()[1:-1]
    assert run.exit_code == (1 if lines else 0), run.stderr
    return [line.strip().removeprefix("Deployment shop/web: ") for line in lines]


def test_documented_case_fails_only_for_the_mistyped_selector(usher):
    page = (ROOT / "docs/validate-and-audit.md").read_text("utf-8")
    (cases,) = re.findall(r"# policy-cases.yaml\n[^`]*", page)
    (output,) = re.findall(r"\$ usher test --pod-policies policy-cases.yaml\n([^`]*)", page)
    Path("policy-cases.yaml").write_text(cases)
    for app, expected in (("web", (0, "1 case: 1 passed, 0 failed\n")), ("wbe", (1, output))):
        protect = policy(labeled(app=app))
        protect["spec"]["wait"]["keepAvailable"] = True
        write("manifests/web.yaml", protect, workload())
        run = usher("test", "policy-cases.yaml")
        assert (run.exit_code, run.stdout) == expected
    assert usher("test", "-o", "junit", "policy-cases.yaml").stdout.count("<failure ") == 2


@pytest.mark.parametrize("kind", API_VERSIONS)
def test_every_kind_gets_the_responders_of_its_own_namespace_first(usher, kind):
    policies = [
        cluster_policy(WEB, FAILOVER | {"priority": 2000}, BACKUP),
        policy(WEB, FAILOVER),
        policy(WEB, name="other", namespace="other"),
    ]
    expected = {"selectedBy": ["everywhere", "protect"], "responders": [BACKUP["name"], FAILOVER]}
    assert faults(usher, object=workload(kind), policies=policies, **expected) == []


@pytest.mark.parametrize(
    ("fields", "fault"),
    [
        ({"selectedBy": []}, "is selected by ResponderPolicy/protect, which selectedBy does not"),
        ({"selectedBy": ["protcet"]}, "no policy 'protcet' in policies; did you mean 'protect'?"),
        ({"responders": []}, f"has the responder {WAIT}, which responders does not list"),
        ({"responders": [{"name": WAIT, "priority": 5}]}, "with priority 5, not 100000"),
        ({"responders": [WAIT], "policies": []}, f"should have the responder {WAIT}, and does not"),
        ({"selectedBy": [], "object": policy(WEB)}, "need a pod or a workload in object"),
    ],
)
def test_unmet_expectation_fails(usher, fields, fault):
    assert fault in faults(usher, shared={"policies": [policy(WEB)]}, **fields)[0]


def test_each_workload_of_a_file_must_meet_the_expectation(usher):
    write("all.yaml", policy(WEB), workload(), workload(name="db"))
    assert faults(usher, object="all.yaml", policies=["all.yaml"], selectedBy=["protect"]) == [
        "Deployment shop/db: should be selected by protect, and is not"
    ]


def test_name_that_both_kinds_have_needs_its_kind(usher):
    policies = [policy(WEB), cluster_policy(labeled(app="db"), name="protect")]
    assert "'protect' is ambiguous" in faults(usher, policies=policies, selectedBy=["protect"])[0]
    assert faults(usher, policies=policies, selectedBy=["ResponderPolicy/protect"]) == []


def test_labels_of_the_namespace_come_from_the_case_or_the_file_or_its_manifest(usher):
    shared = {"policies": [OF_TEAM, namespace(team="a")]}
    assert faults(usher, shared=shared, selectedBy=["everywhere"]) == []
    shared["namespaceLabels"] = {}
    assert faults(usher, shared=shared, selectedBy=[]) == []
    assert not faults(
        usher, shared=shared, namespaceLabels={"team": "a"}, selectedBy=["everywhere"]
    )


def test_unknown_label_fails_only_a_case_that_depends_on_it(usher):
    fault = (
        "not judged: whether ClusterResponderPolicy/everywhere selects it depends on the "
        "namespace's label team; set namespaceLabels"
    )
    assert faults(usher, policies=[OF_TEAM], selectedBy=[]) == [fault]
    assert faults(usher, policies=[OF_TEAM], responders=[]) == [fault]
    assert faults(usher, *BUDGET, policies=[OF_TEAM]) == [fault]
    assert faults(usher, policies=[OF_TEAM]) == []


def test_policy_for_one_replica_needs_a_pod(usher):
    first = policy(requires("apps.kubernetes.io/pod-index", "In", "0"))
    (fault,) = faults(usher, object=workload("StatefulSet"), policies=[first], selectedBy=[])
    assert fault.endswith("pod-index; test a Pod with its final labels")


def test_objects_without_a_namespace_are_in_that_of_the_file(usher):
    by_name = cluster_policy({}, namespaces=requires("kubernetes.io/metadata.name", "In", "db"))
    shared = {"namespace": "db", "policies": [policy(WEB, namespace=""), by_name]}
    expected = ["protect", "everywhere"]
    assert faults(usher, shared=shared, object=workload(namespace=""), selectedBy=expected) == []
    assert faults(usher, shared=shared, selectedBy=[]) == []


def test_excluded_namespace_gets_no_responders(usher):
    system = workload(namespace="kube-system")
    (fault,) = faults(usher, object=system, policies=[cluster_policy({})], responders=[WAIT])
    assert fault.endswith("policies add none in kube-system")


@pytest.mark.parametrize(
    ("mode", "own"), [("crd", BACKUP), ("native", FAILOVER), ("auto", FAILOVER)]
)
def test_mode_decides_which_of_a_pods_lists_counts(usher, mode, own):
    pod = workload("Pod", own=[BACKUP], evictionResponders=[FAILOVER])
    shared = {"mode": mode, "policies": [policy(WEB)]}
    assert faults(usher, shared=shared, object=pod, responders=[own, WAIT]) == []


def test_guards_see_the_added_responders_of_new_pods_only(usher):
    shared = {"policies": [policy(WEB, FAILOVER, BACKUP)]}
    assert faults(usher, *BUDGET, shared=shared)[0].startswith("is denied by response-budget")
    assert faults(usher, *BUDGET, shared=shared, denied=["response-budget"]) == []
    assert faults(usher, *BUDGET, "--enforce-in=shop/response-budget=warn", shared=shared) == []
    assert faults(usher, "--response-budget=1", shared=shared, warned=["response-budget"]) == []
    assert faults(usher, *BUDGET, shared=shared, object=workload("Pod"), old=workload("Pod")) == []


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"selectedby": []}, "cases[0].selectedby: unknown key; did you mean 'selectedBy'?"),
        ({"responders": [{"name": "a", "priorty": 1}]}, "did you mean 'priority'?"),
        ({"selectedBy": []}, "cases[0].selectedBy: requires policies"),
        ({"responders": [], "old": workload()}, "apply only to a new object"),
        ({"namespaceLabels": {"mesh": True}}, "must be a valid string"),
        ({"namespaceLabels": {"team=a": ""}}, "the key 'team=a' must be"),
        ({"namespaceLabels": {"team": "a b"}}, "the value 'a b' must be"),
        ({"policies": "web.yaml"}, "cases[0].policies: must be a list"),
        ({"policies": [5]}, "cases[0].policies[0]: must be a path or an object"),
        ({"policies": ["missing.yaml"]}, "missing.yaml: no such file or directory"),
        ({"policies": ["web.yaml"]}, "web.yaml: has no ResponderPolicy"),
        ({"policies": ["invalid.yaml"]}, "invalid.yaml:8: spec.podSelector.app: unknown field"),
        ({"policies": [policy(None)]}, "cases[0].policies[0]: spec.podSelector: Required"),
        ({"policies": [policy(WEB) | {"kind": "ResponderPolcy"}]}, "not 'ResponderPolcy'"),
        ({"policies": [policy(WEB), policy({})]}, "ResponderPolicy/protect is defined in two ways"),
    ],
)
def test_bad_input_exits_2_and_names_the_cause(usher, fields, message):
    write("web.yaml", workload())
    write("invalid.yaml", policy({"app": "web"}))
    run = run_case(usher, **fields)
    assert (run.exit_code, message in run.stderr) == (2, True), run.stderr
