"""What ``usher status`` says, without a cluster: rows, lines, changes, JSON."""

from dataclasses import replace
from datetime import timedelta
from io import StringIO
from typing import Any

import pytest
from msgspec import structs
from rich.console import Console

from cli.connection.leadership import read_leader_status
from cli.status.as_json import change_json, overview_json
from cli.status.changes import changes
from cli.status.lines import change_line, overview_lines
from cli.status.overview import Overview, Phase, PodFilter, pod_evictions
from cli.status.table import render
from cluster.leases.controller_lease import PAUSED, PAUSED_TIME
from drain.objects.key import Key
from rules.model.api import EVICTOR, Condition, EvictionStatus
from rules.model.lifecycle.progress import (
    AWAITING_RETRY_MESSAGE,
    DEFERRED_MESSAGE,
    RETRY_BLOCKED_PREFIX,
    STUCK_TERMINATING_PREFIX,
)
from tests.cli.status_screen import drawn
from tools.generate.status_scene import (
    EVICTIONS,
    FAILOVER,
    LEASE,
    NOW,
    PODS,
    REQUESTS,
    before,
    eviction,
    lease,
    overview,
    pod,
    request,
    uid,
)


def test_each_pod_gets_the_phase_of_its_eviction() -> None:
    assert {each.pod.name: each.phase for each in overview().evictions} == {
        "db-0": Phase.WAITING,
        "db-1": Phase.REFUSED,
        "web-5f7c9d8b6-x2v8q": Phase.PENDING,
        "cache-0": Phase.EVICTING,
        "lost-0": Phase.FAILED,
        "back-0": Phase.WITHDRAWN,
    }


def test_pods_are_sorted_by_longest_wait() -> None:
    since = [each.waiting_since for each in overview().evictions]
    assert since == sorted(since)


def test_deleted_or_recreated_pod_is_not_shown() -> None:
    gone = {key: value for key, value in PODS.items() if key.name != "db-0"}
    namesake = {**PODS, Key("db", "db-0"): pod("db-0", uid="another")}
    for pods in (gone, namesake):
        names = {each.pod.name for each in pod_evictions(pods, EVICTIONS, REQUESTS)}
        assert "db-0" not in names


def test_canceled_eviction_is_shown_as_pending_after_a_new_request() -> None:
    canceled = eviction("db-0", failure="CanceledDueToNoRequesters")
    assert pod_evictions(PODS, [canceled], []) == []
    (one,) = pod_evictions(PODS, [canceled], [request("db-0")])
    assert one.phase is Phase.PENDING


def test_evictions_are_shown_without_permission_to_read_pods() -> None:
    found = pod_evictions(None, EVICTIONS, REQUESTS)
    assert {each.node for each in found} == {""}
    assert len(found) == len(overview().evictions)


def test_terminating_pod_is_shown_as_terminating() -> None:
    pods = {Key("db", "cache-0"): pod("cache-0", deletionTimestamp=before(seconds=1))}
    (one,) = pod_evictions(pods, EVICTIONS, REQUESTS)
    assert next(overview_lines(overview(leadership=None, evictions=[one]))) == (
        "db/cache-0 on node-1: terminating; requested by drain.usher.dev/node; for 5s"
    )


@pytest.mark.parametrize(
    ("selection", "names"),
    [
        (PodFilter(), 6),
        (PodFilter(nodes=frozenset({"node-1"})), 6),
        (PodFilter(nodes=frozenset({"node-2"})), 0),
        (PodFilter(pods=frozenset({Key("db", "db-0")})), 1),
        (PodFilter(pods=frozenset({Key("", "db-0")})), 1),
        (PodFilter(pods=frozenset({Key("web", "db-0")})), 0),
    ],
)
def test_pod_filter_selects_the_matching_evictions(selection: PodFilter, names: int) -> None:
    assert len(list(filter(selection.matches, overview().evictions))) == names


@pytest.mark.parametrize("width", [80, 140])
def test_table_shows_progress_timeouts_and_blockers_within_the_width(width: int) -> None:
    text = drawn(overview(), width)
    assert max(map(len, text.splitlines())) <= width
    told = " ".join(text.split())
    for words in (
        "Controller: leader is usher-7d9f, elected 2d3h ago",
        "6 evictions: 1 pending, 1 waiting, 1 refused, 1 evicting, 1 withdrawn, 1 failed",
        f"waiting for {FAILOVER} (2 of 2)",
        "syncing replicas, 40 % done",
        "heartbeat 12s ago, timeout in 19m48s, estimated end in 5m",
        "kube-system:cluster-autoscaler, 4s ago",
        "deadline in 10m",
        "blocked by PDB db-budget (3 attempts)",
        "failed: NoFurtherResponder",
    ):
        assert words in told


def test_table_has_colors_only_when_enabled() -> None:
    assert "\x1b[31m" in drawn(overview(), 80, color=True)
    assert "\x1b" not in drawn(overview(), 80)


def test_control_characters_in_responder_messages_are_escaped() -> None:
    evil = eviction("db-0", {FAILOVER: "Active"}, startTime=before(minutes=1), message="\x1b[2Jhi")
    shown = overview(evictions=pod_evictions(PODS, [evil], [request("db-0")]))
    assert "\x1b" not in drawn(shown, 80)
    assert "\\x1b[2Jhi" in drawn(shown, 80)
    assert not any("\x1b" in line for line in overview_lines(shown))


@pytest.mark.parametrize(
    ("stored", "words"),
    [
        (lease(), "leader is usher-7d9f, elected 2d3h ago"),
        (lease(silent=600), "no leader (Lease renewed 10m ago)"),
        (lease(holder=""), "no leader"),
        ({"metadata": {}}, "no leader; check that the controller is running"),
        (
            lease(**{PAUSED: "storage incident", PAUSED_TIME: before(minutes=5)}),
            "paused 5m ago: storage incident. Evictions wait",
        ),
        (lease(**{PAUSED: ""}), "paused. Evictions wait"),
    ],
)
def test_controller_state_is_described_from_its_lease(stored: Any, words: str) -> None:
    shown = overview(leadership=read_leader_status(LEASE, stored, NOW))
    assert words in " ".join(drawn(shown, 80).split())
    assert words in "\n".join(overview_lines(shown))


def test_unknown_facts_are_shown_with_their_reason() -> None:
    reason = 'the permission to list pods of API group "" in namespace db is missing'
    assert f"Unknown: {reason}" in " ".join(drawn(overview(unknown=[reason]), 80).split())


def moved(shown: Overview, **report: Any) -> Overview:
    """``shown`` a second later, when the responder of ``db-0`` has reported."""
    states = {"backup.acme.io/flush": "Completed", FAILOVER: "Active", EVICTOR: "Inactive"}
    newer = eviction("db-0", states, startTime=before(minutes=3, seconds=20), **report)
    evictions = [newer, *EVICTIONS[1:]]
    return shown._replace(
        now=shown.now + timedelta(seconds=1), evictions=pod_evictions(PODS, evictions, REQUESTS)
    )


def test_watch_reports_new_messages_but_not_heartbeats() -> None:
    shown = overview()
    assert len(list(changes(None, shown))) == 7  # the controller, and each pod
    message = "syncing replicas, 40 % done"
    assert list(changes(shown, moved(shown, heartbeatTime=before(), message=message))) == []
    (change,) = changes(shown, moved(shown, message="done soon"))
    assert change_line(change).startswith(
        f'2026-07-01T12:00:01Z db/db-0 on node-1: waiting for {FAILOVER} (2 of 2): "done soon"; '
    )
    assert change_json(change)["pod"]["responder"]["message"] == "done soon"


def test_watch_reports_whether_a_pod_stays_or_is_gone() -> None:
    shown = overview()
    rest = [each for each in shown.evictions if each.pod.name != "db-0"]
    (change,) = changes(shown, shown._replace(evictions=rest))
    assert change_line(change).endswith("db/db-0: stays on its node")
    present = shown.present - {uid("db-0")}
    (change,) = changes(shown, shown._replace(evictions=rest, present=present))
    assert change_line(change).endswith("db/db-0: gone")
    assert change_json(change)["pod"]["state"] == "gone"


def test_watch_reports_a_pause() -> None:
    shown = overview()
    paused = read_leader_status(LEASE, lease(**{PAUSED: "why"}), NOW)
    (change,) = changes(shown, shown._replace(leadership=paused))
    assert "paused: why" in change_line(change)
    assert change_json(change)["controller"]["paused"] == {"reason": "why", "since": None}


def test_json_has_the_same_keys_for_every_pod() -> None:
    content = overview_json(overview(unknown=["pods"]))
    assert content["controller"]["leader"] == "usher-7d9f_3c0e"
    assert content["unknown"] == ["pods"]
    assert len({tuple(each) for each in content["pods"]}) == 1
    pods = {each["name"]: each for each in content["pods"]}
    assert pods["db-1"]["refusal"]["budget"] == "db-budget"
    assert pods["db-1"]["refusal"]["attempts"] == 3
    assert pods["db-0"]["responder"]["silentUntil"] == "2026-07-01T12:19:48Z"
    assert pods["db-0"]["deadline"] == "2026-07-01T12:10:00Z"
    assert pods["db-0"]["requests"][0]["lastCallTime"] == "2026-07-01T11:59:56Z"
    assert pods["lost-0"]["failure"] == {
        "reason": "NoFurtherResponder",
        "message": "The pod still exists.",
    }


@pytest.mark.parametrize(
    ("message", "state", "text"),
    [
        (AWAITING_RETRY_MESSAGE, "evicting", "waiting for the caller to retry"),
        (
            f"{RETRY_BLOCKED_PREFIX}The disruption budget db needs 2",
            "refused",
            "blocked by PDB db:",
        ),
        (f"{STUCK_TERMINATING_PREFIX}a finalizer", "evicting", 'stuck terminating: "a finalizer"'),
        (DEFERRED_MESSAGE.format(count=1, words="busy"), "evicting", 'another webhook: "busy"'),
        (
            DEFERRED_MESSAGE.format(
                count=1, words='admission webhook "start.gate.usher.dev" denied'
            ),
            "evicting",
            "delayed by Usher's gate",
        ),
    ],
)
def test_status_names_the_cause_of_a_stuck_eviction(message, state, text) -> None:
    stuck = eviction("db-0", {EVICTOR: "Active"}, message=message)
    shown = overview(leadership=None, evictions=pod_evictions(PODS, [stuck], [request("db-0")]))
    assert text in next(overview_lines(shown))
    assert overview_json(shown)["pods"][0]["state"] == state


def test_finalizer_is_named_after_the_eviction_has_succeeded() -> None:
    status = EvictionStatus(conditions=(Condition(type="TargetEvicted", status="True"),))
    done = structs.replace(eviction("db-0"), status=status)
    stopped = pod("db-0", deletionTimestamp=before(minutes=1), finalizers=["acme.io/backup"])
    (entry,) = pod_evictions({Key("db", "db-0"): stopped}, [done], [])
    assert entry.cause.endswith("finalizers acme.io/backup")
    assert pod_evictions(PODS, [done], []) == []


def test_small_terminal_shows_every_pod_with_its_state_and_message() -> None:
    renamed = [
        replace(each, pod=Key("payments-production", f"checkout-5f7c9d8b6-x2v8{number}"))
        for number, each in enumerate(overview().evictions)
    ]
    file = StringIO()
    Console(file=file, width=80).print(render(overview(evictions=renamed), height=14))
    text = file.getvalue()
    assert len(text.splitlines()) < 14
    assert all(f"-x2v8{number}" in text for number in range(6))
    assert f"waiting for {FAILOVER} (2 of 2)\n  syncing replicas, 40 % done" in text
