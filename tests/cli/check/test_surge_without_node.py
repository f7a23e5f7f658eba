"""``usher check`` predicts that surge waits for an only pod's replacement to get a node."""

import pytest

from cli.forecast.prediction.outcome import Outcome
from cli.forecast.report.building import build_report
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER
from tests.builders.forecast_objects import deployment, unschedulable
from tests.cli.check.scenes.outages import KEEP, WEB
from tools.generate.check_scene import ZONE, apart, before, cluster, node, pod, policy

API = "shop/Deployment/api"
NODES = node("node-1", {ZONE: "a"}), node("node-2", {ZONE: "a"})
WAITS = "Surge waits for a node until its time limit"


def report(*objects, **facts):
    policies = (policy(each, wait=KEEP) for each in (WEB, API))
    return build_report(cluster(*NODES, *objects, *policies, **facts), ["node-1"])


def outcomes(found):
    return {f"{each.namespace}/{each.name}": each.outcome for each in found.workloads}


def test_note_names_the_wait_if_the_pods_own_constraint_rules_out_a_second_pod():
    found = report(pod(WEB, spec=apart("web", ZONE)))
    assert [each.workload for each in found.verdict.outages] == ["Deployment/web"]
    (note,) = found.notes
    assert note.message.endswith(f"due to required anti-affinity on {ZONE}. {WAITS}")


@pytest.mark.parametrize(
    ("facts", "outcome"),
    [({}, Outcome.HELD), (deployment(paused=True), Outcome.EVICTED)],
    ids=["waits", "gives up at once"],
)
def test_pod_is_held_while_surge_waits_and_so_is_one_that_goes_last(facts, outcome):
    opted_out = {"app": "api", "pod-template-hash": "5f7c", SURGE_LABEL: "false"}
    found = report(pod(WEB, spec=apart("web", ZONE)), pod(API, labels=opted_out), **facts)
    assert outcomes(found) == {WEB: outcome, API: outcome}
    assert len(found.verdict.outages) == 2


def test_pod_whose_replacement_must_avoid_another_workload_is_held_and_goes_down():
    found = report(pod(WEB, spec=apart("api")), pod(API, node="node-2"))
    assert (outcomes(found), found.verdict.goes_down) == ({WEB: Outcome.HELD}, (WEB,))


@pytest.mark.parametrize("minutes", [0, 2])
def test_only_pod_may_go_down_while_the_pod_of_its_rollout_has_no_node(minutes):
    new = pod(WEB, 1, creationTimestamp=before(minutes=minutes))
    found = report(
        pod(WEB, 0, SURGE_RESPONDER),
        unschedulable(new, "2 node(s) didn't match pod anti-affinity rules"),
        **deployment({"replicas": 2, "updatedReplicas": 1}),
    )
    assert (outcomes(found), found.verdict.may_go_down) == ({WEB: Outcome.HELD}, (WEB,))
    (note,) = (each for each in found.notes if each.name == "surge-obstacle")
    assert note.message.endswith(f"its pod web-1 has no node yet. {WAITS}")
