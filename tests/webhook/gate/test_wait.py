"""The gate checks a policy's ``wait`` at every call, and keeps its clock in the EvictionHold."""

import json
from datetime import timedelta
from math import inf

import pytest

from cluster.caches import informer
from cluster.drain.hold.store import HOLDS
from cluster.failures import Forbidden
from cluster.resources import (
    CLUSTER_POLICIES,
    DISRUPTION_BUDGETS,
    EVICTION_REQUESTS,
    EVICTIONS,
    NAMESPACES,
    NODES,
    POLICIES,
)
from rules.evaluate import EnforcementPolicy
from rules.model.api import EVICTOR, RESPONDERS_ANNOTATION
from rules.model.hold_record import RELEASE_ANNOTATION
from rules.model.lifecycle import old_hold_format
from rules.model.lifecycle.request_metadata import GATE_LABEL, GATE_REQUESTER, QUEUED_ANNOTATION
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.policy.conditions.annotations import DO_NOT_DISRUPT
from rules.text.times import format_time
from tests.builders.reviews import NOW, POD_UID
from tests.fakes.gate_cluster import (
    FAILOVER,
    World,
    call,
    ended,
    gated,
    installed,
    merged,
    under_way,
)
from tests.webhook.gate.calls import OTHER_UID, annotations, begin, denial, hold_message
from tests.webhook.running import eventually
from webhook.gate.decision import GateMode

BUSY = {"while": {"matchLabels": {"busy": "true"}}}
USHER = {"username": "usher"}
POLICY = EnforcementPolicy(controllers=frozenset({"usher"}), break_glass=frozenset({"on-call"}))


@pytest.fixture
def world():
    world = World()
    world.put(NODES, {"metadata": {"name": "node-0"}, "spec": {"unschedulable": True}})
    put_policy(world, BUSY)
    return world


@pytest.fixture
def site(world, tmp_path):
    with gated(tmp_path, world, policy=installed(POLICY, probes=True)) as running:
        yield running


def put_policy(world, wait, resource=POLICIES, **spec):
    metadata = {"name": "ci"} | ({"namespace": "default"} if resource is POLICIES else {})
    spec = {"podSelector": {}, "wait": {"atMost": "4h", **wait}, **spec}
    world.put(resource, {"metadata": metadata, "spec": spec})


def put_runner(world, *responders, busy=True, **metadata):
    world.put_pod(*responders, metadata={"labels": {"busy": str(busy).lower()}, **metadata})


def is_admitted(site, **changes):
    return call(site, **changes).response["allowed"]


def is_marked(world):
    """Whether the chart's admission policy keeps the pod held."""
    return any(each["status"]["phase"] in ("Waiting", "Responding") for each in world.holds())


def hold_start(world):
    return world.holds()[0]["status"]["clocks"]["startTime"]


def advance(world, **span):
    world.time.moment += timedelta(**span)


def retry_hourly(world, site, hours):
    """Let time pass without the two hours of silence that reset a clock."""
    for _ in range(hours):
        assert denial(call(site))
        now = format_time(world.time.moment)
        eventually(lambda now=now: [h for h in world.holds() if h["status"]["lastCallTime"] == now])
        advance(world, hours=1)


def test_running_pod_without_responders_is_held_and_nothing_starts(world, site):
    put_runner(world)
    assert denial(call(site)) == (
        "ResponderPolicy ci holds the pod while its labels match busy=true; "
        "waiting until 2026-07-01T16:00:00Z at most"
    )
    eventually(lambda: "create events EvictionHeld" in world.asked)
    assert world.requests() == []
    assert is_marked(world)
    assert site.metric("usher_webhook_gate_waiting_pods") == 1
    advance(world, hours=1)
    assert site.metric("usher_webhook_gate_longest_hold_seconds") == 0
    assert site.metric("usher_webhook_gate_longest_wait_seconds") == 3600
    advance(world, hours=2)  # the caller has stopped, and no controller ends the drain
    assert site.metric("usher_webhook_gate_longest_wait_seconds") == 0
    assert site.metric("usher_webhook_gate_waiting_pods") == 0


def test_idle_pod_is_admitted_without_a_write(world, site):
    put_runner(world, busy=False)
    assert is_admitted(site)
    assert world.writes() == []


def test_cached_copy_of_an_idle_pod_does_not_admit_it(world, site):
    put_runner(world, busy=False)
    assert is_admitted(site)
    put_runner(world)
    assert not is_admitted(site)


def test_pod_that_is_busy_again_is_held_with_its_original_time_limit(world, site):
    put_runner(world)
    first = denial(call(site))
    advance(world, hours=1)
    put_runner(world, busy=False)
    eventually(lambda: is_admitted(site) and not is_marked(world))
    put_runner(world)
    assert denial(call(site)) == first
    eventually(lambda: is_marked(world))


def test_pod_stays_admitted_after_its_time_limit_and_the_expiry_is_counted_once(world, site):
    put_runner(world)
    retry_hourly(world, site, hours=4)
    assert is_admitted(site)
    eventually(lambda: "create events EvictionWaitExpired" in world.asked)
    advance(world, minutes=1)
    assert is_admitted(site)
    assert site.metric("usher_webhook_gate_waits_expired_total") == 1
    assert site.metric("usher_webhook_gate_waiting_pods") == 0
    assert site.metric("usher_webhook_gate_longest_wait_seconds") == 0


@pytest.mark.parametrize(("hours", "limit"), [(1, "20:00"), (-5, "14:00")])
def test_clock_restarts_after_a_jump_and_the_hold_then_ends(world, site, hours, limit):
    put_runner(world)
    retry_hourly(world, site, hours=3)
    advance(world, hours=hours)
    world.time.last_correction = world.time.moment
    assert f"{limit}:00Z at most" in denial(call(site))
    retry_hourly(world, site, hours=4)
    assert is_admitted(site)


def test_clock_restarts_after_the_hold_is_deleted(world, site):
    put_runner(world)
    retry_hourly(world, site, hours=3)
    world.delete(HOLDS, world.holds()[0])
    eventually(lambda: "19:00:00Z at most" in denial(call(site)))
    eventually(lambda: hold_start(world) == "2026-07-01T15:00:00Z")


@pytest.mark.parametrize("user", [{"username": "jane"}, USHER], ids=["drain", "evictor"])
@pytest.mark.parametrize(("minutes", "limit"), [(119, "16:00"), (120, "18:00")])
def test_clock_on_a_cordoned_node_resets_after_two_idle_hours_without_a_controller(
    world, tmp_path, user, minutes, limit
):
    put_runner(world)
    with gated(tmp_path, world, policy=POLICY, gate_slots=False) as site:
        assert denial(call(site, userInfo=user))
        eventually(world.holds)
        advance(world, minutes=minutes)
        assert f"07-01T{limit}:00Z at most" in denial(call(site, userInfo=user))


@pytest.mark.parametrize(("minutes", "is_used"), [(119, True), (120, False)])
def test_unused_release_annotation_expires_after_two_hours(world, site, minutes, is_used):
    put_runner(world, FAILOVER)
    assert denial(call(site))
    eventually(world.holds)
    world.patch_hold(metadata={"annotations": {RELEASE_ANNOTATION: "true"}})
    eventually(lambda: is_admitted(site, dryRun=True))
    advance(world, minutes=minutes)
    assert is_admitted(site) is is_used


def test_retries_are_recorded_once_in_five_minutes(world, site):
    put_runner(world)
    for _ in range(15 * 3):
        assert denial(call(site))
        advance(world, seconds=20)
    assert len([each for each in world.writes() if "evictionholds" in each]) == 3


def test_denial_says_when_the_cluster_wide_wait_limit_shortens_the_policys_limit(world, tmp_path):
    put_runner(world)
    with gated(tmp_path, world, policy=installed(wait_limit=timedelta(hours=1))) as site:
        assert "(controller.waitLimit caps its atMost at 1h)" in denial(call(site))


def test_pod_is_held_again_after_its_maintenance_window_closes(world, tmp_path):
    put_policy(world, {"atMost": "24h", "windows": [{"from": "12:00", "for": "10m"}]})
    put_runner(world)
    with gated(tmp_path, world) as site:
        assert is_admitted(site)
        advance(world, minutes=10)
        assert "window opens at 2026-07-02T12:00:00Z" in denial(call(site))


def test_annotation_holds_the_pod_only_while_it_is_there(world, tmp_path):
    put_policy(world, {"whileAnnotated": True})
    put_runner(world)
    with gated(tmp_path, world) as site:
        assert is_admitted(site)
        put_runner(world, annotations={DO_NOT_DISRUPT: "true"})
        assert f"annotated {DO_NOT_DISRUPT}=true" in denial(call(site))
        put_runner(world)
        eventually(lambda: is_admitted(site))


def test_request_is_queued_when_the_pod_is_idle_and_withdrawn_when_it_is_busy_again(world, site):
    put_runner(world, FAILOVER)
    assert denial(call(site))
    put_runner(world, FAILOVER, busy=False)
    eventually(lambda: not is_admitted(site) and world.requests())
    assert QUEUED_ANNOTATION in annotations(world)
    assert world.holds()[0]["status"]["phase"] == "Responding"
    world.grant()
    advance(world, seconds=59)
    put_runner(world, FAILOVER)
    eventually(lambda: "16:00:00Z at most" in call(site).response["status"]["message"])
    eventually(lambda: world.requests()[0]["spec"]["intent"] == "Withdrawn")
    assert QUEUED_ANNOTATION not in annotations(world)


def test_policy_does_not_hold_a_pod_whose_responder_has_started(world, site):
    begin(world, site)
    put_runner(world, FAILOVER)
    assert "failing over" in hold_message(call(site))
    world.put(EVICTIONS, under_way(EVICTOR))
    eventually(lambda: is_admitted(site))
    eventually(lambda: "create events EvictionWaitSkipped" in world.asked)


def waiting_eviction(active, created):
    document = json.loads(json.dumps(under_way(active)).replace(FAILOVER, WAIT_RESPONDER))
    document["metadata"]["creationTimestamp"] = format_time(created)
    for name in ("targetResponders", "responders"):
        entries = document["status"][name]
        document["status"][name] = [e for e in entries if e["name"] in (WAIT_RESPONDER, EVICTOR)]
    return document


@pytest.mark.parametrize(("active", "user"), [(FAILOVER, {"username": "jane"}), (EVICTOR, USHER)])
def test_gate_counts_the_hold_time_limit_from_the_start_of_an_existing_eviction(
    world, tmp_path, active, user
):
    put_runner(world, WAIT_RESPONDER)
    world.put(EVICTIONS, waiting_eviction(active, NOW - timedelta(hours=3)))
    # The gate starts afterwards, or a call could overtake the watch and start a new clock.
    with gated(tmp_path, world, policy=installed(POLICY, probes=True)) as site:
        eventually(lambda: "13:00:00Z at most" in denial(call(site, userInfo=user)))
        eventually(lambda: is_marked(world))
        assert world.holds()[0]["status"].get("requested", False) is (user == USHER)
        advance(world, hours=1)
        assert is_admitted(site, userInfo=user)


def test_evictor_is_held_when_the_pod_cannot_be_read(world, site):
    put_runner(world)
    world.is_silent = True
    assert "connection refused" in denial(call(site, userInfo=USHER))


def test_permission_check_passes_only_as_a_dry_run(world, site):
    put_runner(world)
    check = {"usher.dev/permission-check": "true"}
    assert call(site, annotations=check, dryRun=True).response["allowed"]
    assert world.writes() == []
    assert denial(call(site, annotations=check))


def test_break_glass_warn_mode_and_dry_run_start_no_clock(world, site, tmp_path):
    put_runner(world)
    assert is_admitted(site, userInfo={"username": "jane", "groups": ["on-call"]})
    (warning,) = call(site, {"dryRun": ["All"]}).response["warnings"]
    assert warning.startswith("pod web-0 would be held: ResponderPolicy ci holds the pod while")
    assert warning.endswith("for at most 4h")
    assert "no limit is running: a dry run" in denial(call(site, dryRun=True))
    (tmp_path / "other").mkdir()
    with gated(tmp_path / "other", world, GateMode.WARN) as other:
        assert "only warns: ResponderPolicy ci" in call(other).response["warnings"][0]
        eventually(lambda: world.writes() == 2 * ["create events EvictionWaitSkipped"])


@pytest.mark.parametrize(
    ("taint", "minutes", "is_released"),
    [("", 4, False), ("", 5, True), ("node.kubernetes.io/out-of-service", 0, True)],
)
def test_pod_on_a_lost_node_is_released_with_a_warning(world, site, taint, minutes, is_released):
    since = format_time(NOW - timedelta(minutes=minutes))
    status = {"conditions": [{"type": "Ready", "status": "Unknown", "lastTransitionTime": since}]}
    spec = {"taints": [{"key": taint}]}
    world.put(NODES, {"metadata": {"name": "node-0"}, "spec": spec, "status": status})
    put_runner(world)
    assert is_admitted(site) is is_released
    reason = "EvictionWaitSkipped" if is_released else "EvictionHeld"
    eventually(lambda: f"create events {reason}" in world.asked)


@pytest.mark.parametrize(("state", "is_held"), [("running", True), ("waiting", False)])
def test_pending_pod_is_held_once_an_init_container_runs(world, site, state, is_held):
    status = {"phase": "Pending", "initContainerStatuses": [{"state": {state: {}}}]}
    world.put_pod(FAILOVER, metadata={"labels": {"busy": "true"}}, status=status)
    assert is_admitted(site) is not is_held
    assert world.requests() == []


@pytest.mark.parametrize("responders", [(), (FAILOVER,)])
def test_release_annotation_admits_the_pod_despite_its_wait_policy_and_responders(
    world, site, responders
):
    put_runner(world, *responders)
    assert denial(call(site))
    eventually(world.holds)
    world.patch_hold(metadata={"annotations": {RELEASE_ANNOTATION: "true"}})
    eventually(lambda: is_admitted(site))
    eventually(lambda: "create events EvictionWaitSkipped" in world.asked)
    assert world.requests() == []


def test_release_annotation_admits_the_pod_despite_an_active_responder(world, site):
    begin(world, site)
    world.patch_hold(metadata={"annotations": {RELEASE_ANNOTATION: "true"}})
    eventually(lambda: is_admitted(site))


def test_call_without_the_secret_learns_no_policy_and_starts_no_clock(world, tmp_path):
    def answer():
        denied = call(site)
        causes = denied.response["status"]["details"]["causes"]
        return denial(denied), causes, sorted(denied.response)

    put_runner(world)
    with gated(tmp_path, world, gate_secret="s" * 40) as site:
        eventually(lambda: "start.gate.usher.dev failed" in denial(call(site)))
        message, causes, fields = for_policy = answer()
        advance(world, hours=48)
        assert answer() == for_policy
    assert "busy" not in message
    assert (causes, fields, world.writes()) == ([], ["allowed", "status", "uid"], [])


@pytest.mark.parametrize(
    ("fault", "cause"),
    [
        ("rejected", "cannot write the pod's EvictionHold"),
        ("slow", "still being recorded"),
    ],
)
def test_denial_shows_no_limit_while_the_hold_cannot_be_stored(world, tmp_path, fault, cause):
    put_runner(world)
    world.failure = Forbidden("no", "create evictionholds") if fault == "rejected" else None
    world.is_slow = fault == "slow"
    with gated(tmp_path, world) as site:
        eventually(lambda: cause in denial(call(site)))
        first = denial(call(site))
        advance(world, hours=48)
        assert denial(call(site)) == first
        assert "busy=true; no limit is running: " in first
        failures = site.metric("usher_webhook_gate_hold_write_failures_total")
        assert bool(failures) == (fault == "rejected")
        world.is_slow = False


def test_expired_hold_in_a_stale_cache_does_not_release_the_pod(world, site):
    put_runner(world)
    retry_hourly(world, site, hours=4)
    world.stalled.add(HOLDS)
    world.delete(HOLDS, world.holds()[0])
    assert "20:00:00Z at most" in denial(call(site))


def old_request(requester, start):
    annotations = {
        old_hold_format.WAIT_REASON_ANNOTATION: "busy",
        old_hold_format.WAIT_START_ANNOTATION: start,
    }
    labels = {GATE_LABEL: "true", old_hold_format.HELD_LABEL: "true"}
    metadata = {"name": f"gate-{POD_UID}", "namespace": "default", "uid": "old"}
    target = {"pod": {"name": "web-0", "uid": POD_UID}}
    return {
        "metadata": metadata | {"labels": labels, "annotations": annotations},
        "spec": {"requester": requester, "intent": "Withdrawn", "target": target},
    }


@pytest.mark.parametrize(
    ("requester", "start", "limit"),
    [
        (GATE_REQUESTER, "2026-07-01T11:00:07Z", "15:00:07Z"),
        ("tenant.acme.io/x", "2020-01-01T00:00:00Z", "16:00:00Z"),
        ("tenant.acme.io/x", "2099-01-01T00:00:00Z", "16:00:00Z"),
    ],
)
def test_hold_start_is_taken_from_an_old_request_only_if_the_gate_created_it(
    world, tmp_path, requester, start, limit
):
    put_runner(world)
    world.put(EVICTION_REQUESTS, old_request(requester, start))
    with gated(tmp_path, world) as site:
        eventually(lambda: f"2026-07-01T{limit} at most" in denial(call(site)))
        eventually(world.holds)
    assert world.holds()[0]["status"]["limitTime"] == f"2026-07-01T{limit}"


def fail_eviction(world):
    """Fail the Eviction, and then its request, of which the Eviction watch sees nothing."""
    world.put(EVICTIONS, ended())
    world.bookmarks = False
    (request,) = world.requests()
    generation, conditions = request["metadata"]["generation"], ended()["status"]["conditions"]
    status = {"observedGeneration": generation, "conditions": conditions}
    world.put(EVICTION_REQUESTS, merged(request, {"status": status}))


def test_pod_is_admitted_after_its_eviction_fails_without_waiting_for_a_watch_bookmark(world, site):
    begin(world, site)
    fail_eviction(world)
    eventually(lambda: is_admitted(site))


def test_busy_pod_with_only_the_surge_responder_stays_held_after_its_eviction_fails(world, site):
    begin(world, site)
    fail_eviction(world)
    eventually(lambda: is_admitted(site))
    put_runner(world, SURGE_RESPONDER)
    assert "busy=true" in denial(call(site))


@pytest.mark.parametrize(("state", "intent"), [("Active", "Eviction"), ("Inactive", "Withdrawn")])
def test_pod_that_is_busy_again_keeps_a_surge_that_has_started(world, site, state, intent):
    put_runner(world, SURGE_RESPONDER, busy=False)
    assert hold_message(call(site))
    eventually(world.requests)
    world.grant()
    eviction = under_way()
    eviction["status"] = {"targetResponders": [{"name": SURGE_RESPONDER, "state": state}]}
    world.put(EVICTIONS, eviction)
    if state == "Active":  # the pod's watch could overtake that of the Evictions
        eventually(lambda: f"responder {SURGE_RESPONDER}" in hold_message(call(site)))
    put_runner(world, SURGE_RESPONDER)
    advance(world, minutes=1)
    eventually(lambda: "busy=true" in call(site).response["status"]["message"])
    noted = format_time(world.time.moment)
    if state == "Active":
        eventually(lambda: denial(call(site)) and noted in annotations(world).values())
    eventually(lambda: world.requests()[0]["spec"]["intent"] == intent)


def test_pod_with_invalid_responders_is_held(world, site):
    put_runner(world, annotations={RESPONDERS_ANNOTATION: "{"})
    assert "busy=true" in denial(call(site))


def test_cluster_policy_follows_namespace_labels(world, site):
    put_policy(world, {}, CLUSTER_POLICIES, namespaceSelector={"matchLabels": {"tier": "ci"}})
    world.put(NAMESPACES, {"metadata": {"name": "default", "labels": {"tier": "ci"}}})
    put_runner(world, busy=False)
    eventually(lambda: not is_admitted(site))
    world.put(NAMESPACES, {"metadata": {"name": "default", "labels": {"tier": "web"}}})
    eventually(lambda: is_admitted(site))


@pytest.mark.parametrize("fault", ["forbidden", "closed at once"])
def test_policies_are_listed_if_they_cannot_be_watched(world, tmp_path, monkeypatch, fault):
    world.watches_policies = fault != "forbidden"
    world.closed = {POLICIES}
    monkeypatch.setattr(informer, "_FIRST_BACKOFF", 10_000)  # so that no relist finds the policy
    monkeypatch.setattr(informer, "_MAX_BACKOFF", 10_000)
    put_runner(world, busy=False)
    with gated(tmp_path, world) as site:
        assert is_admitted(site)
        put_policy(world, {})
        eventually(lambda: not is_admitted(site))


@pytest.mark.parametrize("responders", [(), (WAIT_RESPONDER,)])
def test_gate_that_may_not_list_policies_names_the_permission(world, tmp_path, responders):
    world.forbidden = {POLICIES}
    put_runner(world, *responders)
    with gated(tmp_path, world) as site:
        assert "the permission to list responderpolicies is missing" in denial(call(site))


@pytest.mark.parametrize("responders", [(), (FAILOVER,)])
def test_policy_holds_until_its_limit_without_the_lifecycle_api(world, tmp_path, responders):
    world.served = False
    put_runner(world, *responders)
    with gated(tmp_path, world) as site:
        retry_hourly(world, site, hours=4)
        response = call(site).response
    assert response["allowed"]
    assert ("evicted without its responders" in str(response.get("warnings"))) is bool(responders)
    assert world.requests() == []


def test_passed_http_probe_releases_the_pod_for_a_few_seconds(world, tmp_path):
    put_policy(world, {"until": {"httpGet": {"port": "admin", "path": "/safe"}}})
    put_runner(world)
    with gated(tmp_path, world) as site:
        assert "(until.httpGet is off" in denial(call(site))
        eventually(world.holds)
    (tmp_path / "on").mkdir()
    with gated(tmp_path / "on", world, policy=installed(probes=True)) as site:
        world.patch_hold(status={"probeProblem": "it answered 503"})
        eventually(lambda: "port admin answers 200 (it answered 503)" in denial(call(site)))
        world.patch_hold(status={"probeProblem": None, "probePassedTime": format_time(NOW)})
        eventually(lambda: is_admitted(site))
        advance(world, seconds=10)
        assert "(no recent answer)" in denial(call(site))


@pytest.mark.parametrize(("age", "code"), [(10, 404), (100, 429)])
def test_late_eviction_retry_gets_404_only_if_the_pod_was_recreated_recently(
    world, site, age, code
):
    put_runner(world)
    assert denial(call(site))
    eventually(world.holds)
    advance(world, minutes=4)
    created = format_time(world.time.moment - timedelta(seconds=age))
    put_runner(world, uid=OTHER_UID, creationTimestamp=created)
    eventually(lambda: "16:00:00Z" not in call(site).response["status"]["message"])
    assert denial(call(site), code)


# --- pods without responders beside pods with some -----------------------------------------------


def put_plain_pod(world, name, app):
    world.put_pod(metadata={"name": name, "uid": f"uid-{name}", "labels": {"app": app}})


@pytest.mark.parametrize("responder", [FAILOVER, SURGE_RESPONDER])
def test_pod_is_queued_only_if_its_pdb_selects_a_pod_with_responders(
    tmp_path, monkeypatch, responder
):
    monkeypatch.setattr("webhook.gate.shared_pdbs._MEMBERS_SECONDS", inf)
    world = World()
    for app in ("db", "web"):
        spec = {"selector": {"matchLabels": {"app": app}}}
        world.put(
            DISRUPTION_BUDGETS, {"metadata": {"name": app, "namespace": "default"}, "spec": spec}
        )
        put_plain_pod(world, f"{app}-1", app)
    world.put_pod(responder, metadata={"labels": {"app": "db"}})
    world.put_pod(WAIT_RESPONDER, metadata={"name": "web-2", "labels": {"app": "web"}})
    with gated(tmp_path, world) as site:
        assert is_admitted(site, pod="web-1")
        assert is_admitted(site, pod="web-1")
        assert world.asked.count("list pods app=web") == 1
        assert "other pods of PodDisruptionBudget db" in denial(call(site, pod="db-1"))
        eventually(world.requests)
        assert QUEUED_ANNOTATION in annotations(world)


# --- successors ---------------------------------------------------------------------------------


@pytest.mark.parametrize(("cordoned_seconds_ago", "code"), [(60, 404), (-30, 429)])
def test_retry_for_a_pod_recreated_on_its_node_gets_404_unless_the_node_was_cordoned_again(
    world, site, cordoned_seconds_ago, code
):
    begin(world, site)
    world.put(EVICTIONS, under_way(EVICTOR))
    eventually(lambda: is_admitted(site))
    time = format_time(NOW - timedelta(seconds=cordoned_seconds_ago))
    managed = [{"time": time, "fieldsV1": {"f:spec": {"f:unschedulable": {}}}}]
    metadata = {"name": "node-0", "managedFields": managed}
    world.put(NODES, {"metadata": metadata, "spec": {"unschedulable": True}})
    world.put_pod(FAILOVER, metadata={"uid": OTHER_UID})
    assert call(site).response["status"]["code"] == code


def test_caller_that_was_already_denied_for_the_recreated_pod_never_gets_404(world, site):
    begin(world, site)
    world.put(EVICTIONS, under_way(EVICTOR))
    eventually(lambda: is_admitted(site))
    world.put(NODES, {"metadata": {"name": "node-1"}, "spec": {"unschedulable": True}})
    world.put_pod(FAILOVER, metadata={"uid": OTHER_UID}, spec={"nodeName": "node-1"})
    assert hold_message(call(site))
    eventually(lambda: len(world.requests()) == 2)
    world.put(NODES, {"metadata": {"name": "node-1"}, "spec": {}})
    assert hold_message(call(site))
