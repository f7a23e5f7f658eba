"""``usher check`` shows no limit for a pod whose EvictionHold cannot be stored."""

from dataclasses import replace

import pytest

from cli.forecast.objects.hold_storage import HoldStorage, find_full_quotas
from cli.forecast.objects.quotas import ResourceQuota
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.report.building import build_report
from cli.forecast.report.text import render
from rules.model.decode import decode_model
from rules.model.hold_record import EvictionHold
from tools.generate.check_scene import cluster, pod, policy

JOB = "shop/Job/export"
HELD = (pod(JOB, uid="a"), policy(JOB, wait={"atMost": "4h"}))
COUNT = "count/evictionholds.usher.dev"


def result(state):
    report = build_report(state)
    return [problem.name for problem in report.problems], report.workloads[0].outcome


@pytest.mark.parametrize(
    "storage", [HoldStorage(is_served=False), HoldStorage(full_quotas={"shop": "objects"})]
)
def test_pod_whose_hold_cannot_be_stored_is_blocked(storage):
    assert result(cluster(*HELD, hold_storage=storage)) == (["hold-not-stored"], Outcome.BLOCKED)
    assert result(cluster(pod(JOB), hold_storage=storage)) == ([], Outcome.EVICTED)


def test_verdict_shows_no_limit_for_a_hold_that_cannot_be_stored():
    def verdict(storage):
        return render(build_report(cluster(*HELD, hold_storage=storage)), 200).plain

    assert "Holds and grace periods take up to 4h" in verdict(HoldStorage())
    unstored = verdict(HoldStorage(is_served=False))
    assert f"Will hang the drain: {JOB}\nThe hang has no time limit." in unstored
    assert "take up to" not in unstored


def test_full_quota_affects_only_new_holds_in_its_namespace():
    elsewhere = cluster(*HELD, hold_storage=HoldStorage(full_quotas={"other": "objects"}))
    assert result(elsewhere) == ([], Outcome.HELD)
    state = cluster(*HELD, hold_storage=HoldStorage(full_quotas={"shop": "objects"}))
    context = replace(state.context, holds={"a": EvictionHold()})
    assert result(replace(state, context=context)) == ([], Outcome.HELD)


@pytest.mark.parametrize(
    ("hard", "used", "is_full"),
    [
        ({COUNT: "0"}, {COUNT: "0"}, True),
        ({COUNT: "1k"}, {COUNT: "1001"}, True),
        ({COUNT: "5"}, {}, True),
        ({COUNT: "1k"}, {COUNT: "999"}, False),
        ({COUNT: "1G"}, {COUNT: "5"}, False),
        ({"pods": "1"}, {"pods": "1"}, False),
    ],
)
def test_quota_is_full_when_its_hold_count_is_used_up(hard, used, is_full):
    metadata = {"name": "objects", "namespace": "shop"}
    quota = decode_model(
        ResourceQuota, {"metadata": metadata, "status": {"hard": hard, "used": used}}
    )
    assert find_full_quotas([quota]) == ({"shop": "objects"} if is_full else {})
