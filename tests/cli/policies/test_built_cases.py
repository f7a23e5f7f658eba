"""``usher test`` applies policies to what a repository deploys, or says that it cannot."""

import json
import shlex
import subprocess
from pathlib import Path

import pytest

from tests.builders import gitops_objects
from tests.builders.policy_manifests import (
    cluster_policy,
    kustomization,
    labeled,
    namespace,
    policy,
    relabeled,
    workload,
    write,
)
from tests.cli.gitops.kustomize_app import COMPONENT
from tests.cli.policies.runs import faults, notes, remarks, run_case

pytestmark = pytest.mark.usefixtures("standalone_kustomize")

WEB = labeled(app="web")
PROTECT, DEPLOYMENT = policy(WEB, namespace=""), workload(namespace="")
UNPROTECTED = "should be selected by protect, and is not"


def patch(kind, path, value):
    operation = {"op": "add", "path": path, "value": value}
    return {"target": {"kind": kind}, "patch": json.dumps([operation])}


RELABEL = patch("Deployment", "/spec/template/metadata/labels/app", "shop")


def overlay(folder, **fields):
    kustomization(folder, resources=["../base"], **fields)


@pytest.mark.parametrize(
    "fields",
    [
        {"commonLabels": {"app": "shop"}},
        {"labels": relabeled("shop")},
        {"patches": [RELABEL]},
        {"components": ["../relabel"]},
        {"patches": [patch("ResponderPolicy", "/spec/podSelector", labeled(app="db"))]},
    ],
)
def test_case_fails_for_the_overlay_that_breaks_the_match(usher, fields):
    kustomization("base", PROTECT, DEPLOYMENT)
    write("relabel/kustomization.yaml", COMPONENT | {"patches": [RELABEL]})
    overlay("staging", namespace="staging", namePrefix="new-")
    assert faults(usher) == []
    overlay("region", **fields)
    kustomization("prod", resources=["../region"], namespace="prod")
    assert faults(usher) == [
        f"Deployment prod/web: {UNPROTECTED} (in the build of prod/kustomization.yaml)"
    ]


def test_label_that_the_build_adds_counts(usher):
    kustomization("base", policy(labeled(app="shop")), workload(), labels=relabeled("shop"))
    assert faults(usher) == []


@pytest.mark.parametrize(("of_policy", "count"), [("shop", 0), ("platform", 1)])
@pytest.mark.parametrize("tool", ["kustomize", "flux"])
def test_policy_must_be_deployed_to_the_namespace_of_the_workload(usher, tool, of_policy, count):
    for folder, deployed, name in (("base", DEPLOYMENT, "shop"), ("rules", PROTECT, of_policy)):
        if tool == "flux":
            write(f"{folder}/all.yaml", deployed)
            write(f"{folder}.yaml", gitops_objects.flux(folder, folder, targetNamespace=name))
        else:
            kustomization(folder, deployed, namespace=name)
    assert len(faults(usher, policies="rules")) == count


@pytest.mark.parametrize(
    ("options", "count"),
    [
        ({}, 1),
        ({"labelWithoutSelector": True}, 0),
        ({"labelWithoutSelector": True, "labelIncludeTemplates": True}, 1),
    ],
)
def test_labels_of_an_argo_cd_application_count(usher, options, count):
    kustomization("base", PROTECT, DEPLOYMENT)
    options = options | {"commonLabels": {"app": "shop"}}
    write("app.yaml", gitops_objects.application("web", path="base", kustomize=options))
    assert len(faults(usher)) == count


def test_policy_of_another_overlay_does_not_count(usher):
    kustomization("base", DEPLOYMENT)
    kustomization("staging", PROTECT, resources=["all.yaml", "../base"])
    overlay("prod")
    (fault,) = faults(usher, policies="staging")
    assert fault.endswith("(in the build of prod/kustomization.yaml)")


@pytest.mark.parametrize(
    ("change", "count"),
    [(("/spec/wait/atMost", "1h"), 0), (("/spec/podSelector", labeled(app="db")), 1)],
)
def test_each_version_of_a_separately_deployed_policy_must_select(usher, change, count):
    kustomization("base", PROTECT)
    overlay("a")
    overlay("b", patches=[patch("ResponderPolicy", *change)])
    write("web.yaml", DEPLOYMENT)
    assert len(faults(usher, "web.yaml")) == count


def test_patch_stands_for_the_object_that_it_changes(usher):
    kustomization("base", PROTECT, workload(namespace="", labels={"app": "old"}))
    write("prod/web.yaml", DEPLOYMENT)
    write("prod/wait.yaml", PROTECT | {"spec": {"wait": {"atMost": "1h"}}})
    overlay("prod", patches=[{"path": "web.yaml"}, {"path": "wait.yaml"}], namePrefix="x-")
    overlay("staging")
    assert faults(usher, "prod/web.yaml", "prod") == []
    assert faults(usher, "prod/web.yaml", "prod", selectedBy=["x-protect"]) == []


@pytest.mark.parametrize("kind", ["StatefulSet", "Rollout"])
def test_patch_that_sets_only_replicas_stands_for_its_workload(usher, kind):
    whole = workload(kind, namespace="")
    kustomization("base", PROTECT, whole)
    write("prod/scale.yaml", whole | {"spec": {"replicas": 3}})
    overlay("prod", patches=[{"path": "scale.yaml"}])
    assert faults(usher, "prod/scale.yaml") == []
    assert "is selected by" in faults(usher, "prod/scale.yaml", selectedBy=[])[0]


def inline(_path, value):
    return value


def in_file(path, value):
    write(path, value)
    return path


@pytest.mark.parametrize("sample", [inline, in_file])
@pytest.mark.parametrize("tool", ["kustomize", "flux"])
def test_sample_without_a_namespace_is_in_that_of_the_other(usher, sample, tool):
    kustomization("base", PROTECT, DEPLOYMENT, namespace="shop" * (tool == "kustomize"))
    if tool == "flux":
        write("flux.yaml", gitops_objects.flux("apps", "base", targetNamespace="shop"))
    pod = sample("tests/pod.yaml", workload("Pod", namespace=""))
    assert remarks(usher, workloads=pod) == ([], [])
    assert "is selected by" in faults(usher, workloads=pod, selectedBy=[])[0]
    assert len(faults(usher, workloads=pod, shared={"namespace": "other"})) == 1
    assert remarks(usher, policies=sample("tests/policy.yaml", PROTECT)) == ([], [])
    assert len(faults(usher, workloads=sample("tests/pod.yaml", workload(namespace="other")))) == 1


@pytest.mark.parametrize("sample", [inline, in_file])
def test_sample_must_be_selected_in_each_overlay_of_the_policy(usher, sample):
    kustomization("base", PROTECT)
    overlay("staging", namespace="staging")
    narrowed = patch("ResponderPolicy", "/spec/podSelector", labeled(app="db"))
    overlay("prod", namespace="prod", namePrefix="x-", patches=[narrowed])
    assert faults(usher, sample("web.yaml", DEPLOYMENT)) == [
        f"Deployment web: {UNPROTECTED} (in the build of prod/kustomization.yaml)"
    ]


def test_object_that_a_patch_renames_keeps_what_is_written(usher):
    kustomization("base", PROTECT, policy(labeled(app="db"), name="db", namespace=""))
    rename = patch("ResponderPolicy", "/metadata/name", "other")
    rename["target"]["name"] = "protect"
    overlay("prod", namespace="prod", patches=[rename])
    assert faults(usher, DEPLOYMENT) == []


@pytest.mark.parametrize("file", ["base/policy.yaml", "base/policies/protect.yaml"])
def test_policy_that_its_kustomization_omits_applies_only_to_samples(usher, file):
    write(file, PROTECT)
    kustomization("base", DEPLOYMENT, namespace="shop")
    warning = (
        f"ResponderPolicy protect protects nothing, because no build has {file}; "
        "check the resources of base/kustomization.yaml"
    )
    (fault, remedy), warnings = remarks(usher)
    assert (UNPROTECTED in fault, warnings) == (True, [warning])
    assert f"add {file} to a build, for example to the resources of base/kustomization" in remedy
    assert faults(usher, selectedBy=None, responders=["wait.usher.dev/policy"])[-1] == remedy
    assert remarks(usher, selectedBy=[]) == ([], [warning])
    assert remarks(usher, policies=PROTECT) == ([], [])
    for sample in (DEPLOYMENT, in_file("base/sample.yaml", DEPLOYMENT)):
        assert remarks(usher, workloads=sample) == ([], [warning])
    kustomization("prod", resources=["../base", f"../{file}"], namespace="shop")
    assert remarks(usher) == ([], [])


def test_omitted_cluster_policy_does_not_protect_what_flux_deploys_as_written(usher):
    write("base/all.yaml", workload())
    write("flux.yaml", gitops_objects.flux("apps", "base"))
    kustomization("rules", namespace())
    write("rules/policy.yaml", cluster_policy(WEB, name="protect"))
    assert "add rules/policy.yaml to a build" in faults(usher, policies="rules")[-1]


def test_policy_in_the_templates_of_a_chart_is_not_omitted(usher):
    kustomization("base", workload())
    kustomization(".", resources=["base"])
    write("chart/Chart.yaml", {"apiVersion": "v2", "name": "rules", "version": "1.0.0"})
    file = in_file("chart/templates/policy.yaml", policy(WEB))
    assert remarks(usher, policies=file) == ([], [])
    assert faults(usher, policies=file, selectedBy=[])


def test_policy_of_a_component_is_omitted_only_if_its_users_can_be_searched(usher, monkeypatch):
    kustomization("base", workload())
    write("rules/kustomization.yaml", COMPONENT | {"resources": ["listed.yaml"]})
    write("rules/listed.yaml", policy(WEB))
    write("rules/unlisted.yaml", policy(WEB))
    assert "is not deployed" in faults(usher, policies="rules/listed.yaml")[-1]

    kustomization("base", workload(), components=["../rules"])
    Path("tests").mkdir()
    monkeypatch.chdir("tests")  # Without Git, the repository is the current directory.
    assert remarks(usher, "../base/all.yaml", "../rules/listed.yaml") == ([], [])
    assert "is not deployed" in faults(usher, "../base/all.yaml", "../rules/unlisted.yaml")[-1]


def test_omitted_policy_for_other_pods_is_no_remedy(usher):
    write("base/policy.yaml", policy(labeled(app="db"), namespace=""))
    kustomization("base", DEPLOYMENT, namespace="shop")
    (fault,) = faults(usher)
    assert UNPROTECTED in fault


def test_saved_build_beside_a_kustomization_gets_no_warning(usher):
    kustomization(".", PROTECT, DEPLOYMENT)
    write("built.yaml", PROTECT, DEPLOYMENT)
    assert remarks(usher, "built.yaml", "built.yaml") == ([], [])


@pytest.mark.parametrize(
    ("in_staging", "shared", "is_one_cluster"),
    [
        ([], [], True),
        ([], [namespace()], True),
        ([], [workload(name="cache")], False),
        ([workload(labels={})], [], False),
        ([workload(labels={}, namespace="other")], [], True),
    ],
    ids=["nothing", "a Namespace", "a workload's file", "a name", "a name in another namespace"],
)
def test_both_commands_tell_clusters_apart_by_what_builds_have_in_common(
    usher, in_staging, shared, is_one_cluster
):
    kustomization("common", namespace("common"), *shared)
    resources = ["all.yaml", "../common"]
    kustomization("prod", workload(), resources=resources)
    kustomization("staging", policy(WEB), workload(name="db"), *in_staging, resources=resources)
    assert (faults(usher, "prod/all.yaml", "staging") == []) == is_one_cluster
    assert (notes(usher) == []) == is_one_cluster


def test_policy_for_kustomize_itself_is_not_deployed(usher):
    local = policy(WEB)
    local["metadata"]["annotations"] = {"config.kubernetes.io/local-config": "true"}
    kustomization("base", local, workload())
    assert UNPROTECTED in faults(usher)[-1]


def test_labels_of_a_namespace_come_from_its_build(usher):
    of_team = cluster_policy(WEB, name="protect", namespaces=labeled(team="a"))
    kustomization("base", of_team, namespace(team="b"), workload(), commonLabels={"team": "a"})
    assert faults(usher) == []


@pytest.mark.parametrize(
    ("fields", "is_unchanged"),
    [
        ({"images": [{"name": "c", "newTag": "2"}], "namePrefix": "x-"}, True),
        ({"namespace": "shop"}, True),
        ({"patches": [patch("Service", "/metadata/labels", {})]}, True),
        ({"namespace": "prod"}, True),
        ({"labels": relabeled("shop")}, False),
        ({"patches": [RELABEL]}, False),
        ({"patches": [{"path": gitops_objects.URL}]}, False),
        ({"components": ["../relabel"]}, False),
        ({"components": [gitops_objects.URL]}, False),
    ],
)
def test_without_kustomize_only_unchanged_objects_count(usher, monkeypatch, fields, is_unchanged):
    monkeypatch.setenv("PATH", str(Path.cwd()))
    kustomization("base", policy(WEB), workload())
    write("relabel/kustomization.yaml", COMPONENT | {"labels": relabeled("shop")})
    overlay("prod", **fields)
    found = faults(usher)
    assert (not found) == is_unchanged
    assert all(each.endswith("kustomize build prod") for each in found)


IMPOSSIBLE = [
    {"helmCharts": [{"name": "db"}]},
    {"secretGenerator": [{"name": "db", "envs": [".env"]}]},
    {"resources": ["all.yaml", gitops_objects.URL]},
]


@pytest.mark.parametrize("obstacle", IMPOSSIBLE)
@pytest.mark.parametrize("shared", [{}, {"namespace": "other"}])
def test_namespace_of_an_impossible_build_still_counts(usher, obstacle, shared):
    kustomization("base", PROTECT, DEPLOYMENT, namespace="shop", namePrefix="x-", **obstacle)
    found, (warning,) = remarks(usher, selectedBy=["x-protect"], shared=shared)
    assert (found, warning.startswith("base/kustomization.yaml was not built: ")) == ([], True)
    assert faults(usher, policies=policy(WEB), shared=shared) == []
    assert UNPROTECTED in faults(usher, policies=policy(WEB, namespace="other"), shared=shared)[0]


@pytest.mark.parametrize("obstacle", IMPOSSIBLE)
def test_case_with_a_namespace_is_tested_as_written_if_labels_cannot_be_built(usher, obstacle):
    kustomization("base", PROTECT, DEPLOYMENT, commonLabels={"team": "a"}, **obstacle)
    fault, *_ = faults(usher)
    assert fault.startswith("Deployment web: not judged: base/kustomization.yaml can change it")
    assert "set namespace in the case file" in fault
    found, (warning, _) = remarks(usher, shared={"namespace": "shop"})
    assert found == []
    assert warning.startswith("Deployment web: tested as written, and not judged as deployed: ")
    assert len(faults(usher, shared={"namespace": "shop"}, selectedBy=[])) == 1


def test_only_what_can_change_the_verdict_is_built(usher, builds):
    for name in ("base", "other"):
        kustomization(name, PROTECT, DEPLOYMENT, namespace=name)
        kustomization(f"{name}-app", gitops_objects.flux(name, "placeholder"))
        to_path = patch("Kustomization", "/spec/path", f"./{name}-list")
        kustomization(f"{name}-cluster", resources=[f"../{name}-app"], patches=[to_path])
        kustomization(
            f"{name}-list", resources=[f"../{name}"], images=[{"name": "c", "newTag": "2"}]
        )
    assert faults(usher) == []
    assert builds == ["base-cluster", "base"]


def test_application_that_an_overlay_deletes_deploys_nothing(usher):
    write("base/all.yaml", DEPLOYMENT)
    deleted = gitops_objects.flux("old", "base", targetNamespace="other")
    kustomization("apps", deleted, gitops_objects.flux("db", "db"))
    removal = {"patch": json.dumps(deleted | {"spec": {}, "$patch": "delete"})}
    kustomization("cluster", resources=["../apps"], patches=[removal])
    assert faults(usher, policies=policy(WEB), shared={"namespace": "shop"}) == []


def test_overlay_that_uses_a_file_through_a_link_counts(usher):
    kustomization("base", PROTECT, DEPLOYMENT)
    Path("current").symlink_to("base")
    kustomization("prod", resources=["../current"], labels=relabeled("shop"))
    (fault,) = faults(usher)
    assert fault.endswith("(in the build of prod/kustomization.yaml)")


def test_base_is_built_alone_below_a_list_with_a_remote_resource(usher):
    kustomization("base", PROTECT, DEPLOYMENT, labels=relabeled("shop"))
    kustomization("cluster", resources=["../base", gitops_objects.URL])
    (fault,) = faults(usher)
    assert UNPROTECTED in fault


def test_printed_remedy_works(usher, monkeypatch):
    kustomization("my base", PROTECT, DEPLOYMENT, labels=relabeled("web"))
    with monkeypatch.context() as changed:
        changed.setenv("PATH", str(Path.cwd()))
        fault, *_ = faults(usher, "my base/all.yaml", "my base")
    assert "neither kustomize nor kubectl is on PATH" in fault
    command = shlex.split(fault.partition("the output of: ")[2])
    Path("built.yaml").write_bytes(subprocess.check_output(command))
    assert faults(usher, "built.yaml", "built.yaml") == []


def test_failed_build_fails_only_the_cases_about_policies(usher):
    kustomization(
        "base", PROTECT, workload("Pod"), labels=relabeled("db"), patches=[{"path": "missing"}]
    )
    assert "was not built: missing is not a readable file" in faults(usher)[0]
    write("cases.yaml", {"cases": [{"name": "allowed", "object": "base/all.yaml"}]})
    assert usher("test", "cases.yaml").exit_code == 0


FROM_CLUSTER = {"postBuild": {"substituteFrom": [{"kind": "ConfigMap", "name": "values"}]}}


@pytest.mark.parametrize(
    ("app", "spec", "exit_code", "text"),
    [
        ("db", None, 0, "1 passed"),
        ("db", FROM_CLUSTER, 0, "1 passed"),
        ("db", {}, 2, "base/policies.yaml:"),
        ("web", FROM_CLUSTER, 1, "has a placeholder in spec.wait.atMost; test the rendered policy"),
        ("${APP}", FROM_CLUSTER, 1, "has a placeholder in spec.podSelector"),
        ("${APP}", {"postBuild": {"substitute": {"APP": "db", "WAIT": "5m"}}}, 0, "1 passed"),
    ],
)
def test_variable_fails_only_a_case_that_its_policy_may_affect(usher, app, spec, exit_code, text):
    neighbor = policy(labeled(app=app), name="neighbor")
    neighbor["spec"]["wait"]["atMost"] = "${WAIT}"
    write("base/all.yaml", workload())
    write("base/policies.yaml", neighbor, policy(WEB))
    if spec is not None:
        write("flux.yaml", gitops_objects.flux("apps", "base", **spec))
    run = run_case(usher)
    assert (run.exit_code, text in run.stdout + run.stderr) == (exit_code, True), run
