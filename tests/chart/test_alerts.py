"""Each alert fires for its fault and for no other, and none fires on a healthy installation."""

import json
import re

import pytest
import yaml

from rules.rule_parts.grants import EXPIRY_NOTICE
from tests.chart.cluster import CHART
from tests.chart.matrix import MATRIX
from tests.chart.promtool import (
    AGENT,
    API_SERVER,
    DAY,
    FAULT_MINUTE,
    LEADER,
    STANDBY,
    WEBHOOK,
    Metrics,
    becomes,
    ends,
    grows,
    rules,
    target,
)
from tests.docs.answer import Answer
from tests.examples.shell import page
from tools.generate.rendering import render

pytestmark = pytest.mark.e2e

HOUR = 3600
NODE_HEALTH = {"controller": {"nodeHealth": {"enabled": True}}}
"""The values with which the chart has every alert."""
ZONE = {"region": "eu-1", "zone": "a"}
DURATION = "usher_webhook_request_duration_seconds"
FAILED_OPEN = "apiserver_admission_webhook_fail_open_count"
REJECTED = "apiserver_admission_webhook_rejection_count"
OLDEST_EVICTION = "usher_controller_oldest_active_eviction_seconds"
OLDEST_REQUEST = "usher_controller_node_health_oldest_request_seconds"
STORED = "usher_controller_stored_objects"
CONTROLLER_READS = "usher_controller_reading_failures_total"
WEBHOOK_READS = "usher_webhook_gate_reading_failures_total"
VIOLATIONS = "usher_webhook_namespace_violations_total"
LIFTED = "usher_controller_outage_protection_lifted"
OUTCOMES = "usher_controller_pod_outcomes_total"
BUNDLE_WRITES = "usher_certs_ca_bundle_writes_total"
AGENTS = [target(f"usher-{index}", "certs-health") for index in range(3)]
CONFIGURATIONS = 9
"""How many webhook configurations the chart has by default."""


def series(metric, scraped, value, **labels):
    return lambda metrics: metrics.set(metric, scraped, value, **labels)


def appears(value):
    return becomes(value, before=None)


def alternates(value):
    return lambda now: value if now >= FAULT_MINUTE and now % 2 else 0


def stopped_zone(metrics):
    metrics.set("usher_controller_node_health_zone_queue_length", LEADER, appears(3), **ZONE)
    metrics.set("usher_controller_node_health_zone_eviction_rate", LEADER, appears(0), **ZONE)


def fresh(per_minute):
    """A labeled counter, which has no series before its first event."""
    return grows(per_minute, before=None)


def violations(value, enforcement="deny", namespace="shop"):
    labels = {"resource_namespace": namespace, "rule": "response-budget"}
    return series(VIOLATIONS, WEBHOOK, value, enforcement=enforcement, **labels)


def grant_that_ends_in(seconds):
    metric = "usher_webhook_grant_expiry_timestamp_seconds"
    return series(metric, WEBHOOK, seconds, grant="ledger-migration")


FAULTS = [
    ("UsherGrantExpires", grant_that_ends_in(EXPIRY_NOTICE.total_seconds())),
    ("UsherGrantExpires", grant_that_ends_in(-DAY)),
    ("UsherWritesDenied", violations(fresh(1))),
    # A ReplicaSet's controller at its longest delay
    ("UsherWritesDenied", violations(lambda now: 1 + now * 60 // 1000)),
    ("UsherWebhookAbsent", lambda metrics: metrics.remove(WEBHOOK)),
    ("UsherCrashes", series("up", STANDBY, becomes(0, before=1))),
    ("UsherCrashes", series("up", STANDBY, lambda now: int(now % 5 > 0))),
    ("UsherCrashes", series("up", target("usher-2", "certs-health"), appears(0))),
    ("UsherWebhookErrors", series("usher_webhook_errors_total", WEBHOOK, fresh(5), code="500")),
    ("UsherWebhookOverloaded", series("usher_webhook_shed_total", WEBHOOK, grows(1))),
    ("UsherWebhookSlow", lambda metrics: metrics.observe(DURATION, WEBHOOK, 2, webhook="gate")),
    ("UsherWebhookSlow", lambda metrics: metrics.observe(DURATION, WEBHOOK, 2, webhook="mutating")),
    (
        "UsherWebhookSlow",
        lambda metrics: metrics.observe(DURATION, WEBHOOK, 4, webhook="validating"),
    ),
    (
        "UsherGateHoldsLong",
        series("usher_webhook_gate_longest_hold_seconds", WEBHOOK, appears(2.1 * HOUR)),
    ),
    (
        "UsherPolicyHoldsLong",
        series("usher_webhook_gate_longest_wait_seconds", WEBHOOK, appears(6.1 * HOUR)),
    ),
    (
        "UsherHoldWritesFail",
        series("usher_webhook_gate_hold_write_failures_total", WEBHOOK, fresh(1), kind="Denied"),
    ),
    (
        "UsherHoldWritesFail",
        series(
            "usher_controller_writes_total",
            LEADER,
            fresh(1),
            resource="evictionholds",
            result="Denied",
        ),
    ),
    (
        "UsherCertificateExpires",
        lambda metrics: metrics.renew_as_the_agent("leaf", 90 * DAY, late=8 * DAY),
    ),
    (
        "UsherAuthorityExpires",
        lambda metrics: metrics.renew_as_the_agent("ca", 365 * DAY, late=31 * DAY),
    ),
    (
        "UsherCaBundleOutOfSync",
        series("usher_certs_ca_bundle_in_sync", AGENT, appears(0), name="usher-gate"),
    ),
    ("UsherCaBundleOutOfSync", series(BUNDLE_WRITES, AGENT, grows(12))),
    (
        "UsherRegistrationBroken",
        series("usher_certs_registration_broken", AGENT, appears(1), cause="no-answer"),
    ),
    ("UsherCertificateAgentAbsent", lambda metrics: metrics.remove(AGENT)),
    ("UsherNoLeader", lambda metrics: metrics.remove(LEADER)),
    ("UsherNoLeader", lambda metrics: metrics.remove({"endpoint": "control-health"})),
    ("UsherTwoLeaders", series("usher_controller_lease_held", STANDBY, appears(1))),
    ("UsherPaused", series("usher_controller_paused", LEADER, appears(1))),
    (
        "UsherWatchSilent",
        series("usher_controller_watch_age_seconds", STANDBY, appears(601), resource="nodes"),
    ),
    (
        "UsherWatchStalled",
        series(CONTROLLER_READS, STANDBY, appears(1), resource="pods", kind="Silent"),
    ),
    (
        "UsherWatchStalled",
        series(WEBHOOK_READS, WEBHOOK, becomes(3, before=2), resource="namespaces", kind="Silent"),
    ),
    (
        "UsherWorkFails",
        series("usher_controller_failures_total", LEADER, fresh(1), work="evictor", kind="bug"),
    ),
    (
        "UsherQueueSlow",
        lambda metrics: metrics.observe(
            "usher_controller_queue_wait_seconds", LEADER, 20, work="a"
        ),
    ),
    (
        "UsherEvictionOverdue",
        series(OLDEST_EVICTION, LEADER, appears(2.1 * HOUR), target_namespace="shop"),
    ),
    ("UsherOutageProtectionLifted", series(LIFTED, LEADER, appears(1), resource_namespace="shop")),
    ("UsherObjectsPileUp", series(STORED, LEADER, appears(20001), resource="evictions")),
    ("UsherControllerMemory", series("process_resident_memory_bytes", STANDBY, appears(230e6))),
    (
        "UsherAdmissionPolicyMissing",
        series("usher_controller_admission_policy_missing", LEADER, appears(1), policy="usher-a"),
    ),
    (
        "UsherZoneDisrupted",
        series("usher_controller_node_health_zone_state", LEADER, appears(1), state="full", **ZONE),
    ),
    ("UsherNodesWait", stopped_zone),
    ("UsherNodePodsStay", series(OLDEST_REQUEST, LEADER, appears(1900))),
    ("UsherClockWrong", series("usher_controller_clock_ahead_seconds", STANDBY, appears(-45))),
    ("UsherClockWrong", series("usher_controller_clock_ahead_seconds", STANDBY, alternates(-45))),
]
SINGLE_EVENTS = {
    "UsherWebhookFailsOpen": (FAILED_OPEN, API_SERVER, {"name": "gate.usher.dev"}),
    "UsherWebhookUnreachable": (
        REJECTED,
        API_SERVER,
        {"name": "validate.usher.dev", "error_type": "calling_webhook_error"},
    ),
    "UsherCertificateUnusable": ("usher_webhook_certificate_reload_failures_total", WEBHOOK, {}),
    "UsherPodsUnprepared": (
        OUTCOMES,
        LEADER,
        {"outcome": "unprepared", "resource_namespace": "shop"},
    ),
    "UsherPlannedWriteRefused": ("usher_controller_planned_writes_refused_total", LEADER, {}),
}
"""The alerts for which one event is enough, with their counters."""


def test_every_alert_is_covered_by_a_simulated_fault():
    (group,) = rules(NODE_HEALTH)["groups"]
    assert {each["alert"] for each in group["rules"]} == {*dict(FAULTS), *SINGLE_EVENTS}


@pytest.mark.parametrize(("alert", "fault"), FAULTS, ids=[alert for alert, _ in FAULTS])
def test_fault_raises_only_its_own_alert(alert, fault):
    metrics = Metrics(minutes=80 if alert in ("UsherPaused", "UsherWritesDenied") else 45)
    fault(metrics)
    assert metrics.fired(NODE_HEALTH) == {alert}


def count_single_events(metrics, value, **changes):
    """Set the counters of SINGLE_EVENTS. ``changes`` replace labels of their targets."""
    for metric, scraped, labels in SINGLE_EVENTS.values():
        metrics.set(metric, scraped | changes, value, **labels)


def start_processes(metrics, **changes):
    for scraped in (API_SERVER, WEBHOOK, LEADER):
        started = becomes(60 * FAULT_MINUTE - 30, before=None if changes else -DAY)
        metrics.set("process_start_time_seconds", scraped | changes, started)


@pytest.mark.parametrize("before", [0, 5, None], ids=["zero", "earlier-events", "no-series"])
def test_single_event_raises_its_alert(before):
    metrics = Metrics()
    count_single_events(metrics, becomes((before or 0) + 1, before))
    assert metrics.fired() == SINGLE_EVENTS.keys()


def test_event_before_the_first_scrape_of_a_new_pod_raises_its_alert():
    metrics = Metrics()
    start_processes(metrics, instance="new")
    count_single_events(metrics, appears(1), instance="new")
    assert metrics.fired() == SINGLE_EVENTS.keys()


def test_alert_fires_if_a_counter_reaches_its_previous_value_again_after_a_restart():
    metrics = Metrics()
    start_processes(metrics)
    count_single_events(metrics, 1)
    assert metrics.fired() == SINGLE_EVENTS.keys()


def test_old_events_raise_no_alert_when_prometheus_starts_or_scrapes_again():
    metrics, gap = Metrics(), range(20, 23)
    count_single_events(metrics, lambda now: ends(3, gap.start)(now) if now in gap else 3)
    for scraped in (API_SERVER, WEBHOOK, LEADER):
        metrics.set("up", scraped, lambda now: int(now not in gap))
    assert metrics.fired() == set()


def test_grant_raises_no_alert_before_the_webhook_warns_of_it():
    metrics = Metrics()
    grant_that_ends_in(EXPIRY_NOTICE.total_seconds() + HOUR)(metrics)
    assert metrics.fired() == set()


def test_warnings_and_short_denials_raise_no_alert():
    metrics = Metrics(minutes=80)
    for mode in ("warn", "audit"):
        violations(fresh(5), mode)(metrics)
    violations(lambda now: fresh(5)(min(now, FAULT_MINUTE + 5)))(metrics)
    violations(becomes(1, before=None, minute=FAULT_MINUTE + 20), namespace="other")(metrics)
    assert metrics.fired() == set()


def test_dashboard_tells_a_denied_namespace_from_a_warned_one():
    metrics = Metrics()
    violations(appears(1))(metrics)
    violations(appears(1), "warn", "warned")(metrics)
    (query,) = dashboard_queries("Violations by namespace and mode")
    query = re.sub(r"\$(namespace|job)", ".*", query).replace("$__range", "40m")
    assert metrics.label_values(query, "resource_namespace") == {"shop", "warned"}
    assert metrics.label_values(query, "enforcement") == {"deny", "warn"}


def count_outcomes(metrics, **namespaces):
    for namespace, outcome in namespaces.items():
        metrics.set(OUTCOMES, LEADER, fresh(1), outcome=outcome, resource_namespace=namespace)


def test_only_unprepared_pods_outside_the_ignored_namespaces_raise_an_alert():
    metrics = Metrics()
    count_outcomes(metrics, shop="prepared", db="not-replaced", ci="unprepared")
    rule = {"enabled": True, "ignoredNamespaces": ["ci"]}
    assert metrics.fired({"metrics": {"prometheusRule": rule}}) == set()
    assert metrics.fired() == {"UsherPodsUnprepared"}


def test_label_that_is_meant_to_stay_raises_no_alert():
    metrics = Metrics(minutes=45)
    metrics.set(LIFTED, LEADER, appears(1), resource_namespace="ci")
    rule = {"enabled": True, "ignoredNamespaces": ["ci"]}
    assert metrics.fired({"metrics": {"prometheusRule": rule}}) == set()
    assert metrics.fired() == {"UsherOutageProtectionLifted"}


def test_dashboard_names_the_namespaces_whose_pods_did_not_go_prepared():
    metrics = Metrics()
    count_outcomes(metrics, shop="prepared", db="not-replaced", ci="unprepared")
    _, query = dashboard_queries("Outcomes of pods")
    query = re.sub(r"\$(namespace|job)", ".*", query).replace("$__rate_interval", "5m")
    assert metrics.label_values(query, "resource_namespace") == {"db", "ci"}


def dashboard_queries(title):
    panels = json.loads((CHART / "files" / "dashboard.json").read_bytes())["panels"]
    (panel,) = (each for each in panels if each["title"] == title)
    return [each["expr"] for each in panel["targets"]]


@pytest.mark.parametrize(
    ("requests", "errors", "shown"),
    [(grows(100), None, "== 0"), (7, 1, "== 0"), (grows(100), grows(5), "> 0.04")],
    ids=["healthy", "idle-after-an-error", "failing"],
)
def test_dashboard_shows_the_share_of_errors_even_if_it_is_zero(requests, errors, shown):
    metrics = Metrics()
    metrics.set("usher_webhook_requests_total", WEBHOOK, requests)
    metrics.set("usher_webhook_errors_total", WEBHOOK, errors, code="500")
    (query,) = dashboard_queries("Errors")
    query = re.sub(r"\$(namespace|job)", ".*", query)
    labeled = f'label_replace(({query}) {shown}, "shown", "yes", "", "")'
    assert metrics.label_values(labeled, "shown") == {"yes"}


def test_dashboard_shows_no_share_of_errors_if_no_webhook_is_scraped():
    (query,) = dashboard_queries("Errors")
    query = re.sub(r"\$(namespace|job)", "not-scraped", query)
    labeled = f'label_replace(absent({query}), "empty", "yes", "", "")'
    assert Metrics().label_values(labeled, "empty") == {"yes"}


def test_api_server_alerts_and_panels_cover_every_webhook_of_the_chart_and_no_other():
    (group,) = rules({})["groups"]
    queries = [each["expr"] for each in group["rules"]] + dashboard_queries("Failed webhook calls")
    patterns = set(re.findall(r'{name=~"(.*?)"', "".join(queries)))
    registration = {"pods": {"policies": True}, "gate": {"failClosed": True}}
    names = {
        hook["name"]
        for version in ("1.30.0", "1.37.0")
        for each in render({"registration": registration}, f"--kube-version={version}").objects
        for hook in each.get("webhooks", ())
    }
    assert len(names) > 5
    (pattern,) = patterns
    assert {name for name in {*names, "gate.acme.io"} if re.fullmatch(pattern, name)} == names


@pytest.mark.parametrize(
    "case",
    [
        pytest.param(case, marks=() if case in ("defaults", "metrics") else pytest.mark.exhaustive)
        for case in MATRIX
    ],
)
def test_healthy_installation_raises_no_alert(case):
    metrics = Metrics()
    for webhook in ("gate", "mutating", "validating"):
        metrics.observe(DURATION, WEBHOOK, 0.05, webhook=webhook)
    metrics.set("usher_webhook_errors_total", WEBHOOK, fresh(50), code="404")
    metrics.set("usher_controller_failures_total", LEADER, fresh(1), kind="Conflict")
    metrics.set(CONTROLLER_READS, LEADER, fresh(1), resource="pods", kind="Gone")
    metrics.set(WEBHOOK_READS, WEBHOOK, fresh(1), resource="namespaces", kind="Gone")
    metrics.set(REJECTED, API_SERVER, fresh(1), name="gate.usher.dev", error_type="no_error")
    assert metrics.fired(MATRIX[case]) == set()


def test_pods_that_start_and_stop_slowly_raise_no_alert():
    metrics = Metrics()
    starting, stopping = target("new", "control-health"), target("old", "control-health")
    metrics.set("up", starting, lambda now: None if now < 15 else int(now >= 18))
    metrics.set("up", stopping, lambda now: ends(int(now < 15), minute=25)(now))
    assert (
        metrics.fired({"webhook": {"drainSeconds": 600}, "terminationGracePeriodSeconds": 660})
        == set()
    )


def test_both_monitors_together_raise_no_alert():
    metrics = Metrics()
    metrics.set(STORED, LEADER, 15000, resource="evictions")
    metrics.scrape_twice()
    monitors = {name: {"enabled": True} for name in ("serviceMonitor", "podMonitor")}
    assert metrics.fired({"metrics": monitors}) == set()


def scraped_every(monitor, minutes):
    return {"metrics": {monitor: {"enabled": True, "endpoint": {"interval": f"{minutes}m"}}}}


@pytest.mark.parametrize(("monitor", "minutes"), [("serviceMonitor", 5), ("podMonitor", 15)])
def test_new_leader_between_rare_scrapes_raises_no_alert(monitor, minutes):
    metrics = Metrics()
    metrics.scrape_minutes = minutes
    metrics.set("usher_controller_lease_held", LEADER, becomes(0, before=1))
    metrics.set("usher_controller_lease_held", STANDBY, becomes(1, minute=FAULT_MINUTE + 1))
    assert metrics.fired(scraped_every(monitor, minutes)) == set()


def test_rates_have_enough_samples_with_rare_scrapes():
    metrics = Metrics()
    metrics.scrape_minutes = 5
    metrics.set("usher_webhook_shed_total", WEBHOOK, grows(1))
    assert metrics.fired(scraped_every("serviceMonitor", 5)) == {"UsherWebhookOverloaded"}


def write_bundles(metrics, minutes, writes, restarts=()):
    """Have three agents take turns to make ``writes`` in each of these ``minutes``.

    Their counters start again in the minutes of ``restarts``.
    """
    for index, agent in enumerate(AGENTS):
        own = minutes[index :: len(AGENTS)]

        def total(now, own=own):
            start = max((minute for minute in restarts if minute <= now), default=0)
            return writes * sum(start <= minute <= now for minute in own)

        metrics.set(BUNDLE_WRITES, agent, total)


@pytest.mark.exhaustive
@pytest.mark.parametrize("restarts", [(), (20, 26, 50)], ids=["steady", "restarting"])
@pytest.mark.parametrize(
    ("period", "writes", "fires_after"),
    [(1, 36, 16), (1, 1, 16), (4, 1, 16), (5, CONFIGURATIONS, 65), (10, 1, 65), (14, 1, 65)],
)
def test_overwritten_ca_bundle_raises_its_alert_although_it_looks_in_sync(
    period, writes, fires_after, restarts
):
    metrics = Metrics(minutes=FAULT_MINUTE + fires_after)
    write_bundles(metrics, range(FAULT_MINUTE, metrics.minutes + 1, period), writes, restarts)
    assert metrics.firing() == {"UsherCaBundleOutOfSync"}


def test_alert_for_an_overwritten_ca_bundle_ends_after_the_last_repair():
    metrics = Metrics(minutes=120)
    write_bundles(metrics, range(FAULT_MINUTE, 101), 36)
    assert (metrics.fired(), metrics.firing()) == ({"UsherCaBundleOutOfSync"}, set())


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("rollouts", "ca_changes"),
    [
        pytest.param([1, 2], [], id="installation-with-a-new-prometheus"),
        pytest.param([15, 16, 20, 21], [], id="installation-and-upgrade"),
        pytest.param([15, 29, 43, 57], [], id="several-upgrades"),
        pytest.param([], [15, 19], id="rotation-that-distrusts-the-old-ca"),
        pytest.param([15, 20], [25, 29, 33, 37], id="installation-upgrade-and-two-rotations"),
        pytest.param([], range(5, 90, 10), id="short-lived-ca"),
    ],
)
def test_expected_ca_bundle_writes_raise_no_alert(rollouts, ca_changes):
    metrics = Metrics(minutes=90)
    write_bundles(metrics, [*rollouts, *ca_changes], CONFIGURATIONS, restarts=rollouts[::2])
    for agent in AGENTS:
        metrics.set(
            "usher_certs_authorities",
            agent,
            lambda now: 1 + sum(minute <= now for minute in ca_changes) % 2,
        )
    assert metrics.fired() == set()


@pytest.mark.parametrize(
    ("minutes", "expected"), [([15, 30], set()), (range(15, 90), {"UsherCaBundleOutOfSync"})]
)
def test_only_lasting_ca_bundle_writes_raise_the_alert_with_rare_scrapes(minutes, expected):
    metrics = Metrics(minutes=90)
    metrics.scrape_minutes = 5
    write_bundles(metrics, minutes, CONFIGURATIONS)
    assert metrics.fired(scraped_every("serviceMonitor", 5)) == expected


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize("hours", [1, 6])
def test_short_lifetimes_raise_an_alert_only_if_the_renewal_is_late(hours, is_late):
    metrics = Metrics()
    for certificate in ("leaf", "ca"):
        metrics.renew_as_the_agent(certificate, hours * HOUR, late=is_late * hours * HOUR / 3)
    own = {"leafLife": f"{hours}h", "caLife": f"{hours}h"}
    expected = {"UsherCertificateExpires", "UsherAuthorityExpires"} if is_late else set()
    assert metrics.fired({"certificates": {"own": own}}) == expected


def test_certificate_that_waits_for_a_new_ca_raises_no_alert():
    metrics = Metrics()
    metrics.renew_as_the_agent("leaf", 90 * DAY, late=10 * DAY)
    assert metrics.fired({"certificates": {"own": {"wait": "10d"}}}) == set()


@pytest.mark.parametrize(("days_left", "expected"), [(10, set()), (7, {"UsherCertificateExpires"})])
def test_cert_manager_certificate_raises_an_alert_only_after_its_renew_before_time(
    days_left, expected
):
    metrics = Metrics()
    metrics.renew("leaf", 90 * DAY, (90 - days_left) * DAY)
    certificates = {"source": "cert-manager", "certManager": {"renewBefore": "240h"}}
    assert metrics.fired({"certificates": certificates}) == expected


@pytest.mark.parametrize(
    ("alert", "controller", "metric", "labels", "limit"),
    [
        ("UsherEvictionOverdue", {"gatePatience": "3h"}, OLDEST_EVICTION, {}, 3 * HOUR + 6000),
        (
            "UsherNodePodsStay",
            {"nodeHealth": {"enabled": True, "lead": "1h"}},
            OLDEST_REQUEST,
            {},
            1.5 * HOUR,
        ),
        (
            "UsherObjectsPileUp",
            {"resources": {"limits": {"memory": "1Gi"}}},
            STORED,
            {"resource": "evictions"},
            80000,
        ),
    ],
)
def test_alert_thresholds_follow_the_controllers_chart_values(
    alert, controller, metric, labels, limit
):
    metrics = Metrics()
    for value, expected in ((limit, set()), (limit + 1, {alert})):
        metrics.set(metric, LEADER, value, **labels)
        assert metrics.fired({"controller": controller}) == expected


@pytest.mark.parametrize("webhook", ["validating", "mutating", "gate"])
def test_slow_webhook_raises_its_alert_with_the_longest_timeout(webhook):
    metrics = Metrics()
    metrics.observe(DURATION, WEBHOOK, 20, webhook=webhook)
    timeouts = {name: {"timeoutSeconds": 30} for name in ("validating", "mutating", "gate")}
    assert metrics.fired({"registration": timeouts}) == {"UsherWebhookSlow"}


def test_documented_values_turn_on_the_alerts_and_the_dashboard():
    (values,) = Answer("install.md", "Turn on the alerts").blocks("yaml")
    rendered = render(yaml.safe_load(values))
    assert rendered.code == 0, rendered.errors
    assert rendered.all("ServiceMonitor")
    assert rendered.all("PrometheusRule")
    assert [each for each in rendered.all("ConfigMap") if "dashboard" in each["metadata"]["name"]]


def test_chart_accepts_the_values_that_each_runbook_sets():
    sections = re.split(r"^#+ ", page("alerts.md"), flags=re.MULTILINE)
    settings = [re.findall(r"`([a-z][\w.]+=\w+)`", each) for each in sections]
    settings = [each for each in settings if each]
    assert settings
    for each in settings:
        found = render({}, *(f"--set={setting}" for setting in each))
        assert found.code == 0, found.errors
