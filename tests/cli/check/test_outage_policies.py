"""What ``usher check`` concludes from the chart's admission policies on evictions."""

from copy import deepcopy
from dataclasses import replace
from functools import cache

import pytest
import yaml

from cli.connection.leadership import read_leader_status
from cli.forecast.reading.registration import with_policy_faults
from cli.forecast.report.building import build_report
from cli.forecast.report.ignoring import ignore
from cli.forecast.report.text import render as render_report
from cluster.installation.registration.faults import Registration, Service, find_faults
from cluster.installation.registration.outage_policies import (
    AdmissionPolicy,
    OutagePolicy,
    Parameter,
    PolicyBinding,
)
from cluster.installation.registration.policy_faults import Gate, needs_namespaces
from cluster.installation.registration.probe import GateAnswer, Probe, read_denial
from cluster.installation.registration.webhooks import (
    KINDS,
    ConfigurationKey,
    WebhookConfiguration,
)
from drain.objects.key import Key
from rules.model.api import ObjectMeta
from rules.model.decode import decode_model
from rules.model.hold_record import EvictionHold, HoldStatus, Phase
from rules.model.policies import ClusterResponderPolicy
from rules.policy.coverage import FAIL_CLOSED_LABEL, coverage_spec
from tests.cli.check.scenes.platforms import node
from tools.generate.check_scene import cluster, pod, policy
from tools.generate.rendering import NAMESPACE, render
from tools.generate.status_scene import FAILOVER, LEASE, NOW, lease

JOB, DB = "shop/Job/export", "bank/StatefulSet/db"
NAME = "kubernetes.io/metadata.name"
POLICY, BINDING = "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"
HEALTHY, DOWN = GateAnswer(Probe.ANSWERED), GateAnswer(Probe.FAILED_OPEN)
LAST_TRY_ONLY = GateAnswer(Probe.ANSWERED, authentication="wrong")
OPTED_OUT = {"shop": {FAIL_CLOSED_LABEL: "false"}}
UNCOVERED = "registration: {gate: {coverNamespaces: false}}"
NOT_SHOP = {"key": NAME, "operator": "NotIn", "values": ["shop"]}
CRD_ERROR = (
    "failed to configure policy: failed to find resource referenced by paramKind: "
    "'usher.dev/v1alpha1, Kind=EvictionHold'"
)


@cache
def _objects(values):
    return render(yaml.safe_load(values)).objects


class Installation:
    """The chart's objects, which a test can edit."""

    def __init__(self, values="{}"):
        self.objects = {(o["kind"], o["metadata"]["name"]): o for o in deepcopy(_objects(values))}

    def webhook(self, name):
        return self.objects["MutatingWebhookConfiguration", name]["webhooks"][0]

    def narrow(self, change):
        for name in ("usher-gate", "usher-gate-retry"):
            change(self.webhook(name))
        return self

    def configurations(self):
        return {
            ConfigurationKey(resource, name): webhooks
            for resource, wanted in KINDS.items()
            for (kind, name), each in self.objects.items()
            if kind == wanted
            if (webhooks := decode_model(WebhookConfiguration, each).active_webhooks)
        }

    def _decoded(self, model, kind, name):
        document = self.objects.get((kind, name))
        return document and decode_model(model, document)

    def state(self, *objects, gate=HEALTHY, labels=None, is_rolling_out=False, **changes):
        """The namespace shop has a policy, and bank has none."""
        policies = [
            OutagePolicy(
                name := f"usher{each}",
                each,
                self._decoded(AdmissionPolicy, POLICY, name),
                self._decoded(PolicyBinding, BINDING, name),
            )
            for each in Parameter
        ]
        state = cluster(
            *(pod(JOB), policy(JOB, wait={"atMost": "1m"}), *objects),
            webhooks=[each for found in self.configurations().values() for each in found],
            gate=gate,
            outage_policies=policies,
            **changes,
        )
        labels = {"default": {}, "shop": {}, "bank": {}} | (labels or {})
        named = {name: own | {NAME: name} for name, own in labels.items()}
        state = replace(state, context=replace(state.context, namespace_labels=named))
        return with_policy_faults(state, is_rolling_out=is_rolling_out)


def names(state):
    return list(dict.fromkeys(each.name for each in build_report(state).problems))


def failing(state):
    return build_report(state).verdict.fails


def excluding(*requirements):
    return lambda hook: hook["namespaceSelector"]["matchExpressions"].extend(requirements)


@pytest.mark.parametrize(
    "values",
    [
        "{}",
        UNCOVERED,
        "registration: {gate: {namespaceSelector: {matchLabels: {tier: gold}}}}",
        "registration: {gate: {matchConditions: [{name: a, expression: \"request.uid  != 'a'\"}]}}",
        "{registration: {gate: {failClosed: true}}, webhook: {breakGlass: [on call]}}",
    ],
)
def test_charts_policies_fit_its_gate(values):
    state = Installation(values).state(labels={"shop": {"tier": "gold"}})
    assert names(state) == []
    assert not needs_namespaces(state.outage_policies, Gate(state.webhooks))


@pytest.mark.parametrize(
    ("kind", "change", "text"),
    [
        (POLICY, None, "does not exist"),
        (BINDING, None, "has no ValidatingAdmissionPolicyBinding"),
        (BINDING, {"policyName": "other"}, "has no ValidatingAdmissionPolicyBinding"),
        (BINDING, {"validationActions": ["Audit"]}, "without the action Deny"),
        (
            BINDING,
            {"matchResources": {"objectSelector": {"matchLabels": {"a": "b"}}}},
            "matches no",
        ),
        (POLICY, {"failurePolicy": "Ignore"}, "lacks failurePolicy Fail"),
    ],
)
def test_policy_that_does_not_deny_is_a_problem(kind, change, text):
    installation, key = Installation(), (kind, "usher-gate-policies")
    if change:
        installation.objects[key]["spec"] |= change
    else:
        del installation.objects[key]
    (problem,) = build_report(installation.state()).problems
    assert problem[:2] == ("outage-policy-missing", (f"{POLICY}/usher-gate-policies",))
    assert text in problem.message
    assert "admission policy" in problem.message


def test_policies_of_the_last_release_may_fail_open():
    installation = Installation()
    for each in Parameter:
        document = installation.objects[POLICY, f"usher{each}"]
        document["metadata"]["annotations"], document["spec"]["failurePolicy"] = {}, "Ignore"
    assert names(installation.state()) == []


@pytest.mark.parametrize(
    ("mode", "gate", "problem"),
    [
        ("off", GateAnswer(), "gate-not-registered"),
        ("warn", GateAnswer(Probe.ANSWERED, "warn"), "gate-not-holding"),
    ],
)
def test_denying_policy_is_left_over_unless_the_gate_holds_or_is_rolling_out(mode, gate, problem):
    closed = "registration: {gate: {failClosed: true, failurePolicy: Fail}}"
    installation = Installation(f"{{gate: '{mode}', {closed}}}")
    assert names(installation.state(gate=gate)) == [problem]
    for key in ((POLICY, "usher-gate-policies"), (BINDING, "usher-gate-policies")):
        installation.objects[key] = Installation().objects[key]
    assert names(installation.state(gate=gate)) == [problem, "outage-policy-left-over"]
    assert names(installation.state(gate=gate, is_rolling_out=True)) == [problem]
    assert failing(installation.state(gate=gate)) == ((JOB,) if mode == "off" else ())


@pytest.mark.parametrize(
    ("change", "gate", "text"),
    [
        (excluding(NOT_SHOP), HEALTHY, "do not get, in the namespace shop."),
        (lambda hook: hook.update(rules=[]), LAST_TRY_ONLY, "namespaces bank, default, shop."),
        (lambda hook: hook["rules"][0].update(operations=["UPDATE"]), LAST_TRY_ONLY, "do not get"),
        (lambda hook: hook["rules"][0].update(apiVersions=["v2"]), LAST_TRY_ONLY, "do not get"),
        (lambda hook: hook.update(objectSelector={"matchLabels": {"a": "b"}}), DOWN, "do not get"),
        (
            lambda hook: hook.update(matchConditions=[{"name": "own", "expression": "false"}]),
            LAST_TRY_ONLY,
            "may skip by the match condition own",
        ),
    ],
    ids=["namespace", "no rules", "operation", "version", "object", "condition"],
)
def test_narrowed_gate_is_blamed_on_the_policies_and_not_on_the_secret(change, gate, text):
    state = Installation().narrow(change).state(gate=gate)
    (problem,) = build_report(state).problems
    assert (problem.name, len(problem.subjects)) == ("outage-policy-too-wide", 3)
    assert text in problem.message
    assert "admission policy" in problem.message
    assert failing(state) == (() if "may skip" in text else (JOB,))
    assert needs_namespaces(state.outage_policies, Gate(state.webhooks))


def test_narrowed_gate_matters_only_where_no_webhook_admits_a_call():
    installation = Installation()
    excluding(NOT_SHOP)(installation.webhook("usher-gate"))
    assert names(installation.state()) == []
    installation.narrow(excluding(NOT_SHOP))
    assert names(installation.state(namespace="bank")) == []
    assert installation.state(namespace="shop").probed_namespace == "default"
    assert names(installation.state(gate=LAST_TRY_ONLY))[0] == "gate-wrong-secret"


def test_namespaces_that_a_platform_excludes_are_no_problem_unless_evictions_fail_there():
    gke, aks = ["gke-gmp-system", "gke-managed-cim"], "kubernetes.azure.com/managedby"
    installation = Installation().narrow(
        excluding(NOT_SHOP | {"values": gke}, {"key": aks, "operator": "NotIn", "values": ["aks"]})
    )
    managed = f"{gke[1]}/Job/collector"
    objects = pod(managed), policy(managed, wait={"atMost": "1m"})
    labels = {name: {} for name in gke} | {"bank": {aks: "aks"}}
    assert names(installation.state(*objects, labels=labels)) == []
    assert failing(installation.state(*objects, labels=labels, gate=DOWN)) == (JOB,)
    assert names(installation.state(labels={"shop": {aks: "aks"}})) == ["outage-policy-too-wide"]


def test_outage_fails_evictions_of_held_pods_and_in_covered_namespaces():
    def fails(values="{}", *, labels=None, **context):
        state = Installation(values).state(pod(DB, 0, FAILOVER, uid="a"), gate=DOWN, labels=labels)
        return failing(replace(state, context=replace(state.context, **context)))

    holds = {"a": EvictionHold(status=HoldStatus(phase=Phase.RESPONDING))}
    metadata = ObjectMeta(name="usher-controller-coverage")
    listed = (ClusterResponderPolicy(metadata=metadata, spec=coverage_spec(["bank"])),)
    assert (fails(), fails(labels=OPTED_OUT), fails(UNCOVERED)) == ((JOB,), (), ())
    assert fails(UNCOVERED, holds=holds) == (DB,)
    assert fails(holds=holds, labels={"bank": OPTED_OUT["shop"]}) == (JOB,)
    assert fails(coverage_policies=listed) == (DB, JOB)
    assert fails("controller: {enabled: false}", coverage_policies=listed) == (JOB,)


@pytest.mark.parametrize(
    ("service", "namespaces", "remedy"),
    [
        (Service(frozenset({443})), [NAMESPACE], "check that Usher's Deployment has replicas"),
        (Service(), [NAMESPACE], "apply Usher's manifests again"),
        (Service(), ["default"], "install Usher again"),
    ],
    ids=["no pod", "no Service", "no namespace"],
)
def test_outage_is_one_problem_that_fails_the_drain(service, namespaces, remedy):
    installation, services = Installation(), {Key(NAMESPACE, "usher"): service}
    found = Registration(installation.configurations(), services=services, namespaces=namespaces)
    report = build_report(
        installation.state(
            gate=DOWN,
            registration_faults=dict(find_faults(found)),
            leadership=read_leader_status(LEASE, lease(silent=600), NOW),
        )
    )
    (problem,) = report.problems
    assert problem.remedy.startswith(remedy)
    assert "docs/outages.md" in problem.remedy
    text = render_report(report).plain
    assert f"Will fail the drain: {JOB}" in text
    assert (" hang" in text, text.endswith("1 problem to fix.")) == (False, True)


def test_unknown_crd_is_quoted_and_fails_evictions_in_every_namespace_without_the_label():
    gate = read_denial(f"ValidatingAdmissionPolicy 'usher-gate' denied request: {CRD_ERROR}")
    state = Installation().state(pod(DB), gate=gate, labels=OPTED_OUT)
    (problem,) = build_report(state).problems
    assert f'"{CRD_ERROR}"' in problem.message
    assert f"{FAIL_CLOSED_LABEL}=false" in problem.message
    assert failing(state) == (DB,)
    assert read_denial(CRD_ERROR.replace("usher.dev", "acme.io")).probe is Probe.DENIED


def test_forgotten_label_is_a_problem_once_usher_answers():
    labels = OPTED_OUT | {"bank": OPTED_OUT["shop"]}
    report = build_report(Installation().state(labels=labels))
    (problem,) = report.problems
    assert f"'kubectl label namespace shop {FAIL_CLOSED_LABEL}-'" in problem.remedy
    pattern = problem.remedy.partition("--ignore ")[2].split()[0]
    assert ignore(report, [pattern]).problems == ()
    assert names(Installation().state(labels=labels, gate=DOWN)) == ["gate-not-answering"]
    assert names(Installation().state(labels=labels, namespace="bank")) == []
    assert names(Installation(UNCOVERED).state(labels=labels)) == []


@pytest.mark.parametrize("fails_closed", [True, False])
def test_undo_of_the_label_keeps_a_namespace_failing_closed(fails_closed):
    values = f"registration: {{gate: {{failClosed: {fails_closed}}}}}"
    (problem,) = build_report(Installation(values).state(labels=OPTED_OUT)).problems
    assert ("set the label to true if it was" in problem.remedy) == fails_closed


def test_talos_node_with_a_pod_of_a_covered_namespace_gets_a_note():
    def notes(values, os_image):
        state = Installation(values).state(node(os_image=os_image), node("spare"))
        return [each for each in build_report(state).notes if each.name == "denial-stops-node"]

    (note,) = notes("{}", "Talos (v1.13.4)")
    assert (note.subjects, "PDBs no longer protect" in note.message) == (("Node/node-1",), True)
    assert "registration.gate.coverNamespaces=false" in note.remedy
    assert notes(UNCOVERED, "Talos (v1.13.4)") == notes("{}", "Debian") == []
