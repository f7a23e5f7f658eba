"""``usher check`` reports a hold that delays cluster-autoscaler only while its drain lasts."""

from dataclasses import replace
from datetime import timedelta

import pytest

from cli.forecast.report.building import build_report
from drain.hold.autoscaler import PAUSE_TAINT
from rules.model.hold_record import EvictionHold, HoldStatus, Phase
from tools.generate.check_scene import cluster, node, pod, policy

JOB = "shop/Job/export"


def findings(*objects, hours=0, nodes=()):
    """Name the findings for a Job that the autoscaler last tried to evict ``hours`` ago."""
    state = cluster(pod(JOB, uid="a"), policy(JOB, wait={"atMost": "4h"}), *objects)
    last_call = state.context.now - timedelta(hours=hours)
    status = HoldStatus(phase=Phase.WAITING, last_call_time=last_call, autoscaler=True)
    context = replace(state.context, holds={"a": EvictionHold(status=status)})
    report = build_report(replace(state, context=context), nodes)
    return [each.name for each in (*report.problems, *report.notes)]


@pytest.mark.parametrize(("hours", "problems"), [(1, ["autoscaler-delayed"]), (3, [])])
def test_autoscaler_is_not_reported_as_delayed_hours_after_its_last_eviction_call(hours, problems):
    assert findings(hours=hours) == problems


@pytest.mark.parametrize(
    ("name", "problems"), [("node-1", ["leftover-taint", "autoscaler-delayed"]), ("node-2", [])]
)
def test_check_of_one_node_leaves_out_the_autoscaler_problems_of_others(name, problems):
    nodes = node("node-1", taints=[PAUSE_TAINT]), node("node-2")
    assert findings(*nodes, nodes=[name]) == problems
