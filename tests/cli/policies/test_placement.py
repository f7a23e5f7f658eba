"""Flux and Argo CD choose namespaces and add labels that no build shows."""

from functools import partial

import pytest

from tests.builders.gitops_objects import application, application_set, flux
from tests.builders.policy_manifests import (
    BACKUP,
    FAILOVER,
    cluster_policy,
    kustomization,
    labeled,
    namespace,
    policy,
    requires,
    workload,
    write,
)
from tests.cli.policies.runs import faults, not_judged, notes, remarks, report

pytestmark = pytest.mark.usefixtures("standalone_kustomize")

WEB = labeled(app="web")
PROTECT, DEPLOYMENT = policy(WEB, namespace=""), workload(namespace="")
FROM_CLUSTER = {"postBuild": {"substituteFrom": [{"kind": "ConfigMap", "name": "values"}]}}
NAME = "kubernetes.io/metadata.name"
OUTSIDE_SYSTEM = cluster_policy(
    WEB, name="protect", namespaces=requires(NAME, "NotIn", "kube-system")
)
UNUSED = "selected-workloads"
UNPROTECTED = "should be selected by protect, and is not"
NEEDS_NAMESPACE = "depends on the namespace; set namespace in the case file"
NEEDS_LABEL = "depends on the pod's label app; test a Pod with its final labels"


def to_destination(path, name):
    found = application(path, path=path)
    found["spec"]["destination"] = {"namespace": name}
    return found


def to_target_namespace(path, name):
    return flux(path, path, targetNamespace=name)


def to_kustomize_namespace(path, name):
    return application(path, path=path, kustomize={"namespace": name})


def generated(generator, path, name):
    found = application_set("apps", generator, path=path)
    found["spec"]["template"]["spec"]["destination"] = {"namespace": name}
    return found


def assert_fault(found, expected):
    assert [expected in each for each in found] == ([True] if expected else []), found


TOOLS = [to_destination, to_target_namespace, to_kustomize_namespace]


@pytest.mark.parametrize("deploy", TOOLS)
@pytest.mark.parametrize(
    ("of_workload", "of_policy", "expected"),
    [
        ("shop", "shop", ""),
        ("shop", "platform", UNPROTECTED),
        ("${SHOP}", "${SHOP}", ""),
        ("${SHOP}", "${PLATFORM}", NEEDS_NAMESPACE),
        ("${SHOP}", "default", NEEDS_NAMESPACE),
    ],
)
def test_namespaces_of_two_applications(usher, deploy, of_workload, of_policy, expected):
    kustomization("base", DEPLOYMENT)
    kustomization("rules", PROTECT)
    write("apps.yaml", deploy("base", of_workload), deploy("rules", of_policy))
    assert_fault(faults(usher, policies="rules"), expected)
    assert len(not_judged(usher)) == bool(expected)


@pytest.mark.parametrize("deploy", TOOLS)
@pytest.mark.parametrize(("of_policy", "expected"), [("shop", ""), ("platform", UNPROTECTED)])
def test_namespace_of_an_application_whose_path_has_a_variable(usher, deploy, of_policy, expected):
    kustomization("base", DEPLOYMENT)
    kustomization("rules/prod", PROTECT)
    write("apps.yaml", deploy("base", "shop"), deploy("rules/${ENV}", of_policy))
    assert_fault(faults(usher, policies="rules/prod"), expected)


@pytest.mark.parametrize("deploy", TOOLS)
def test_objects_that_are_deployed_together_share_any_namespace(usher, deploy):
    kustomization("base", policy(WEB, FAILOVER, namespace=""), DEPLOYMENT)
    write("apps.yaml", deploy("base", "${A}"), deploy("base", "${B}"))
    assert faults(usher, responders=[FAILOVER["name"]]) == []


def test_each_destination_needs_its_own_copy_of_the_policy(usher):
    write("base/all.yaml", DEPLOYMENT)
    write("rules/all.yaml", PROTECT)
    both = [to_destination(path, name) for path in ("base", "rules") for name in ("${A}", "${B}")]
    write("apps.yaml", *both)
    assert faults(usher, policies="rules") == []
    write("apps.yaml", *both[:-1])
    assert_fault(faults(usher, policies="rules"), NEEDS_NAMESPACE)


@pytest.mark.parametrize(
    ("deploy", "expected"), [(to_destination, ""), (to_target_namespace, NEEDS_NAMESPACE)]
)
def test_only_a_destination_yields_to_a_written_namespace(usher, deploy, expected):
    write("base/all.yaml", workload())
    write("rules/all.yaml", policy(WEB))
    write("apps.yaml", deploy("base", "${A}"))
    assert_fault(faults(usher, policies="rules"), expected)


def test_file_that_nothing_deploys_shares_the_destination_of_the_other(usher):
    write("base/all.yaml", PROTECT)
    write("example.yaml", DEPLOYMENT)
    write("apps.yaml", to_destination("base", "shop"))
    assert faults(usher, "example.yaml") == []


@pytest.mark.parametrize(
    ("parent", "expected"),
    [
        ({"postBuild": {"substitute": {"NS": "shop"}}}, ""),
        ({"postBuild": {"substitute": {"NS": "other"}}}, UNPROTECTED),
        (FROM_CLUSTER, NEEDS_NAMESPACE),
    ],
)
def test_parent_substitutes_the_target_namespace(usher, parent, expected):
    write("base/all.yaml", workload())
    write("cluster/apps.yaml", to_target_namespace("base", "${NS}"))
    write("root.yaml", flux("root", "cluster", **parent))
    assert_fault(faults(usher, policies=policy(WEB)), expected)


@pytest.mark.parametrize(
    ("name", "expected"),
    [("shop", ""), ("{{ .path.basename }}", UNPROTECTED), ("{{ .values.ns }}", NEEDS_NAMESPACE)],
)
def test_each_generated_application_has_its_own_destination(usher, name, expected):
    write("apps/web/all.yaml", DEPLOYMENT)
    write("apps/rules/all.yaml", PROTECT)
    directories = {"git": {"directories": [{"path": "apps/*"}]}}
    write("set.yaml", generated(directories, "{{ .path.path }}", name))
    assert_fault(faults(usher, "apps/web/all.yaml", "apps/rules"), expected)


@pytest.mark.parametrize("is_kustomized", [False, True])
@pytest.mark.parametrize(("name", "expected"), [("shop", ""), ("{{ .name }}", NEEDS_NAMESPACE)])
def test_path_with_a_parameter_has_its_destination(usher, is_kustomized, name, expected):
    for folder, deployed in (("apps/web", DEPLOYMENT), ("apps/rules", PROTECT)):
        write(f"{folder}/all.yaml", deployed)
        if is_kustomized:
            kustomization(folder)
    elements = {"list": {"elements": [{"name": "web"}, {"name": "rules"}]}}
    write("set.yaml", generated(elements, "apps/{{ .name }}", name))
    assert_fault(faults(usher, "apps/web/all.yaml", "apps/rules"), expected)
    write("set.yaml", generated(elements, "{{ .path }}", name))
    assert faults(usher, "apps/web/all.yaml", "apps/rules") == []


@pytest.mark.parametrize(("of_policy", "expected"), [("a", ""), ("b", NEEDS_NAMESPACE)])
def test_parameter_has_the_same_value_only_for_the_same_generators(usher, of_policy, expected):
    write("base/all.yaml", DEPLOYMENT)
    write("rules/all.yaml", PROTECT)
    sets = [
        generated({"list": {"elements": [{"ns": name}]}}, path, "{{ .ns }}")
        for path, name in (("base", "a"), ("rules", of_policy))
    ]
    write("sets.yaml", *sets)
    assert_fault(faults(usher, policies="rules"), expected)


def generate_namespaces(name):
    directories = {"git": {"directories": [{"path": "apps/*"}]}}
    write("set.yaml", generated(directories, "{{ .path.path }}", name))


@pytest.mark.parametrize(
    "deploy",
    [
        lambda: generate_namespaces("{{.path.basenameNormalized}}"),
        lambda: generate_namespaces("{{index .path.segments 1}}"),
        lambda: write("flux.yaml", to_target_namespace("apps/web", "${NS}")),
        lambda: kustomization("apps/web", namespace="${NS}"),
        lambda: write("apps/web/all.yaml", workload(namespace="${NS}")),
    ],
    ids=["normalized", "segment", "targetNamespace", "kustomization", "written"],
)
@pytest.mark.parametrize("protect", [policy(WEB), OUTSIDE_SYSTEM], ids=["namespaced", "cluster"])
def test_case_replaces_an_unknown_namespace_and_the_output_says_so(usher, deploy, protect):
    write("apps/web/all.yaml", DEPLOYMENT)
    deploy()
    run = partial(remarks, usher, "apps/web/all.yaml", protect)
    ([fault], _) = run()
    assert fault.startswith("Deployment web: not judged: ")
    assert "; set namespace in the case file" in fault
    assumed = ([], ["the namespace of Deployment web is unknown; assumed shop"])
    assert run(shared={"namespace": "shop"}) == assumed
    assert run(namespaceLabels={NAME: "shop"}) == assumed
    assert_fault(run(shared={"namespace": "kube-system"})[0], UNPROTECTED)


def test_case_does_not_replace_a_known_namespace(usher):
    write("base/all.yaml", DEPLOYMENT)
    write("apps.yaml", to_destination("base", "kube-system"))
    found, warnings = remarks(usher, policies=OUTSIDE_SYSTEM, shared={"namespace": "shop"})
    assert (found, warnings) == ([f"Deployment kube-system/web: {UNPROTECTED}"], [])


def test_case_replaces_the_namespace_of_a_policy_but_not_of_its_namesake_in_another_app(usher):
    write("apps/web/all.yaml", DEPLOYMENT, PROTECT)
    write("apps/db/all.yaml", policy(labeled(app="db"), namespace=""))
    generate_namespaces("{{.path.basenameNormalized}}")
    assert remarks(usher, "apps/web/all.yaml", "apps", shared={"namespace": "web"}) == (
        [],
        [
            "the namespace of Deployment web is unknown; assumed web",
            "the namespace of ResponderPolicy protect is unknown; assumed web",
        ],
    )


@pytest.mark.parametrize("is_together", [True, False])
def test_replaced_namespace_has_the_labels_of_its_manifest(usher, is_together):
    of_team = cluster_policy(WEB, name="protect", namespaces=labeled(team="a"))
    write("base/all.yaml", DEPLOYMENT, *[namespace(team="a")] * is_together)
    write("rules.yaml", of_team, *[namespace(team="a")] * (not is_together))
    write("apps.yaml", to_target_namespace("base", "${NS}"))
    assert faults(usher, policies="rules.yaml", shared={"namespace": "shop"}) == []


def test_no_message_of_validate_shows_an_unknown_namespace(usher):
    of_team = cluster_policy(WEB, FAILOVER, BACKUP, namespaces=labeled(team="a"))
    unused = policy(labeled(app="wbe"), name="typo", namespace="")
    kustomization("base", DEPLOYMENT, of_team, unused)
    kustomization("apps/web", resources=["../../base"])
    write("apps/rules/all.yaml", PROTECT)
    generate_namespaces("{{.path.basenameNormalized}}")
    found = report(usher, path="apps")
    assert (len(found["findings"]), len(found["notices"])) == (1, 2)
    assert "basenameNormalized" not in str(found)


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"commonLabels": {"app": "$ARGOCD_APP_NAME"}}, NEEDS_LABEL),
        ({"commonLabels": {"${KEY}": "shop"}}, NEEDS_LABEL),
        ({"commonLabels": {"team": "${TEAM}"}}, ""),
        ({"commonLabels": {"app": "${APP}"}, "labelWithoutSelector": True}, ""),
    ],
)
def test_unknown_label_fails_only_a_case_that_it_can_decide(usher, options, expected):
    kustomization("base", PROTECT, DEPLOYMENT)
    write("apps.yaml", application("web", path="base", kustomize=options))
    assert_fault(faults(usher), expected)
    assert len(not_judged(usher)) == bool(expected)


@pytest.mark.parametrize("kind", ["Pod", "CronJob", "Rollout"])
def test_unknown_label_reaches_the_pods_of_any_kind(usher, kind):
    kustomization("base", policy(WEB), workload(kind))
    options = {"commonLabels": {"app": "${APP}"}}
    write("apps.yaml", application("web", path="base", kustomize=options))
    assert_fault(faults(usher), NEEDS_LABEL)


@pytest.mark.parametrize(
    ("kind", "app", "expected"),
    [("Pod", "shop", UNPROTECTED), ("Pod", "${APP}", NEEDS_LABEL), ("Deployment", "shop", "")],
)
def test_common_metadata_changes_only_the_labels_of_the_object(usher, kind, app, expected):
    write("base/all.yaml", policy(WEB), workload(kind))
    write("apps.yaml", flux("web", "base", commonMetadata={"labels": {"app": app}}))
    assert_fault(faults(usher), expected)
    assert [each["rule"] for each in notes(usher)] == [UNUSED] * (expected == UNPROTECTED)


@pytest.mark.parametrize(("team", "expected"), [("a", ""), ("b", UNPROTECTED)])
@pytest.mark.parametrize("spec", [{}, {"targetNamespace": "${NS}"}])
def test_common_metadata_labels_a_namespace(usher, spec, team, expected):
    of_team = cluster_policy(WEB, name="protect", namespaces=labeled(team="a"))
    write("base/all.yaml", of_team, namespace(team="a"), workload())
    write("apps.yaml", flux("web", "base", commonMetadata={"labels": {"team": team}}, **spec))
    assert_fault(faults(usher), expected)
