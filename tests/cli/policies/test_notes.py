"""``usher validate`` applies the input's policies to its workloads."""

from pathlib import Path

import pytest

from tests.builders import gitops_objects
from tests.builders.policy_manifests import (
    API_VERSIONS,
    BACKUP,
    BUDGET,
    FAILOVER,
    cluster_policy,
    kustomization,
    labeled,
    namespace,
    policy,
    relabeled,
    requires,
    workload,
    write,
)
from tests.cli.policies.runs import not_judged, notes, report
from tests.examples.shell import ROOT

STRICTEST = ("--strict", "--fail-on-warnings", "--fail-on-unchecked")
UNUSED, DENIED = "selected-workloads", "response-budget"
WEB, TYPO = labeled(app="web"), labeled(app="wbe")
TOO_MANY = policy(WEB, FAILOVER, BACKUP)
NAME = "kubernetes.io/metadata.name"
POD_NAME = "statefulset.kubernetes.io/pod-name"
JOB_NAME = "batch.kubernetes.io/job-name"


def rules(usher, objects, *flags, **options):
    write("all.yaml", *objects)
    return [each["rule"] for each in notes(usher, *flags, **options)]


def places(usher, **options):
    return [(each["file"], each["line"], each["rule"]) for each in notes(usher, **options)]


def test_notes_name_the_objects_and_the_cause(usher):
    write("all.yaml", policy(TYPO, name="typo"), TOO_MANY, workload())
    run = usher("validate", *STRICTEST, *BUDGET, "-", stdin=Path("all.yaml").read_text())
    assert run.exit_code == 0
    unused, denied = run.stdout.splitlines()[:2]
    assert unused == (
        "<stdin>:7:3: note: spec.podSelector: 'app=wbe' selects none of the input's workloads in "
        "the policy's namespace; not seen: the pods of charts and operators [selected-workloads] "
        "(ResponderPolicy shop/typo)"
    )
    assert denied == (
        "<stdin>:34:3: note: spec.template: a new pod would be denied after register-responders "
        "adds db.acme.io/failover (ResponderPolicy protect), db.acme.io/backup (ResponderPolicy "
        "protect): Forbidden: should have at most 1 responders: 2 silent ones would hold an "
        "eviction for 40 minutes [response-budget] (Deployment shop/web)"
    )


@pytest.mark.parametrize(
    ("output", "mark"),
    [("github", "::notice file="), ("junit", "<system-out>note"), ("sarif", '"ruleId"')],
)
def test_every_format_has_both_notes(usher, output, mark):
    write("all.yaml", policy(TYPO, name="typo"), TOO_MANY, workload())
    run = usher("validate", *STRICTEST, *BUDGET, "-o", output, ".")
    assert (run.exit_code, run.stdout.count(mark)) == (0, 2)


@pytest.mark.parametrize("kind", API_VERSIONS)
@pytest.mark.parametrize("make", [policy, cluster_policy])
def test_both_kinds_of_policy_apply_to_every_kind_of_workload(usher, make, kind):
    assert rules(usher, [make(WEB), workload(kind)], *STRICTEST) == []
    assert rules(usher, [make(TYPO), workload(kind)], *STRICTEST) == [UNUSED]
    assert rules(usher, [make(WEB), workload(kind, own=[BACKUP])], *STRICTEST) == [DENIED]


@pytest.mark.parametrize(
    ("selector", "target", "expected"),
    [
        (requires(JOB_NAME, "Exists"), workload("CronJob"), [DENIED]),
        (requires(JOB_NAME, "Exists"), workload(), [UNUSED]),
        (requires(JOB_NAME, "Exists"), workload("Job", manualSelector=True), [UNUSED]),
        (requires("job-name", "In", "web"), workload("Job"), [DENIED]),
        (requires("job-name", "In", "web"), workload("CronJob"), [UNUSED]),
        (requires("pod-template-hash", "DoesNotExist"), workload(), [UNUSED]),
        (requires("pod-template-hash", "In", "abc"), workload(), []),
        (requires(POD_NAME, "In", "web-0"), workload("StatefulSet"), []),
        (requires(POD_NAME, "In", "wbe-0"), workload("StatefulSet"), [UNUSED]),
        (requires(POD_NAME, "NotIn", "db-0"), workload("StatefulSet"), [DENIED]),
        (requires("topology.kubernetes.io/zone", "In", "a"), workload(), []),
        (requires("rollouts-pod-template-hash", "Exists"), workload("Rollout"), []),
        (WEB, workload(labels={"app": "${APP}"}), []),
        (WEB, workload(labels={"${KEY}": "web"}), []),
        (WEB, workload(labels="${LABELS}"), []),
        (WEB, workload(labels={}), [UNUSED]),
    ],
)
def test_only_known_labels_of_pods_lead_to_a_note(usher, selector, target, expected):
    assert rules(usher, [policy(selector, FAILOVER, BACKUP), target]) == expected


@pytest.mark.parametrize(
    ("selector", "namespaces", "expected"),
    [
        (labeled(team="a"), [], []),
        (requires("team", "DoesNotExist"), [], []),
        (labeled(team="a"), [namespace(team="a")], [DENIED]),
        (labeled(team="a"), [namespace()], [UNUSED]),
        (labeled(team="a"), [namespace(team="a"), namespace(team="b")], []),
        (requires(NAME, "In", "shop"), [], [DENIED]),
        (requires(NAME, "In", "shpo") | labeled(team="a"), [], [UNUSED]),
    ],
)
def test_only_known_labels_of_namespaces_lead_to_a_note(usher, selector, namespaces, expected):
    objects = [cluster_policy(WEB, FAILOVER, BACKUP, namespaces=selector), workload(), *namespaces]
    assert rules(usher, objects, *STRICTEST) == expected
    if expected == [UNUSED]:
        assert notes(usher)[0]["field"] == "spec.namespaceSelector"
    skipped = (
        "policies skipped for Deployment shop/web: "
        "ClusterResponderPolicy/everywhere (missing the namespace's label team)"
    )
    assert report(usher)["notices"] == ([] if expected else [skipped])


@pytest.mark.parametrize(
    ("of_policy", "of_workload", "flags", "expected"),
    [
        ("", "", (), [UNUSED, DENIED]),
        ("shop", "", (), [UNUSED]),
        ("", "shop", (), [UNUSED]),
        ("shop", "", ("-n", "shop"), [UNUSED, DENIED]),
        ("shop", "other", (), []),
        ("kube-system", "kube-system", (), [UNUSED]),
    ],
)
def test_namespaces(usher, of_policy, of_workload, flags, expected):
    objects = [
        policy(TYPO, name="typo", namespace=of_policy),
        policy(WEB, FAILOVER, BACKUP, namespace=of_policy),
        workload(namespace=of_workload),
    ]
    assert rules(usher, objects, *flags) == expected


@pytest.mark.parametrize(
    "flag",
    [
        "--mutations=fill-target-uid",
        "--enforce=response-budget=warn",
        "--response-budget=2",
        "--enforce-in=shop/response-budget=warn",
        "--audit-only",
        "--stored",
        "--operation=DELETE",
    ],
)
def test_no_denial_if_the_cluster_would_not_deny(usher, flag):
    assert rules(usher, [TOO_MANY, workload()], flag, *STRICTEST) == []


@pytest.mark.parametrize(("mode", "expected", "code"), [("crd", [], 1), ("native", [DENIED], 0)])
def test_native_field_does_not_count_in_crd_mode(usher, mode, expected, code):
    pod = workload("Pod", evictionResponders=[BACKUP])
    assert rules(usher, [policy(WEB), pod], "--mode", mode, exit_code=code) == expected


def test_pod_that_the_mutation_skips_is_not_denied(usher):
    assert rules(usher, [TOO_MANY, workload("Pod", schedulingGroup={"podGroupName": "a"})]) == []


def test_error_is_not_repeated_as_a_note(usher):
    assert rules(usher, [policy(WEB), workload(own=[FAILOVER, BACKUP])], exit_code=1) == []
    invalid = policy(WEB, FAILOVER, BACKUP | {"priority": -1})
    assert rules(usher, [invalid, workload()], exit_code=1) == []


def test_policies_without_workloads_get_no_note(usher):
    assert rules(usher, [policy(TYPO), cluster_policy(TYPO), namespace()]) == []
    assert not_judged(usher) == []


def test_example_policies_get_no_note(usher):
    features = ("--wait-probes", "--wait-limit=7d")
    run = usher("validate", *STRICTEST, *features, ROOT / "examples/policies")
    assert (run.exit_code, UNUSED in run.stdout) == (0, False), run.stdout


def test_notes_can_be_suppressed(usher):
    unused, denied = policy(TYPO, name="typo"), workload()
    unused["metadata"]["annotations"] = {f"ignore.usher.dev/{UNUSED}": "for an operator"}
    denied["metadata"]["annotations"] = {f"ignore.usher.dev/{DENIED}": "quick"}
    write("all.yaml", {"apiVersion": "v1", "kind": "List", "items": [unused, TOO_MANY, denied]})
    found = [(each["item"], each["suppressed"]) for each in notes(usher, *STRICTEST)]
    assert found == [(0, "for an operator"), (2, "quick")]


def test_typo_in_a_cluster_policy_is_noted_beside_a_workload_of_any_file_and_namespace(usher):
    write("policy.yaml", cluster_policy(TYPO))
    write("web.yaml", workload(namespace="shop"))
    assert places(usher) == [("policy.yaml", 6, UNUSED)]


def test_plain_directories_are_one_cluster(usher):
    write("policies/a.yaml", TOO_MANY)
    write("apps/web.yaml", workload())
    assert places(usher) == [("apps/web.yaml", 7, DENIED)]


def test_directories_that_define_an_object_differently_are_separate_clusters(usher):
    for cluster, responders, app in (
        ("a", [FAILOVER, BACKUP], "web"),
        ("b", [FAILOVER], "web"),
        ("c", [FAILOVER], "renamed"),
    ):
        write(f"{cluster}/policies/a.yaml", policy(WEB, *responders))
        write(f"{cluster}/apps/web.yaml", workload(labels={"app": app}))
    assert places(usher) == [("a/apps/web.yaml", 7, DENIED), ("c/policies/a.yaml", 7, UNUSED)]


@pytest.mark.usefixtures("standalone_kustomize")
def test_each_overlay_is_judged_as_it_is_built(usher):
    kustomization("base", policy(WEB), workload(labels={}))
    kustomization("good", resources=["../base"], labels=relabeled("web"), namePrefix="x-")
    kustomization("bad", resources=["../base"], labels=relabeled("wbe"), namePrefix="x-")
    (note,) = notes(usher)
    assert (note["file"], note["line"]) == ("base/all.yaml", 7)
    assert note["message"].endswith("(in the build of bad/kustomization.yaml)")
    assert places(usher, path="bad") == [("bad/kustomization.yaml", 1, UNUSED)]
    assert places(usher, path="good") == []


@pytest.mark.usefixtures("standalone_kustomize")
@pytest.mark.parametrize(
    ("app", "fields", "is_unused"),
    [("web", {}, False), ("wbe", {}, True), ("wbe", {"labels": relabeled("web")}, False)],
)
def test_policy_may_select_in_another_build_but_denies_nothing_there(usher, app, fields, is_unused):
    kustomization("policies", TOO_MANY)
    kustomization("apps", workload(name=app, namespace="other"), namespace="shop", **fields)
    assert places(usher) == ([("policies/all.yaml", 7, UNUSED)] if is_unused else [])


@pytest.mark.usefixtures("no_kustomize")
@pytest.mark.parametrize("path", [".", "prod"])
def test_policy_is_named_as_not_judged_without_its_build(usher, path):
    kustomization("base", policy(WEB), workload(labels={}))
    kustomization("prod", resources=["../base"], labels=relabeled("web"))
    assert places(usher, path=path) == []
    assert not_judged(usher, path=path) == [
        "ResponderPolicy shop/protect: prod/kustomization.yaml was not built"
    ]


@pytest.mark.usefixtures("standalone_kustomize")
@pytest.mark.parametrize(
    "fields",
    [{"commonLabels": {"app": "loki"}}, {"images": [{"name": "c", "newName": "acme.io/app"}]}],
)
def test_unrelated_kustomization_does_not_hide_a_mistyped_selector(usher, fields):
    kustomization("shop", policy(TYPO), workload())
    kustomization("logs", workload(name="loki"), namespace="logs", **fields)
    assert places(usher) == [("shop/all.yaml", 7, UNUSED)]


@pytest.mark.usefixtures("standalone_kustomize")
def test_renamed_copy_in_another_overlay_does_not_hide_a_mistyped_selector(usher):
    kustomization("base", policy(WEB), workload())
    kustomization("good", resources=["../base"], namePrefix="good-")
    kustomization("bad", resources=["../base"], namePrefix="bad-", labels=relabeled("shop"))
    (note,) = notes(usher)
    assert note["message"].endswith("(in the build of bad/kustomization.yaml)")


@pytest.mark.usefixtures("standalone_kustomize")
def test_note_names_the_kustomizations_that_could_not_be_built(usher):
    write("all.yaml", policy(TYPO), workload())
    kustomization("broken", workload(name="wbe"), patches=[{"path": "missing.yaml"}])
    kustomization("remote", resources=[gitops_objects.URL])
    kustomization("settings", namespace())
    (note,) = notes(usher)
    assert note["message"].endswith(
        "what was not built: broken/kustomization.yaml, remote/kustomization.yaml"
    )


@pytest.mark.usefixtures("standalone_kustomize")
@pytest.mark.parametrize(
    ("selector", "built", "is_unused"),
    [
        (WEB, [], False),
        (labeled(app="relabeled"), ["b"], False),
        (requires("team", "Exists"), ["c"], False),
        (TYPO, [], True),
        (labeled(**{"cnpg.io/podRole": "instance"}), [], True),
    ],
)
def test_only_a_kustomization_that_may_match_and_relabels_is_built(
    usher, builds, selector, built, is_unused
):
    kustomization("a", workload(), namespace="other")
    kustomization("b", workload(name="b"), labels=relabeled("relabeled"))
    kustomization("c", workload(name="c"), commonLabels={"team": "a"})
    for name in ("d", "web", "web-too"):
        kustomization(name, workload(name=name, labels={"app": name[:3]}))
    write("policy.yaml", policy(selector))
    messages = [each["message"] for each in notes(usher)]
    assert builds == built
    assert [each.endswith("c/kustomization.yaml and 3 more") for each in messages] == [
        True
    ] * is_unused
    assert not_judged(usher) == []


@pytest.mark.usefixtures("standalone_kustomize")
def test_kustomization_that_may_label_a_namespace_is_built(usher):
    write("policy.yaml", cluster_policy(WEB, namespaces=labeled(team="sales")))
    kustomization("web", namespace(), workload(), commonLabels={"team": "sales"})
    assert (places(usher), not_judged(usher)) == ([], [])


@pytest.mark.parametrize(
    ("objects", "reason"),
    [
        ([policy(WEB), workload(namespace="other")], "no workload in the same namespace; not seen"),
        ([policy(WEB), workload(namespace="")], "Deployment web depends on the namespace"),
        ([policy(WEB), workload(labels={"app": "${APP}"})], "depends on the pod's label app"),
        ([policy(labeled(app="${APP}")), workload()], "the placeholder in its podSelector"),
    ],
)
def test_policy_without_a_verdict_is_named(usher, objects, reason):
    write("all.yaml", *objects)
    (notice,) = not_judged(usher)
    assert notice.startswith("ResponderPolicy shop/protect: ")
    assert reason in notice


@pytest.mark.parametrize(("selector", "expected"), [(WEB, []), (TYPO, [UNUSED])])
def test_selector_is_judged_beside_a_placeholder(usher, selector, expected):
    unrendered = policy(selector)
    unrendered["spec"]["wait"]["atMost"] = "${WAIT}"
    assert rules(usher, [unrendered, workload()]) == expected
    assert not_judged(usher) == []


def test_flux_directory_is_judged_with_its_variables(usher):
    flux = {
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": "apps"},
        "spec": {
            "path": "./apps",
            "sourceRef": {"kind": "GitRepository", "name": "flux-system"},
            "postBuild": {"substitute": {"APP": "web"}},
        },
    }
    write("clusters/apps.yaml", flux)
    write("apps/all.yaml", workload(labels={"app": "${APP}"}), TOO_MANY)
    write("elsewhere/pod.yaml", workload("Pod"))
    assert places(usher) == [("apps/all.yaml", 7, DENIED)]
