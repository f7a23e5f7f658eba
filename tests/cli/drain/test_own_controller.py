"""The preflight knows when a drain evicts the controller that its other pods need."""

import pytest

from cli.drain.own_controller import with_lost_controller
from cli.drain.spec import DrainSpec
from cli.forecast.objects.autoscalers import NodeAutoscalers
from cli.forecast.prediction.forecast import forecast_drain
from cli.forecast.preflight.check import DrainEffect
from cli.forecast.preflight.results import check_pod
from tools.generate.check_scene import cluster, node, pod, policy
from tools.generate.status_scene import FAILOVER

BLOCK, WARN = DrainEffect.BLOCK, DrainEffect.WARN
LEADERSHIP = cluster().leadership
USHER, DB = f"{LEADERSHIP.lease.namespace}/Deployment/usher", "shop/StatefulSet/db"
LEADER = pod(USHER, name=LEADERSHIP.leader.partition("_")[0])
HELD = pod(DB, 0, FAILOVER)
TAINTED = node("node-2", taints=[{"key": "gpu", "effect": "NoSchedule"}])


def effects(*objects, nodes=("node-1",), spared=None, **facts):
    state = cluster(node("node-1"), LEADER, *objects, **facts)
    pods = (each for each in state.pods if each.spec.node_name in nodes and each is not spared)
    results = tuple(check_pod(each, state.context) for each in pods)
    results = with_lost_controller(results, forecast_drain(state, nodes, None), DrainSpec(nodes))
    return [r.effect for each in results for r in each.remarks if r.reason == "only-node"]


@pytest.mark.parametrize(
    ("objects", "wanted"),
    [
        ([HELD], [BLOCK]),
        ([pod(DB), policy(DB, wait={"atMost": "1h"})], [BLOCK]),
        ([HELD, TAINTED], [BLOCK]),
        ([HELD, node("node-2", unschedulable=True)], [BLOCK]),
        ([HELD, pod(USHER, 7)], [BLOCK]),
        ([pod(DB)], [WARN]),
        ([], []),
        ([HELD, node("node-2")], []),
        ([HELD, TAINTED, pod(USHER, 7, node="node-2")], []),
    ],
)
def test_dry_run_fails_if_a_protected_pod_outlasts_the_last_controller(objects, wanted):
    assert effects(*objects) == wanted


def test_pod_selector_that_spares_usher_is_a_remedy():
    assert effects(HELD, spared=LEADER) == []


def test_only_later_nodes_need_the_controller():
    objects = node("node-2"), pod(DB, node="node-2")
    assert effects(*objects, nodes=("node-1", "node-2")) == [BLOCK]
    assert effects(*objects, nodes=("node-2", "node-1")) == []


def test_hang_is_only_possible_if_an_autoscaler_may_add_a_node():
    doubtful = NodeAutoscalers(doubts=["a permission is missing"])
    assert effects(HELD, node_autoscalers=doubtful) == [WARN]
