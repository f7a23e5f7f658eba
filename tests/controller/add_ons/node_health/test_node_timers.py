"""Node health requests no pod before Kubernetes' timer for that pod expires."""

from itertools import count

import pytest

from cluster.caches.store import Entry, Store
from controller.add_ons.node_health.index import (
    NodeHealthIndex,
    read_node,
    with_node_and_tolerations,
)
from controller.add_ons.node_health.planning.plan import (
    REQUESTER,
    EvictionTiming,
    plan_node_health,
)
from controller.add_ons.node_health.planning.simulation import with_full_token_buckets
from controller.add_ons.node_health.planning.zones import DEFAULTS, Health, Zone
from controller.eviction.caches import read_pod
from drain.objects.key import Key
from rules.rule_parts.mutation import ApiMode
from rules.text.times import format_time
from tests.builders.node_health import AT_ONCE, SECOND, START, nodes

NOT_READY, UNREACHABLE = Health.NOT_READY.taint, Health.UNREACHABLE.taint
MAINTENANCE, REPAIR = "acme.io/maintenance", "acme.io/repair"


def at(second):
    return format_time(START + second * SECOND)


class Watcher:
    """The controller's view of one node and one pod, beside other nodes of their zone."""

    def __init__(self, others=4, failed=0):
        self._index = NodeHealthIndex(REQUESTER)
        self._pods = Store()
        self._versions = count(1)
        self._now = START
        for node in nodes(Zone(), others, failed):
            self._put_node(node)

    def _put_node(self, node):
        entry = Entry(Key("", node.name), node.name, next(self._versions), node)
        for change in self._index.store.put(entry):
            self._index.update_node(change, self._now)

    def see_node(self, second, taints, ready="True", since=0):
        """``taints`` has the second of each one's ``timeAdded``."""
        self._now = START + second * SECOND
        listed = [
            {"key": key, "effect": "NoExecute", "timeAdded": at(added)}
            for key, added in taints.items()
        ]
        condition = {"type": "Ready", "status": ready, "lastTransitionTime": at(since)}
        document = {"spec": {"taints": listed}, "status": {"conditions": [condition]}}
        self._put_node(read_node(document | {"metadata": {"name": "n"}}))

    def see_pod(self, second, tolerations, created=0, scheduled=None, responders=()):
        self._now = START + second * SECOND
        spec = {
            "nodeName": "n",
            "evictionResponders": [{"name": name, "priority": 1} for name in responders],
            "tolerations": [
                {"key": key, "operator": "Exists", "tolerationSeconds": seconds}
                for key, seconds in tolerations.items()
            ],
        }
        metadata = {"namespace": "shop", "name": "p", "uid": "u", "creationTimestamp": at(created)}
        document = {"metadata": metadata, "spec": spec}
        if scheduled is not None:
            bound = {"type": "PodScheduled", "status": "True", "lastTransitionTime": at(scheduled)}
            document["status"] = {"conditions": [bound]}
        cached = with_node_and_tolerations(read_pod(document), document, ApiMode.AUTO)
        entry = Entry(Key("shop", "p"), "u", next(self._versions), cached)
        for change in self._pods.put(entry):
            self._index.follow_pod_timer(change, self._now)
            self._index.update_pod(change)

    def requested(self, lead=0):
        """Return the second of the pod's request if nothing changes, or None for never."""
        now = self._now
        while True:
            seen = with_full_token_buckets(
                self._index.snapshot({}, {}, AT_ONCE, outage=None), now, DEFAULTS
            )
            plan = plan_node_health(
                seen, now, timing=EvictionTiming(lead * SECOND), limits=DEFAULTS
            )
            if plan.turns or plan.tainted:
                return (now - START) / SECOND
            if plan.requeue_after is None:
                return None
            now += plan.requeue_after


def watching(tolerations, **more):
    watcher = Watcher()
    watcher.see_node(0, {})
    watcher.see_pod(0, tolerations, **more)
    return watcher


def readiness_with(taint):
    return {NOT_READY: "False", UNREACHABLE: "Unknown"}.get(taint, "True")


def test_toleration_of_a_failed_node_starts_with_its_taint():
    watcher = watching({UNREACHABLE: 300})
    watcher.see_node(0, {}, "Unknown")
    assert watcher.requested() is None
    watcher.see_node(1000, {UNREACHABLE: 1000}, "Unknown")
    assert watcher.requested() == 1300


@pytest.mark.parametrize(
    ("others", "failed", "second"), [(60, 40, 300), (60, 20, None), (9, 7, None)]
)
def test_only_the_secondary_rate_applies_to_a_node_without_a_taint(others, failed, second):
    watcher = Watcher(others, failed)
    watcher.see_node(0, {}, "Unknown")
    watcher.see_pod(0, {UNREACHABLE: 300})
    assert watcher.requested() == second


def test_switch_of_the_condition_before_the_taint_starts_no_toleration():
    watcher = watching({NOT_READY: 300, UNREACHABLE: 300})
    watcher.see_node(0, {}, "False")
    watcher.see_node(50, {}, "Unknown", since=50)
    watcher.see_node(1000, {UNREACHABLE: 1000}, "Unknown", since=50)
    assert watcher.requested() == 1300


@pytest.mark.parametrize("taint", [MAINTENANCE, NOT_READY, UNREACHABLE])
@pytest.mark.parametrize("arrival", [{"created": 500}, {"created": 10, "scheduled": 500}], ids=str)
def test_new_pod_gets_its_whole_toleration_for_an_old_taint(taint, arrival):
    watcher = Watcher()
    watcher.see_node(510, {taint: 0}, readiness_with(taint))
    watcher.see_pod(510, {taint: 60}, **arrival)
    assert watcher.requested() == 560


def test_taint_with_an_old_timestamp_counts_from_its_appearance():
    watcher = watching({MAINTENANCE: 60})
    watcher.see_node(500, {MAINTENANCE: 0})
    assert watcher.requested() == 560


@pytest.mark.parametrize("has_restarted", [False, True])
@pytest.mark.parametrize("seconds", [0, 60])
@pytest.mark.parametrize(
    ("older", "newer"),
    [(MAINTENANCE, REPAIR), (MAINTENANCE, UNREACHABLE), (UNREACHABLE, MAINTENANCE)],
)
def test_second_taint_does_not_shorten_the_timer(older, newer, seconds, has_restarted):
    watcher = Watcher()
    watcher.see_pod(0, {older: 600, newer: seconds})
    if not has_restarted:
        watcher.see_node(0, {older: 0}, readiness_with(older))
    ready = "Unknown" if UNREACHABLE in (older, newer) else "True"
    watcher.see_node(100, {older: 0, newer: 100}, ready)
    assert watcher.requested() == 600


def test_taint_without_a_toleration_ends_the_timer_at_once():
    watcher = watching({UNREACHABLE: 600})
    watcher.see_node(0, {UNREACHABLE: 0}, "Unknown")
    watcher.see_node(100, {UNREACHABLE: 0, "node.kubernetes.io/out-of-service": 100}, "Unknown")
    assert watcher.requested() == 100


def test_health_taint_without_a_toleration_ends_the_timer_at_once():
    watcher = watching({MAINTENANCE: 600})
    watcher.see_node(0, {MAINTENANCE: 0})
    watcher.see_node(100, {MAINTENANCE: 0, UNREACHABLE: 100}, "Unknown", since=100)
    assert watcher.requested() == 100


def test_timer_outlasts_the_taint_that_started_it():
    watcher = watching({MAINTENANCE: 600, REPAIR: 60})
    watcher.see_node(0, {MAINTENANCE: 0})
    watcher.see_node(100, {REPAIR: 100})
    assert watcher.requested() == 600


def test_timer_stops_with_the_last_taint():
    watcher = watching({MAINTENANCE: 600, REPAIR: 60})
    watcher.see_node(0, {MAINTENANCE: 0})
    watcher.see_node(50, {})
    watcher.see_node(100, {REPAIR: 100})
    assert watcher.requested() == 160


@pytest.mark.parametrize(("not_ready", "second"), [(300, 300), (600, 600), (None, 400)])
def test_switch_to_unreachable_keeps_a_running_timer_or_starts_one(not_ready, second):
    watcher = watching({NOT_READY: not_ready, UNREACHABLE: 300})
    watcher.see_node(0, {NOT_READY: 0}, "False")
    watcher.see_node(100, {NOT_READY: 0}, "Unknown", since=100)
    watcher.see_node(100, {UNREACHABLE: 100}, "Unknown", since=100)
    assert watcher.requested() == second


@pytest.mark.parametrize(("before", "second"), [(600, 600), (None, 160)])
def test_edited_toleration_keeps_a_running_timer_or_starts_one(before, second):
    watcher = watching({MAINTENANCE: before})
    watcher.see_node(0, {MAINTENANCE: 0})
    watcher.see_pod(100, {MAINTENANCE: 60})
    assert watcher.requested() == second


def test_recovery_that_the_watch_missed_starts_the_toleration_again():
    watcher = watching({UNREACHABLE: 300})
    watcher.see_node(0, {UNREACHABLE: 0}, "Unknown")
    watcher.see_node(250, {UNREACHABLE: 200}, "Unknown", since=200)
    assert watcher.requested() == 500


@pytest.mark.parametrize(
    ("responders", "second"),
    [
        ([], 600),
        (["wait.usher.dev/policy"], 600),
        (["db.acme.io/failover"], 360),
        (["wait.usher.dev/policy", "db.acme.io/failover"], 360),
    ],
)
def test_lead_precedes_the_timer_only_for_responders_that_have_work(responders, second):
    watcher = watching({MAINTENANCE: 600, REPAIR: 60}, responders=responders)
    watcher.see_node(0, {MAINTENANCE: 0})
    watcher.see_node(100, {MAINTENANCE: 0, REPAIR: 100})
    assert watcher.requested(lead=240) == second
