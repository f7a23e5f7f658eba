"""Every hang that ``usher check`` predicts reaches the preflight of ``usher drain``.

check/test_e2e_agreement.py tries that on a real cluster.
"""

from dataclasses import replace

import pytest
from msgspec import structs

from cli.connection.leadership import read_leader_status
from cli.forecast.catalog import FINDINGS
from cli.forecast.drain_remarks import DrainRemarks
from cli.forecast.objects.autoscalers import NodeAutoscalers
from cli.forecast.objects.hold_storage import REQUEST_COUNT, HoldStorage
from cli.forecast.objects.quotas import ResourceQuota
from cli.forecast.objects.services import Service
from cli.forecast.prediction.forecast import forecast_drain
from cli.forecast.preflight.check import DeniedReplacement, DrainEffect
from cli.forecast.preflight.results import check_pod
from cli.forecast.report.building import build_report
from cluster.installation.registration.probe import GateAnswer, Probe
from rules.model.api import Condition
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER
from tests.builders.forecast_objects import needs, pod_webhook, sized, unready, with_unready_pod
from tests.cli.check.scenes.hangs import DB, GUARD, NODES, WEB
from tools.generate.check_scene import WEBHOOKS, apart, cluster, node, pdb, pod, policy
from tools.generate.status_scene import FAILOVER, LEASE, NOW, before, lease

BLOCK, WARN = DrainEffect.BLOCK, DrainEffect.WARN
SSD = {"nodeSelector": {"disk": "ssd"}}


def stranded(*responders, **changes):
    pods = (pod(WEB, n, *responders, spec=SSD) for n in range(2))
    return cluster(node("node-1", {"disk": "ssd"}), NODES[1], *pods, pdb(WEB, 2, 1), **changes)


def with_context(state, **changes):
    return replace(state, context=replace(state.context, **changes))


def quota(entry, amount):
    status = {"hard": {entry: amount}, "used": {entry: amount}}
    metadata = {"name": "full", "namespace": "shop"}
    return decode_model(ResourceQuota, {"metadata": metadata, "status": status})


def with_lease(document):
    leadership = read_leader_status(LEASE, document, NOW)
    return cluster(*NODES, pod(DB, 0, FAILOVER), leadership=leadership)


def behind_unready_pod():
    pods = [unready(pod(DB, 0, node="node-2")), pod(DB, 1), pod(DB, 2)]
    pods += [pod(DB, 3, node="node-2"), pod(DB, 4, node="node-2")]
    budget = with_unready_pod(pdb(DB, 5, 3, maxUnavailable=2))
    return cluster(*NODES, *pods, budget, ordered_sets=frozenset([pods[0].workload_key]))


def without_room():
    pods = (pod(WEB, n, spec=needs("2")) for n in range(2))
    return cluster(sized("node-1"), sized("node-2", "1"), *pods, pdb(WEB, 2, 1))


def on_dead_node():
    status = structs.replace(NODES[0].status, conditions=(Condition("Ready", "Unknown"),))
    return cluster(structs.replace(NODES[0], status=status), NODES[1], pod(WEB))


def with_stuck_pod():
    stuck = pod(WEB, deletionTimestamp=before(hours=1), finalizers=["acme.io/backup"])
    return cluster(*NODES, stuck)


def with_own_webhook():
    metadata = {"namespace": "shop", "name": "guard"}
    service = decode_model(Service, {"metadata": metadata, "spec": {"selector": {"app": "guard"}}})
    return cluster(*NODES, pod(GUARD), service, webhooks=(*WEBHOOKS, pod_webhook()))


def with_eviction_webhook():
    rule = {"operations": ["CREATE"], "apiGroups": [""], "resources": ["pods/eviction"]}
    return cluster(*NODES, pod(WEB), webhooks=(*WEBHOOKS, pod_webhook(rules=[rule])))


def with_denied_replacements():
    pods = [pod(WEB, n) for n in range(2)]
    denial = DeniedReplacement("would stay down", "correct its template", is_certain=True)
    state = cluster(*NODES, *pods, pdb(WEB, 2, 1))
    denials = {each.key: denial for each in pods}
    return with_context(state, denied_replacements=denials)


def with_doubtful_surge():
    surged, other = pod(WEB, 0, SURGE_RESPONDER), pod(DB)
    return cluster(*NODES, surged, other, pdb(WEB, 1, 1), quotas=[quota("pods", "2")])


def with_second_pdb():
    first = pdb(WEB, 2, 1)
    second = structs.replace(first, metadata=structs.replace(first.metadata, name="other"))
    return cluster(*NODES, pod(WEB), pod(WEB, 1, node="node-2"), first, second)


def awaited_by_cluster_api():
    metadata = structs.replace(NODES[0].metadata, annotations={"cluster.x-k8s.io/machine": "m"})
    awaited = pod(WEB, labels={"cluster.x-k8s.io/drain": "wait-completed"})
    return cluster(structs.replace(NODES[0], metadata=metadata), NODES[1], awaited)


SCENES = {
    "unschedulable-replacement": (stranded, BLOCK),
    "replacement-not-created": (behind_unready_pod, BLOCK),
    "replacement-denied": (with_denied_replacements, BLOCK),
    "no-room": (without_room, WARN),
    "node-not-ready": (on_dead_node, BLOCK),
    "stuck-pod": (with_stuck_pod, BLOCK),
    "self-blocking-webhook": (with_own_webhook, WARN),
    "other-webhook": (with_eviction_webhook, WARN),
    "surge-obstacle": (with_doubtful_surge, WARN),
    "never-evicted": (awaited_by_cluster_api, WARN),
    "several-budgets": (with_second_pdb, BLOCK),
    # Only the other nodes tell that surge cannot help.
    "spent-budget": (
        lambda: cluster(NODES[0], pod(WEB, 0, SURGE_RESPONDER, spec=apart("web")), pdb(WEB, 1, 1)),
        BLOCK,
    ),
    "stranding-budget": (
        lambda: cluster(*NODES, pod(DB, 0, FAILOVER), pdb(DB, 1, 0, maxUnavailable=1)),
        WARN,
    ),
    "eviction-quota": (
        lambda: cluster(*NODES, pod(DB, 0, FAILOVER), quotas=[quota(REQUEST_COUNT, "0")]),
        WARN,
    ),
    "hold-not-stored": (
        lambda: cluster(
            *NODES,
            pod(DB),
            policy(DB, wait={"atMost": "1h"}),
            hold_storage=HoldStorage(is_served=False),
        ),
        BLOCK,
    ),
    "no-leader": (lambda: with_lease(lease("")), BLOCK),
    "paused": (lambda: with_lease(lease(**{"usher.dev/paused": "incident"})), BLOCK),
    # These two do not stop the controller, so usher drain may still finish.
    "gate-not-answering": (lambda: with_gate(Probe.FAILED_CLOSED), WARN),
    "gate-wrong-secret": (lambda: with_gate(Probe.ANSWERED, authentication="wrong"), WARN),
}


def with_gate(probe, **answer):
    return replace(cluster(*NODES, pod(DB, 0, FAILOVER)), gate=GateAnswer(probe, **answer))


def consult(state, *, drained=slice(None), waits_for_deletion=True):
    state = with_context(state, is_requested=True)
    pods = [each for each in state.pods if each.spec.node_name == "node-1"][drained]
    results = [check_pod(each, state.context) for each in pods]
    forecast = forecast_drain(state, ["node-1"], None)
    return DrainRemarks(forecast, results, waits_for_deletion=waits_for_deletion)


def effects(state, **options):
    results = consult(state, **options).results()
    return {(each.reason, each.effect) for result in results for each in result.remarks}


@pytest.mark.parametrize("name", [name for name, each in FINDINGS.items() if each.explains_hang])
def test_each_finding_that_explains_a_hang_reaches_the_preflight(name):
    assert name in SCENES, f"add a scene in which {name} hangs a drain"
    build, effect = SCENES[name]
    report = build_report(build(), ["node-1"])
    assert name in [each.name for each in report.problems + report.notes]
    assert report.verdict.hangs or report.verdict.may_hang
    found = effects(build())
    assert (name, effect) in found
    assert max((each for _, each in found), key=list(DrainEffect).index) is effect


@pytest.mark.parametrize(
    "name",
    [
        "spent-budget",
        "several-budgets",
        "stranding-budget",
        "replacement-not-created",
        "replacement-denied",
        "self-blocking-webhook",
        "unschedulable-replacement",
        "no-room",
        "stuck-pod",
        "node-not-ready",
        "hold-not-stored",
        "eviction-quota",
        "paused",
        "no-leader",
        "gate-wrong-secret",
    ],
)
def test_problem_that_blocks_a_drain_explains_a_hang(name):
    assert FINDINGS[name].explains_hang


@pytest.mark.parametrize("name", ["no-remaining-node", "over-limit"])
def test_problem_that_lets_the_drain_finish_explains_no_hang(name):
    assert not FINDINGS[name].explains_hang


def test_hang_that_no_finding_explains_still_blocks(monkeypatch):
    monkeypatch.delitem(FINDINGS, "unschedulable-replacement")
    assert effects(stranded()) == {("predicted-hang", BLOCK)}


def test_remark_quotes_the_message_and_the_remedy_of_usher_check():
    (problem,) = build_report(stranded(), ["node-1"]).problems
    for result in consult(stranded()).results():
        (remark,) = result.remarks
        assert remark.text == f"would hang the drain: {WEB} {problem.message}; {problem.remedy}"


def test_replacements_that_stay_pending_without_a_pdb_hang_nothing():
    assert effects(with_context(stranded(), budgets=())) == set()


def test_drain_of_only_some_pods_of_a_pdb_gets_a_warning():
    assert effects(stranded(), drained=slice(1)) == {("unschedulable-replacement", WARN)}


@pytest.mark.parametrize("name", ["node-not-ready", "stuck-pod"])
def test_drain_that_does_not_wait_for_deletion_gets_a_warning(name):
    assert effects(SCENES[name][0](), waits_for_deletion=False) == {(name, WARN)}


def test_hang_is_only_possible_if_an_autoscaler_may_add_a_node():
    state = stranded(node_autoscalers=NodeAutoscalers(doubts=["a permission is missing"]))
    assert effects(state) == {("unschedulable-replacement", WARN)}
    (doubt,) = consult(state).doubts()
    assert doubt.endswith("because a permission is missing")


def test_surge_gets_a_pod_past_its_pdb_without_the_gate():
    dns = "kube-system/Deployment/dns"
    state = cluster(*NODES, pod(dns, 0, SURGE_RESPONDER), pdb(dns, 1, 1))
    assert build_report(state, ["node-1"]).verdict.hangs == (dns,)
    assert effects(state) == {("spent-budget", WARN)}


@pytest.mark.parametrize("has_pdb", [True, False])
def test_unchecked_replacement_is_named_if_the_drain_would_wait_for_it(has_pdb):
    pods = (pod(WEB, n, spec={"schedulerName": "volcano"}) for n in range(2))
    doubts = consult(cluster(*NODES, *pods, *[pdb(WEB, 2, 1)] if has_pdb else [])).doubts()
    assert ["volcano" in each for each in doubts] == ([True] if has_pdb else [])
