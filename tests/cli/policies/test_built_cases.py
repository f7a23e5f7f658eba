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
from tests.cli.policies.runs import faults, run_case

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


def test_inline_object_without_a_namespace_is_in_that_of_the_other(usher):
    kustomization("base", PROTECT, DEPLOYMENT, namespace="shop")
    assert faults(usher, workloads=DEPLOYMENT) == []
    assert faults(usher, policies=PROTECT) == []
    assert len(faults(usher, workloads=workload(namespace="other"))) == 1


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
        ({"namespace": "prod"}, False),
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


def test_base_is_built_alone_below_a_list_with_a_remote_resource(usher):
    kustomization("base", PROTECT, DEPLOYMENT, labels=relabeled("shop"))
    kustomization("cluster", resources=["../base", gitops_objects.URL])
    (fault,) = faults(usher)
    assert UNPROTECTED in fault


def test_printed_remedy_works(usher, monkeypatch):
    kustomization("my base", PROTECT, DEPLOYMENT, namespace="shop")
    with monkeypatch.context() as changed:
        changed.setenv("PATH", str(Path.cwd()))
        fault, *_ = faults(usher, "my base/all.yaml", "my base")
    assert "neither kustomize nor kubectl is on PATH" in fault
    command = shlex.split(fault.partition("the output of: ")[2])
    Path("built.yaml").write_bytes(subprocess.check_output(command))
    assert faults(usher, "built.yaml", "built.yaml") == []


def test_failed_build_fails_only_the_cases_about_policies(usher):
    kustomization("base", PROTECT, workload("Pod"), namespace="shop", patches=[{"path": "missing"}])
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
