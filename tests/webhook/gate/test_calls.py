"""Calls of ``pods/eviction`` over TLS: which pods are held, with what message, at what cost."""

import json
from collections.abc import Iterator
from datetime import timedelta
from math import inf
from pathlib import Path
from typing import Any

import pytest

from cluster.admission.facts import PREFETCH_THRESHOLD
from cluster.failures import Forbidden, TooManyRequests, Unreachable
from cluster.resources import EVICTION_REQUESTS, EVICTIONS, LEASES, NODES
from drain.objects.key import Key
from rules.evaluate import EnforcementPolicy, evaluate
from rules.model.api import EVICTOR, EvictionRequest, PodReference
from rules.model.decode import decode_model
from rules.model.facts import EVICT_ONLY_ANNOTATION
from rules.model.lifecycle.request_metadata import (
    BACKGROUND_ANNOTATION,
    BLOCKER_ANNOTATION,
    DELETE_OPTIONS_ANNOTATION,
    OFFER_ANNOTATION,
    QUEUED_ANNOTATION,
)
from rules.model.request import Operation, Request
from tests.builders.reviews import NOW, POD_UID, Json, metadata, review
from tests.fakes.gate_cluster import FAILOVER, World, call, ended, gated, under_way
from tests.patience import PATIENCE
from tests.webhook.gate.calls import MESH, OTHER_UID, annotations, begin, denial, hold_message
from tests.webhook.running import Running, eventually
from webhook.gate.decision import GateMode
from webhook.gate.messages import MESSAGE_PREFIX
from webhook.gate.writes import background, request_writer
from webhook.gate.writes.background import MAX_CONCURRENT_WRITES
from webhook.gate.writes.request_plan import request_document


@pytest.fixture
def world() -> World:
    return World()


@pytest.fixture
def site(world: World, tmp_path: Path) -> Iterator[Running]:
    with gated(tmp_path, world) as running:
        yield running


def calls(site: Running, answer: str, reason: str) -> float:
    return site.metric("usher_webhook_gate_calls_total", answer=answer, reason=reason)


# --- admitted calls -----------------------------------------------------------------------------


def test_pod_without_responders_is_admitted_without_a_write(world: World, site: Running) -> None:
    world.put_pod()
    answer = call(site)
    assert not hold_message(answer)
    assert "warnings" not in answer.response
    assert world.writes() == []
    assert calls(site, "admit", "no-responders") == 1


def test_deleted_or_replaced_pod_is_admitted(world: World, site: Running) -> None:
    assert not hold_message(call(site))
    world.put_pod(FAILOVER)
    assert not hold_message(call(site, {"preconditions": {"uid": OTHER_UID}}))
    assert world.writes() == []


def test_evictors_and_break_glass_users_are_admitted(world: World, tmp_path: Path) -> None:
    world.put_pod(FAILOVER)
    policy = EnforcementPolicy(controllers=frozenset({"usher"}), break_glass=frozenset({"on-call"}))
    with gated(tmp_path, world, policy=policy) as site:
        assert not hold_message(call(site, userInfo={"username": "usher"}))
        assert world.asked == []
        jane = {"username": "jane", "groups": ["on-call"]}
        answer = call(site, userInfo=jane)
        assert not hold_message(answer)
        assert answer.response["auditAnnotations"] == {"gate": "admit", "reason": "break-glass"}
        assert world.writes() == []


def test_pod_with_invalid_responders_is_admitted_with_a_warning(
    world: World, site: Running
) -> None:
    world.put_pod("no-domain")
    answer = call(site)
    assert not hold_message(answer)
    (warning,) = answer.response["warnings"]
    assert warning.startswith("pod web-0 is evicted without its responders")
    eventually(lambda: world.writes() == ["create events RespondersUnreadable"])


def test_pod_is_admitted_with_a_warning_if_the_lifecycle_api_is_missing(
    world: World, tmp_path: Path
) -> None:
    world.served = False
    world.put_pod(FAILOVER)
    with gated(tmp_path, world) as site:  # it is ready all the same
        answer = call(site)
    assert not hold_message(answer)
    assert "does not serve lifecycle.k8s.io" in answer.response["warnings"][0]


# --- held calls ---------------------------------------------------------------------------------


def test_first_call_creates_an_eviction_request_and_a_hold(world: World, site: Running) -> None:
    world.put_pod(FAILOVER, MESH)
    world.put(NODES, {"metadata": {"name": "node-0"}, "spec": {"unschedulable": True}})
    message = hold_message(call(site))
    assert FAILOVER in message
    assert MESH in message
    (request,) = world.requests()
    assert request["metadata"]["name"] == f"gate-{POD_UID}"
    assert request["metadata"]["annotations"] == {
        "usher.dev/last-caller": "jane",
        "usher.dev/last-call-time": "2026-07-01T12:00:00Z",
        "usher.dev/cordoned-node": "node-0",
        "usher.dev/queued-time": "2026-07-01T12:00:00Z",
        "usher.dev/caller-81f8f6dde88365f3": "2026-07-01T12:00:00Z",
    }
    assert request["spec"] == {
        "target": {"pod": {"name": "web-0", "uid": POD_UID}},
        "requester": "gate.usher.dev/eviction",
        "intent": "Withdrawn",
    }
    writes = [f"evictionholds/{POD_UID}", f"evictionrequests/gate-{POD_UID}", "events EvictionHeld"]
    eventually(lambda: sorted(world.writes()) == [f"create {each}" for each in sorted(writes)])
    assert world.holds()[0]["status"]["phase"] == "Responding"
    assert site.metric("usher_webhook_gate_held_pods") == 1


@pytest.mark.parametrize(
    ("taint", "is_recorded"),
    [
        ("karpenter.sh/disrupted", True),
        ("ToBeDeletedByClusterAutoscaler", False),
        ("example.com/draining", False),
    ],
)
def test_request_names_its_node_only_if_the_taints_removal_ends_the_drain(
    world, site, taint, is_recorded
):
    world.put_pod(FAILOVER)
    taints = [{"key": taint, "effect": "NoSchedule"}]
    world.put(NODES, {"metadata": {"name": "node-0"}, "spec": {"taints": taints}})
    assert hold_message(call(site))
    eventually(world.requests)
    (request,) = world.requests()
    assert ("usher.dev/cordoned-node" in request["metadata"]["annotations"]) is is_recorded


def test_new_pod_missing_from_the_watch_cache_is_held(world: World, site: Running) -> None:
    world.put_pod(FAILOVER)
    world.is_behind = True
    assert hold_message(call(site))


def test_terminating_pod_is_reread_from_storage(world: World, site: Running) -> None:
    """Its successor may already exist, but not be in the cache yet."""
    world.put_pod(FAILOVER, metadata={"deletionTimestamp": "2026-07-01T12:00:00Z"})
    assert not hold_message(call(site))
    assert world.asked == 2 * ["get pods/web-0"]


def test_gates_eviction_request_passes_validation() -> None:
    pod = PodReference(name="web-0", uid=POD_UID)
    document = request_document("default", pod, "jane" * 1000, NOW, "node-0")
    request = decode_model(EvictionRequest, document)
    assert evaluate(Request(Operation.CREATE, NOW, request, namespace="default")).allowed


def test_retries_make_no_api_request_and_name_the_active_responder(
    world: World, site: Running
) -> None:
    begin(world, site)
    answer = call(site)
    message = hold_message(answer)
    assert f"responder {FAILOVER} (1 of 2)" in message
    assert "began 2m ago" in message
    assert message.endswith(": failing over to replica 2 of 3")
    details = answer.response["status"]["details"]
    assert details["causes"] == [{"reason": "EvictionResponder", "message": FAILOVER}]
    assert answer.response["auditAnnotations"]["responder"] == FAILOVER
    assert world.asked == []


def test_retries_update_the_last_call_time(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cluster.admission.facts.EVICTEE_SECONDS", 0)
    begin(world, site)
    world.time.moment = NOW + timedelta(seconds=46)
    for _ in range(3):
        assert hold_message(call(site))
    eventually(world.writes)
    assert world.writes() == [f"merge evictionrequests/gate-{POD_UID}"]
    assert world.asked.count("get pods/web-0") == 1
    (request,) = world.requests()
    assert request["metadata"]["annotations"]["usher.dev/last-call-time"] == "2026-07-01T12:00:46Z"
    assert request["metadata"]["generation"] == 2


def test_held_pod_stays_held_when_api_server_is_unreachable(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cluster.admission.facts.EVICTEE_SECONDS", 0)
    begin(world, site)
    world.is_silent = True
    world.time.moment = NOW + timedelta(seconds=45)
    for _ in range(3):
        assert hold_message(call(site))
    world.time.moment = NOW + timedelta(seconds=75)  # the cached pod may have been replaced
    assert hold_message(call(site))
    assert "connection refused" in denial(call(site, pod="web-1"))


def test_held_pod_stays_held_when_api_server_times_out(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As after a pause in a drain of thousands of pods, the pod's lookup times out."""
    monkeypatch.setattr("cluster.admission.facts.EVICTEE_SECONDS", 0)
    begin(world, site)
    world.is_stuck = True
    world.time.moment = NOW + timedelta(seconds=75)
    assert "failing over" in hold_message(call(site))


def test_pod_is_admitted_after_its_last_responder(world: World, site: Running) -> None:
    begin(world, site)
    world.put(EVICTIONS, under_way(EVICTOR))
    eventually(lambda: not hold_message(call(site)))
    assert calls(site, "admit", "evicting") >= 1
    eventually(lambda: "create events EvictionAdmitted" in world.asked)
    assert site.metric("usher_webhook_gate_held_pods") == 0
    assert site.metric("usher_webhook_gate_hold_seconds_count") == 1


def end(world: World, reason: str) -> None:
    """Let the Eviction fail, and tell the gate's request, as the controller does."""
    document = ended(reason)
    world.put(EVICTIONS, document)
    (request,) = world.requests()
    status = {"observedGeneration": request["metadata"]["generation"]}
    status["conditions"] = document["status"]["conditions"]
    world.put(EVICTION_REQUESTS, json.loads(json.dumps(request | {"status": status})))


def test_pod_is_admitted_after_the_deadline(world: World, site: Running) -> None:
    begin(world, site)
    end(world, "DeadlineExceeded")
    eventually(lambda: not hold_message(call(site)))
    assert calls(site, "admit", "failed") >= 1


def test_call_after_a_withdrawal_requests_the_eviction_again(world: World, site: Running) -> None:
    begin(world, site)
    (request,) = world.requests()
    withdrawn: Json = json.loads(json.dumps(request))
    withdrawn["spec"]["intent"] = "Withdrawn"
    withdrawn["metadata"]["generation"] = 2
    world.put(EVICTION_REQUESTS, withdrawn)
    world.put(EVICTIONS, ended("CanceledDueToNoRequesters"))
    eventually(lambda: hold_message(call(site)) and QUEUED_ANNOTATION in annotations(world))
    world.grant()
    assert world.requests()[0]["metadata"]["generation"] == 3
    # The old cancellation is still visible for a moment, and must not admit the pod.
    end(world, "CanceledDueToNoRequesters")
    for _ in range(3):
        assert hold_message(call(site))


def test_recreated_pod_is_not_held_for_its_predecessors_responders(
    world: World, site: Running
) -> None:
    begin(world, site)
    assert hold_message(call(site, {"preconditions": {"uid": POD_UID}}))
    assert world.asked == []
    world.put_pod(metadata={"uid": OTHER_UID})
    assert not hold_message(call(site, {"preconditions": {"uid": OTHER_UID}}))


def test_retry_without_a_uid_finds_the_recreated_pod_after_a_minute(
    world: World, site: Running, tmp_path: Path
) -> None:
    begin(world, site)
    world.put_pod(metadata={"uid": OTHER_UID})
    (tmp_path / "other").mkdir()
    with gated(tmp_path / "other", world) as other:  # it has not cached the earlier pod
        assert hold_message(call(other))
        world.time.moment += timedelta(seconds=61)
        assert "not found" in denial(call(other), 404)


def test_call_joins_an_eviction_that_is_in_progress(world: World, site: Running) -> None:
    world.put_pod(FAILOVER, MESH)
    world.put(EVICTIONS, under_way())
    eventually(lambda: "failing over" in hold_message(call(site)))
    assert len(world.requests()) == 1


# --- a node that is drained ---------------------------------------------------------------------


@pytest.fixture
def caching_site(
    world: World, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Running]:
    """A server whose cached pods and lookup counts do not expire, however slow the test is."""
    monkeypatch.setattr("cluster.admission.facts.EVICTEE_SECONDS", inf)
    with gated(tmp_path, world) as running:
        yield running


def drain(world: World, site: Running, source: str) -> list[str]:
    """Evict enough pods without responders that the gate prefetches the node's other pods.

    ``source`` is the metric label of that lookup. Return the names of the other pods.
    """
    pods = [f"api-{number}" for number in range(2 * PREFETCH_THRESHOLD)]
    for pod in pods:
        world.put_pod(metadata={"name": pod, "uid": f"uid-{pod}"})
    assert not any(hold_message(call(site, pod=each)) for each in pods[:PREFETCH_THRESHOLD])
    looked_up = PREFETCH_THRESHOLD if source == "cluster" else 0
    eventually(lambda: site.metric("usher_webhook_facts_total", source=source) == looked_up + 1)
    world.asked.clear()
    return pods[PREFETCH_THRESHOLD:]


def test_pods_of_a_drained_node_are_read_with_one_list(world: World, caching_site: Running) -> None:
    world.put_pod(FAILOVER)
    for pod in drain(world, caching_site, "cluster"):
        assert not hold_message(call(caching_site, pod=pod))
    assert world.asked == []
    assert hold_message(call(caching_site))


def test_pods_are_read_one_by_one_without_the_list_permission(
    world: World, caching_site: Running
) -> None:
    world.lists_pods = False
    others = drain(world, caching_site, "failed")
    for pod in others:
        assert not hold_message(call(caching_site, pod=pod))
    assert world.asked == [f"get pods/{pod}" for pod in others]


def test_responders_added_during_a_drain_hold_the_pod(
    world: World, caching_site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("cluster.admission.facts.EVICTEE_SECONDS", 0.1)
    pod = drain(world, caching_site, "cluster")[0]
    world.put_pod(FAILOVER, metadata={"name": pod, "uid": POD_UID})
    eventually(lambda: hold_message(call(caching_site, pod=pod)))


# --- dry runs, warnings, failures ---------------------------------------------------------------


def test_dry_runs_write_nothing(world: World, site: Running) -> None:
    world.put_pod(FAILOVER)
    assert f"{FAILOVER}, but a dry run" in hold_message(call(site, dryRun=True))
    assert hold_message(call(site, {"dryRun": ["All"]}, dryRun=True))
    answer = call(site, {"dryRun": ["All"]})
    assert not hold_message(answer)
    warning = f"pod web-0 would be held: it has the responders {FAILOVER}"
    assert answer.response["warnings"] == [warning]
    assert world.writes() == []


def test_gate_in_warn_mode_admits_with_a_warning(world: World, tmp_path: Path) -> None:
    world.put_pod(FAILOVER)
    with gated(tmp_path, world, GateMode.WARN) as site:
        answer = call(site)
    assert not hold_message(answer)
    assert FAILOVER in answer.response["warnings"][0]
    assert world.writes() == []


def test_disabled_gate_admits_without_a_lookup(world: World, tmp_path: Path) -> None:
    with gated(tmp_path, world, GateMode.OFF) as site:
        assert not hold_message(call(site))
        assert site.metric("usher_webhook_requests_total", webhook="gate") == 1
    assert world.asked == []


def test_failed_write_holds_the_pod(world: World, site: Running, log: Any) -> None:
    world.put_pod(FAILOVER)
    world.failure = Forbidden("no", "patch evictionrequests")
    assert "patch evictionrequests" in denial(call(site))
    assert calls(site, "hold", "write-failed") == 1
    # One Event is for the request, and one for the EvictionHold.
    eventually(lambda: world.writes() == 2 * ["create events EvictionGateError"])
    assert "patch evictionrequests" in log.getvalue()


def test_pod_lookup_timeout_answers_429(world: World, site: Running) -> None:
    """The gate cannot learn in time whether the pod has responders. A retry gets the answer."""
    world.put_pod(FAILOVER)
    world.is_stuck = True
    status = call(site).response["status"]
    assert (status["code"], status["reason"]) == (429, "TooManyRequests")
    assert "too busy" in status["message"]
    # The descheduler would take that for an evacuation, and not call again.
    assert MESSAGE_PREFIX not in status["message"]
    world.is_stuck = False
    eventually(lambda: FAILOVER in call(site).response["status"]["message"])


def test_persistent_throttling_is_reported_and_the_pod_stays_held(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch, log: Any
) -> None:
    monkeypatch.setattr(background, "WRITE_RETRY_SECONDS", 0.1)
    monkeypatch.setattr(request_writer, "WRITE_RETRY_SECONDS", 0.1)
    world.put_pod(FAILOVER)
    world.failure = TooManyRequests("too many requests")
    eventually(lambda: "too many requests" in call(site).response["status"]["message"])
    assert "too many requests" in log.getvalue()


def test_pod_stays_held_when_api_server_is_unreachable_for_long(
    world: World, site: Running
) -> None:
    world.put_pod(FAILOVER)
    world.is_stuck = True
    world.silent_seconds = 11
    assert "too busy" in denial(call(site))


def test_slow_write_holds_the_pod_and_creates_one_request(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(background, "WRITE_WAIT_SECONDS", 0.05)
    world.put_pod(FAILOVER)
    world.is_slow = True
    for _ in range(3):
        assert FAILOVER in hold_message(call(site))
    world.is_slow = False
    eventually(world.requests)
    assert len([each for each in world.asked if each.startswith("create evictionr")]) == 1


def test_no_call_waits_for_the_writes_of_others(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A drain makes more calls than the gate has concurrent writes."""
    monkeypatch.setattr(background, "WRITE_WAIT_SECONDS", 0.01)
    world.is_slow = True
    *first, last = (f"db-{number}" for number in range(MAX_CONCURRENT_WRITES + 1))
    for pod in (*first, last):
        world.put_pod(FAILOVER, metadata={"name": pod, "uid": f"uid-{pod}"})
    for pod in first:
        assert hold_message(call(site, pod=pod))
    monkeypatch.setattr(background, "WRITE_WAIT_SECONDS", 10 * PATIENCE)
    assert hold_message(call(site, pod=last))
    world.is_slow = False
    eventually(lambda: len(world.requests()) == MAX_CONCURRENT_WRITES + 1)


def test_write_is_retried_after_a_connection_reset(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(background, "WRITE_WAIT_SECONDS", 0.05)
    world.put_pod(FAILOVER)
    world.failure = Unreachable("connection reset by peer")
    assert hold_message(call(site))
    world.failure = None
    eventually(world.requests)


def test_persistent_connection_failure_is_reported_to_the_next_call(
    world: World, site: Running, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The next call gets the error, even if the previous one was answered before it occurred."""
    monkeypatch.setattr(background, "WRITE_WAIT_SECONDS", 0.05)
    monkeypatch.setattr(background, "WRITE_RETRY_SECONDS", 0.5)
    monkeypatch.setattr(request_writer, "WRITE_RETRY_SECONDS", 0.5)
    world.put_pod(FAILOVER)
    world.failure = Unreachable("connection reset by peer")
    assert hold_message(call(site))
    eventually(lambda: "connection reset" in call(site).response["status"]["message"])


def test_malformed_eviction_is_a_400(site: Running) -> None:
    asked = review(
        "CREATE", {"metadata": metadata(), "deleteOptions": []}, kind=("policy", "v1", "Eviction")
    )
    assert site.call(asked, target="/gate").status == 400


# --- slots, successors, pause, overload ---------------------------------------------------------


def test_pending_pod_is_admitted(world: World, site: Running) -> None:
    world.put_pod(FAILOVER, status={"phase": "Pending"})
    assert not hold_message(call(site))
    assert world.writes() == []
    world.put_pod(FAILOVER)
    assert hold_message(call(site)), "the cached phase must not admit a running pod"


def test_denial_of_a_queued_eviction_names_the_blocker_and_a_retry_claims_an_offered_slot(
    world, site
) -> None:
    world.put_pod(FAILOVER)
    assert hold_message(call(site))
    world.patch_request({BLOCKER_ANNOTATION: "pod web-1 is first"})
    eventually(lambda: call(site).response["auditAnnotations"]["reason"] == "queued")
    assert denial(call(site)) == "the eviction is queued: pod web-1 is first"
    world.patch_request({OFFER_ANNOTATION: "2026-07-01T12:00:00Z"})
    eventually(lambda: MESSAGE_PREFIX in call(site).response["status"]["message"])
    assert annotations(world).keys().isdisjoint({BLOCKER_ANNOTATION, OFFER_ANNOTATION})
    assert world.requests()[0]["spec"]["intent"] == "Withdrawn"


def test_webhook_activates_the_eviction_request_itself_if_slots_are_disabled(
    world: World, tmp_path: Path
) -> None:
    world.put_pod(FAILOVER)
    with gated(tmp_path, world, gate_slots=False) as site:
        assert hold_message(call(site))
        assert world.requests()[0]["spec"]["intent"] == "Eviction"
        world.patch_request({}, intent="Withdrawn")
        eventually(
            lambda: hold_message(call(site)) and world.requests()[0]["spec"]["intent"] == "Eviction"
        )
    assert QUEUED_ANNOTATION not in annotations(world)


@pytest.mark.parametrize("is_descheduler", [True, False])
@pytest.mark.parametrize("is_annotated", [True, False])
def test_background_eviction_needs_both_the_descheduler_as_caller_and_the_pod_annotation(
    world, site, is_descheduler, is_annotated
):
    declared = {"usher.dev/eviction-responders": json.dumps([{"name": FAILOVER, "priority": 5000}])}
    marks = {EVICT_ONLY_ANNOTATION: ""} if is_annotated else {}
    world.put_pod(metadata={"annotations": declared | marks})
    by = {"requested-by": "sigs.k8s.io/descheduler"} if is_descheduler else {}
    assert hold_message(call(site, {"gracePeriodSeconds": 0}, annotations=by))
    stored = [annotations(world).get(n) for n in (BACKGROUND_ANNOTATION, DELETE_OPTIONS_ANNOTATION)]
    is_background = is_descheduler and is_annotated
    assert stored == (["true", '{"gracePeriodSeconds":0}'] if is_background else [None, None])


def replace_pod(world: World, site: Running, *responders: str, **changes: Any) -> None:
    """Replace a pod whose responders have finished, while no controller ends its Eviction."""
    begin(world, site)
    assert hold_message(call(site, userInfo={"username": "kured"}))
    world.put(EVICTIONS, under_way(EVICTOR))
    eventually(lambda: not hold_message(call(site)))
    world.put_pod(*responders, metadata={"uid": OTHER_UID}, **changes)


@pytest.mark.parametrize("responders", [(), (FAILOVER,)])
@pytest.mark.parametrize("changes", [{}, {"spec": {}, "status": {"phase": "Pending"}}])
def test_retry_for_a_replaced_pod_gets_404_on_any_replica(
    world, site, tmp_path, responders, changes
):
    replace_pod(world, site, *responders, **changes)
    (tmp_path / "other").mkdir()
    with gated(tmp_path / "other", world) as other:
        for replica in (site, other):
            for user in ("jane", "kured"):
                assert "not found" in denial(call(replica, userInfo={"username": user}), 404)
    assert len(world.requests()) == 1


@pytest.mark.parametrize("case", ["other user", "by UID", "much later", "cordoned", "tainted"])
def test_eviction_call_aimed_at_a_recreated_pod_with_the_same_name_is_held(
    world: World, site: Running, case: str
) -> None:
    replace_pod(world, site, FAILOVER)
    taints = [{"key": "ToBeDeletedByClusterAutoscaler"}] if case == "tainted" else []
    spec = {"unschedulable": case == "cordoned", "taints": taints}
    world.put(NODES, {"metadata": {"name": "node-0"}, "spec": spec})
    world.time.moment += timedelta(minutes=2 if case == "much later" else 0)
    options = {"preconditions": {"uid": OTHER_UID}} if case == "by UID" else None
    assert hold_message(
        call(site, options, userInfo={"username": "joe" if case == "other user" else "jane"})
    )
    assert len(world.requests()) == 2


@pytest.mark.parametrize(
    ("node", "taint", "code"),
    [
        ("node-1", "example.com/draining", 429),
        ("node-0", "example.com/draining", 404),
        ("node-1", "dedicated", 404),
        ("node-1", "node.kubernetes.io/pid-pressure", 404),
    ],
)
def test_successor_is_held_only_if_a_taint_drains_another_node(world, site, node, taint, code):
    spec = {"nodeName": node, "tolerations": [{"key": "dedicated", "operator": "Exists"}]}
    replace_pod(world, site, FAILOVER, spec=spec)
    taints = [{"key": taint, "effect": "NoSchedule"}]
    world.put(NODES, {"metadata": {"name": node}, "spec": {"taints": taints}})
    assert call(site).response["status"]["code"] == code


def test_pause_holds_a_pod_whose_responders_have_finished(world: World, tmp_path: Path) -> None:
    lease = {"namespace": "usher-system", "name": "usher-controller"}
    with gated(tmp_path, world, leases=(Key("elsewhere", "x"), Key(**lease))) as site:
        begin(world, site)
        world.put(EVICTIONS, under_way(EVICTOR))
        eventually(lambda: not hold_message(call(site)))
        world.put(LEASES, {"metadata": lease | {"annotations": {"usher.dev/paused": "incident"}}})
        assert denial(call(site)).endswith("`usher resume`: incident")
        world.put_pod(metadata={"name": "plain", "uid": OTHER_UID})
        assert not hold_message(call(site, pod="plain"))
        world.put(LEASES, {"metadata": dict(lease)})
        assert not hold_message(call(site))


@pytest.mark.parametrize("paused", ["leftover", "own"])
def test_pause_is_read_from_the_lease_that_was_renewed_last(world, tmp_path, paused) -> None:
    renewals = {"leftover": "2025-01-01T00:00:00.000000Z", "own": "2026-01-01T00:00:00.000000Z"}
    with gated(tmp_path, world, leases=tuple(Key(each, "x") for each in renewals)) as site:
        begin(world, site)
        world.put(EVICTIONS, under_way(EVICTOR))
        eventually(lambda: not hold_message(call(site)))
        for namespace, time in renewals.items():
            annotations = {"usher.dev/paused": ""} if namespace == paused else {}
            metadata = {"namespace": namespace, "name": "x", "annotations": annotations}
            world.put(LEASES, {"metadata": metadata, "spec": {"renewTime": time}})
        assert call(site).response["allowed"] == (paused == "leftover")


@pytest.mark.parametrize("dry_run", [False, True])
def test_overloaded_gate_denies_the_eviction(world: World, tmp_path: Path, dry_run) -> None:
    world.put_pod(FAILOVER)
    with gated(tmp_path, world, concurrency=0) as site:
        assert "overloaded" in denial(call(site, dryRun=dry_run))
        assert calls(site, "hold", "overloaded") == 1
        assert site.metric("usher_webhook_gate_events_total", result="ok") == 0
        assert world.writes() == []
