"""``usher check`` names the workloads that will have no ready pod, and what would save each."""

from datetime import timedelta

import pytest

from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from cluster.installation.registration.probe import GateAnswer, Probe
from cluster.installation.upstream import UpstreamState
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER
from tests.builders.forecast_objects import deployment
from tests.cli.check.printing import printed
from tests.cli.check.scenes.outages import (
    DB,
    DNS,
    KEEP,
    NODES,
    WEB,
    pair,
    remedies,
    unready,
    with_settings,
)
from tools.generate.check_scene import WEBHOOKS, cluster, pdb, pod, policy


@pytest.mark.parametrize(
    ("objects", "without_policy", "with_policy"),
    [
        ([pod(WEB)], ["policy"], []),
        (pair(WEB), ["policy"], []),
        (pair(DB), ["policy"], []),
        ([pod(DB)], ["accept"], ["accept"]),
        ([pod(WEB), unready(pod(WEB, 1, node="node-3"))], ["replica"], ["replica"]),
        ([*pair(WEB), pdb(WEB, healthy=2, desired=0)], ["pdb"], ["pdb"]),
        (
            [pod(WEB, spec={"nodeSelector": {"kubernetes.io/hostname": "node-1"}})],
            ["node"],
            ["node"],
        ),
        (pair(DNS), ["pdb"], ["pdb"]),
        ([pod(DNS)], ["replica"], ["replica"]),
        (pair(WEB, "node-3"), [], []),
        ([*pair(WEB), pdb(WEB, healthy=2, desired=1)], [], []),
        ([pod(WEB), pdb(WEB, healthy=1, desired=1)], [], []),
        ([pod(WEB, 0, SURGE_RESPONDER)], [], []),
        ([unready(pod(WEB))], [], []),
        ([pod("shop/Job/export"), pod("shop/DaemonSet/logs")], [], []),
    ],
)
def test_each_predicted_outage_comes_with_the_remedy_that_would_prevent_it(
    objects, without_policy, with_policy
):
    policies = [policy(each, wait=KEEP) for each in (WEB, DB, DNS)]
    assert remedies(cluster(*NODES, *objects)) == without_policy
    assert remedies(cluster(*NODES, *objects, *policies)) == with_policy


def test_policy_saves_a_workload_whose_pdb_also_selects_another_one():
    shared = pdb(WEB, healthy=3, desired=1, minAvailable=1, selector={})
    objects = (*NODES, *pair(WEB), pod(DB, node="node-3"), shared)
    assert remedies(cluster(*objects)) == ["policy"]
    assert remedies(cluster(*objects, policy(WEB, wait=KEEP))) == []


def test_check_of_all_nodes_predicts_an_outage_only_if_all_replicas_share_one_node():
    assert remedies(cluster(*NODES, *pair(WEB)), ()) == []
    assert remedies(cluster(*NODES, *pair(WEB, "node-1")), ()) == ["policy"]


def test_outage_is_reported_despite_a_policy_if_the_gate_only_warns():
    objects = (*NODES, *pair(DB), pod(WEB), policy(WEB, wait=KEEP), policy(DB, wait=KEEP))
    assert remedies(cluster(*objects, gate=GateAnswer(Probe.ANSWERED, "warn"))) == ["policy"] * 2


def test_check_advises_a_second_replica_for_a_deployment_that_cannot_surge():
    state = cluster(*NODES, pod(WEB), policy(WEB, wait=KEEP), **deployment(paused=True))
    assert remedies(state) == ["replica"]


@pytest.mark.parametrize(
    ("settings", "remedy", "cause"),
    [
        ({"has_surge": False}, "policy", "surge is off"),
        ({"upstream": UpstreamState.ACTIVE}, "replica", "own eviction controller"),
    ],
)
def test_check_says_why_keep_available_cannot_protect_single_replicas(settings, remedy, cause):
    state = with_settings(cluster(*NODES, pod(WEB), policy(WEB, wait=KEEP)), **settings)
    assert remedies(state) == [remedy]
    (note,) = (n for n in build_report(state).notes if n.name == "single-replicas-unprotected")
    assert cause in note.message


def test_outages_share_one_paragraph_of_the_verdict_and_do_not_fail_the_check():
    report = build_report(cluster(*NODES, pod(WEB), pod(DB), pod("shop/Job/export")))
    text = " ".join(printed(report).split())
    assert (
        f"No ready pod for a time: {WEB} (remedy: keepAvailable with surge, if it can run twice); "
        f"{DB} (surge cannot replace the only pod of a StatefulSet). Running twice: "
    ) in text
    assert "0 other workloads with no expected outage" in text
    assert report.problems == ()
    assert report_json(report)["outages"][0] == {
        "namespace": "shop",
        "kind": "Deployment",
        "name": "web",
        "remedy": "policy",
    }


def test_policy_unblocks_the_pdb_of_a_single_replica_only_with_surge():
    objects = (*NODES, pod(WEB), pdb(WEB, healthy=1, desired=1))
    state = cluster(*objects, policy(WEB, wait=KEEP))
    assert build_report(cluster(*objects)).verdict.hangs == (WEB,)
    assert build_report(state).verdict.hangs == ()
    assert build_report(with_settings(state, has_surge=False)).verdict.hangs == (WEB,)


@pytest.mark.parametrize(
    ("objects", "minutes"),
    [([pod(WEB)], 10), (pair(DB), 10), ([pod(DB)], 0), ([*pair(DB), pdb(DB, 2, 1)], 0)],
)
def test_longest_hold_counts_only_for_pods_that_the_policy_can_delay(objects, minutes):
    policies = [policy(each, wait=KEEP) for each in (WEB, DB)]
    (workload,) = build_report(cluster(*NODES, *objects, *policies)).workloads
    assert workload.longest_hold == timedelta(minutes=minutes)


def test_surge_label_is_reported_if_no_webhook_acts_on_it():
    labelled = pod(WEB, labels={"app": "web", "pod-template-hash": "5f7c", SURGE_LABEL: "true"})

    def problems(*objects, **changes):
        return [each.name for each in build_report(cluster(*objects, **changes)).problems]

    assert problems(labelled, webhooks=WEBHOOKS[:1]) == ["surge-off"]
    assert problems(labelled, policy(WEB, wait=KEEP), webhooks=WEBHOOKS[:1]) == []
    assert problems(labelled) == []
