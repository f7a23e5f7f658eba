"""``usher check`` and the preflight name the pods whose replacements Usher would deny."""

import asyncio
import json
from dataclasses import replace

import pytest

from cli.command_line.policy_options import PolicyOptions
from cli.forecast.preflight.check import AcceptedRisks
from cli.forecast.preflight.results import check_pod
from cli.forecast.reading.replacements import with_denied_replacements
from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from cluster.installation.registration.probe import format_gate_answer
from rules.admission.prediction import pod_settings_digest
from rules.model.api import RESPONDERS_ANNOTATION
from rules.rule import Enforcement
from tests.cli.check.printing import printed
from tests.fakes.lists import FakeLists, Listed
from tools.generate.check_scene import cluster, node, pdb, pod, policy

WEB, DB, JOB = "shop/Deployment/web", "shop/StatefulSet/db", "shop/Job/export"
TWO = ("a.acme.io/x", "b.acme.io/x")
DENY = {"enforce": ["response-budget=deny"], "response-budget": 1}
POD_WEBHOOK = {
    "name": "pods.validate.usher.dev",
    "matchConditions": [{"name": "declares-responders"}],
}
NODES = (node("node-1"), node("node-2"))


class FakeCluster(FakeLists):
    """Serves lists by resource name, and the gate's answer.

    ``settings`` are published, as flags or as text. The gate is off unless it has ``running`` ones.
    """

    def __init__(self, settings, webhooks, running=None, **lists):
        self.running, self.probed = running, []
        if isinstance(settings, dict):
            settings = json.dumps({"pod-policies": True, "gate": "hold"} | settings)
        annotations = {} if settings is None else {"usher.dev/admission-settings": settings}
        gates = [] if running is None else [{"name": "gate.usher.dev"}]
        configuration = {"metadata": {"annotations": annotations}, "webhooks": [*gates, *webhooks]}
        self.lists = lists | {"validatingwebhookconfigurations": [configuration]}
        self.calls = 0

    async def answer_list(self, query):
        self.calls += 1
        return Listed(self.lists.get(query.resource.name, ()))

    async def eviction_warnings(self, namespace):
        self.calls += 1
        self.probed.append(namespace)
        flags = {key.replace("-", "_"): value for key, value in self.running.items()}
        return [
            format_gate_answer(
                "hold", "valid", pod_settings_digest(PolicyOptions(**flags).policy())
            )
        ]


def owned(workload, number=0, *responders, **more):
    """A pod whose controller's UID is the workload."""
    _, kind, name = workload.split("/")
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": workload}
    if kind == "Deployment":
        owner |= {"kind": "ReplicaSet", "name": f"{name}-5f7c"}
    if kind == "Job":
        owner |= {"apiVersion": "batch/v1"}
    return pod(
        workload, number, *responders, ownerReferences=[owner | {"controller": True}], **more
    )


def owner(workload, *responders, priority=5000, status=None, **spec):
    listed = [{"name": name, "priority": priority} for name in responders]
    metadata = {
        "labels": {"app": workload.rpartition("/")[2]},
        "annotations": {RESPONDERS_ANNOTATION: json.dumps(listed)},
    }
    return {
        "metadata": {
            "namespace": workload.partition("/")[0],
            "uid": workload,
            "ownerReferences": [{"kind": "Deployment", "uid": "d"}],
        },
        "spec": {"replicas": 1, "template": {"metadata": metadata}, **spec},
        "status": status or {},
    }


def read(*objects, settings=DENY, webhooks=(POD_WEBHOOK,), **lists):
    state = cluster(*NODES, *objects, heard=TWO)
    fake = FakeCluster(settings, webhooks, **lists)
    context = asyncio.run(with_denied_replacements(fake, state.context, state.pods, []))
    assert fake.calls <= 2 + len({each.controller.kind for each in state.pods})
    return replace(state, context=context)


def summary(state):
    """Return the workloads that stay down, and those that may go down, if the gate holds none."""
    report = build_report(replace(state, context=replace(state.context, gate_denials={})))
    named = {s for p in report.problems if p.name == "replacement-denied" for s in p.subjects}
    assert named == {*report.verdict.stays_down, *report.verdict.may_go_down}
    return report.verdict.stays_down, report.verdict.may_go_down


def problem(state, name="replacement-denied"):
    (found,) = (each for each in build_report(state).problems if each.name == name)
    return found


def test_workload_with_denied_replacements_is_reported_as_staying_down():
    keep = policy(WEB, wait={"atMost": "10m", "keepAvailable": True})
    report = build_report(read(owned(WEB), keep, replicasets=[owner(WEB, *TWO)]))
    document = report_json(report)
    assert document["verdict"]["staysDown"] == document["verdict"]["goesDown"] == [WEB]
    assert document["verdict"]["runsTwice"] == []
    assert [each["remedy"] for each in document["outages"]] == ["admission"]
    text = printed(report)
    assert f"Pods go down and stay down: {WEB}" in text
    assert "during their node's drain" not in text


@pytest.mark.parametrize("mode", Enforcement)
def test_only_a_guard_that_denies_is_a_problem(mode):
    settings = DENY | {"enforce": [f"response-budget={mode}"]}
    state = read(owned(WEB, 0, *TWO), settings=settings, replicasets=[owner(WEB, *TWO)])
    assert summary(state) == ((WEB,) if mode is Enforcement.DENY else (), ())


@pytest.mark.parametrize(
    ("webhooks", "expected"),
    [
        ([], ((), ())),
        ([POD_WEBHOOK | {"namespaceSelector": {"matchLabels": {"a": "b"}}}], ((), ())),
        ([POD_WEBHOOK | {"objectSelector": {"matchLabels": {"app": "db"}}}], ((), ())),
        ([POD_WEBHOOK | {"objectSelector": {"matchLabels": {"app": "web"}}}], ((WEB,), ())),
        ([POD_WEBHOOK | {"matchConditions": [{"name": "custom"}]}], ((), (WEB,))),
    ],
)
def test_denial_is_predicted_only_for_pods_that_the_pod_webhook_selects(webhooks, expected):
    state = read(owned(WEB, 0, *TWO), webhooks=webhooks, replicasets=[owner(WEB, *TWO)])
    assert summary(state) == expected


def test_denial_is_predicted_from_the_current_template_not_the_running_pod():
    assert summary(read(owned(DB, 0, *TWO), statefulsets=[owner(DB, TWO[0])])) == ((), ())
    assert summary(read(owned(DB), statefulsets=[owner(DB, *TWO)])) == ((DB,), ())


@pytest.mark.parametrize(
    ("strategy", "start", "is_kept"),
    [
        ({"type": "RollingUpdate", "rollingUpdate": {"partition": 2}}, 0, True),
        ({"type": "RollingUpdate", "rollingUpdate": {"partition": 1}}, 0, False),
        ({"type": "RollingUpdate", "rollingUpdate": {"partition": 1}}, 1, True),
        ({"type": "RollingUpdate"}, 0, True),
        ({"type": "OnDelete"}, 0, False),
    ],
)
def test_stateful_set_keeps_its_old_template_below_the_partition(strategy, start, is_kept):
    status = {"currentRevision": "a", "updateRevision": "b", "currentReplicas": 2}
    fixed = owner(DB, status=status, updateStrategy=strategy, ordinals={"start": start})
    assert summary(read(owned(DB, 1, *TWO), statefulsets=[fixed])) == ((), (DB,) if is_kept else ())


def test_denial_of_a_replacement_is_uncertain_during_a_rollout_or_for_an_unknown_controller():
    revisions = [owner(WEB, *TWO), owner("shop/Deployment/new")]
    assert summary(read(owned(WEB, 0, *TWO), replicasets=revisions)) == ((), (WEB,))
    assert summary(read(owned("shop/Cluster/pg", 0, *TWO))) == ((), ("shop/Cluster/pg",))
    assert summary(read(owned("shop/DaemonSet/logs", 0, *TWO))) == ((), ())


def test_remedy_for_a_denied_replacement_fixes_the_cause_before_any_pod_is_removed():
    mesh = policy(DB, responders=[{"name": TWO[1], "priority": 2000}])
    state = read(owned(DB, 0, TWO[0]), mesh, statefulsets=[owner(DB, TWO[0])])
    assert problem(state).message.endswith(f"Policies add {TWO[1]} (ResponderPolicy db)")
    assert problem(state).remedy.startswith("change those policies")
    assert problem(state, "missing-responders").remedy.startswith("fix replacement-denied first")
    job = read(owned(JOB), jobs=[owner(JOB, TWO[0], priority=1)])
    assert problem(job).remedy == "let the Job finish, because its pod template cannot be changed"


def test_invalid_policy_adds_no_responder():
    invalid = policy(DB, responders=[{"name": TWO[1], "priority": 1}])
    assert summary(read(owned(DB), invalid, statefulsets=[owner(DB, TWO[0])])) == ((), ())


@pytest.mark.parametrize(("desired", "outcome"), [(2, "blocked"), (0, "evicted")])
def test_pdb_blocks_the_drain_if_replacements_are_denied(desired, outcome):
    pods = (owned(DB, 0), owned(DB, 1, node="node-2"), owned(DB, 2, node="node-2"))
    state = read(*pods, pdb(DB, healthy=3, desired=desired), statefulsets=[owner(DB, *TWO)])
    assert [each.outcome for each in build_report(state).workloads] == [outcome]
    assert summary(state) == ((DB,), ())


@pytest.mark.parametrize(
    "settings",
    [None, "", "[", "- a", DENY | {"enforce": ["newer-guard=deny"]}],
    ids=["missing", "empty", "no YAML", "no map", "unknown guard"],
)
def test_unknown_webhook_settings_leave_guards_unchecked_but_not_rules(settings):
    state = read(
        *(owned(WEB), owned(DB), owned(JOB), policy(JOB, wait={"atMost": "1h"})),
        settings=settings,
        replicasets=[owner(WEB, *TWO)],
        statefulsets=[owner(DB, TWO[0], priority=1)],
        jobs=[owner(JOB)],
    )
    assert summary(state) == ((), (DB,))
    assert [n.subjects for n in build_report(state).notes if n.name == "not-checked"] == [(WEB,)]


@pytest.mark.parametrize("replica_sets", [[owner(WEB, *TWO)], []], ids=["certain", "uncertain"])
def test_drain_needs_its_own_flag_for_a_denied_replacement_and_check_fails(replica_sets):
    state = read(owned(WEB, 0, *TWO), replicasets=replica_sets)
    for keeps, effect in ((True, "block"), (False, "warn")):
        context = replace(state.context, permits=AcceptedRisks(force=True), keeps_denied_pods=keeps)
        (remark,) = check_pod(state.pods[0], context).remarks
        assert (remark.reason, remark.effect) == ("replacement-denied", effect)
        assert remark.keeps_pod is keeps
    assert problem(state).subjects == (WEB,)


@pytest.mark.parametrize(
    ("running", "template", "hangs", "stays_down"),
    [(TWO, TWO, (DB,), ()), (TWO, TWO[:1], (DB,), ()), (TWO[:1], TWO, (), (DB,))],
    ids=["same", "corrected", "broken-since"],
)
def test_gate_holds_the_pods_whose_own_lists_are_denied(running, template, hangs, stays_down):
    state = read(owned(DB, 0, *running), statefulsets=[owner(DB, *template)])
    verdict = build_report(state).verdict
    assert (verdict.hangs, verdict.stays_down) == (hangs, stays_down)
    assert problem(state).subjects == (DB,)


def test_drain_accepts_a_pod_whose_template_has_been_corrected():
    state = read(owned(DB, 0, *TWO), statefulsets=[owner(DB, TWO[0])])
    assert not check_pod(state.pods[0], replace(state.context, is_requested=True)).remarks


def read_tenants(settings, running=None):
    """The workloads in a and b exceed the response budget. The one in c does not."""
    responders = {"a/Deployment/web": TWO, "b/Deployment/web": TWO, "c/Deployment/web": TWO[:1]}
    state = cluster(*NODES, *map(owned, responders), heard=TWO)
    owners = [owner(workload, *names) for workload, names in responders.items()]
    for each in owners:
        del each["metadata"]["ownerReferences"]
    fake = FakeCluster(settings, [POD_WEBHOOK], running, replicasets=owners)
    return asyncio.run(with_denied_replacements(fake, state.context, state.pods, [])), fake.probed


@pytest.mark.parametrize(
    ("everywhere", "in_b", "denied"),
    [(Enforcement.WARN, Enforcement.DENY, "b"), (Enforcement.DENY, Enforcement.WARN, "a")],
)
def test_replacement_is_judged_by_the_modes_of_its_namespace(everywhere, in_b, denied):
    modes = {
        "enforce": [f"response-budget={everywhere}"],
        "enforce-in": [f"b/response-budget={in_b}"],
    }
    context, probed = read_tenants(DENY | modes, running=DENY | modes)
    ((key, denial),) = context.denied_replacements.items()
    assert key.namespace == denied
    assert denial.remedy.endswith(f"enforceIn.{denied}.response-budget=warn")
    assert (context.unchecked_replacements, probed) == (frozenset(), ["a"])


def test_replacement_is_judged_by_a_table_of_a_hundred_keys_without_the_gate():
    table = [f"team-{number}.acme.io/*=1000-2000" for number in range(99)] + [
        "a.acme.io/*=1000-5000"
    ]
    settings = {"enforce": ["allowed-responders=deny"], "allowed-responders": table}
    context, probed = read_tenants(settings)
    assert [key.namespace for key in context.denied_replacements] == ["a", "b"]
    assert (context.unchecked_replacements, probed) == (frozenset(), [])


def test_other_settings_in_the_gate_leave_the_admitted_replacements_unchecked():
    context, _ = read_tenants(DENY, running=DENY | {"response-budget": 0})
    assert [key.namespace for key in context.denied_replacements] == ["a", "b"]
    assert [key.namespace for key in context.unchecked_replacements] == ["c"]


@pytest.mark.parametrize("change", [{"audit-only": True}, {"pod-policies": False}], ids=str)
def test_published_settings_can_admit_what_a_policy_would_get_denied(change):
    mesh = policy(DB, responders=[{"name": TWO[1], "priority": 2000}])
    objects, lists = (owned(DB, 0, TWO[0]), mesh), {"statefulsets": [owner(DB, TWO[0])]}
    assert summary(read(*objects, **lists)) == ((DB,), ())
    assert summary(read(*objects, settings=DENY | change, **lists)) == ((), ())
