"""Warnings about valid policies that will not do what they say, and policies' status."""

import dataclasses
import json
import random
from datetime import UTC, datetime, timedelta

import pytest
from msgspec import to_builtins
from msgspec.structs import replace

from drain.hold.conditions import policy_waits
from rules.field import Path
from rules.model.api import Pod
from rules.model.decode import decode_model
from rules.model.hold_record import ConditionKind
from rules.model.policies import (
    SURGE_RESPONDER,
    WAIT_RESPONDER,
    WEEKDAYS,
    ClusterResponderPolicy,
    MaintenanceWindow,
    ResponderPolicy,
)
from rules.policy.conditions.condition import WaitingPod
from rules.policy.conditions.windows import longest_gap
from rules.policy.wait import validate_wait
from rules.rule_parts.installation import Installation
from rules.text.durations import policy_duration
from rules.warnings.empty_fields import find_empty_fields, read_stored_policy
from rules.warnings.policies import (
    admission_warnings,
    pod_warnings,
    policy_warnings,
    surge_label_warnings,
)
from rules.warnings.policy_status import SelectedPods, plan_status
from rules.warnings.slips import find_slips

NOW = datetime(2026, 7, 1, 12, tzinfo=UTC)
FAILOVER = {"name": "db.acme.io/failover", "priority": 5000}
SATURDAY = {"days": ["Sat"], "from": "02:00", "for": "3h"}
PROBE = {"atMost": "1h", "until": {"httpGet": {"port": "admin"}}}
KEEP = {"atMost": "10m", "keepAvailable": True}
NAME_LABEL = "kubernetes.io/metadata.name"
ALL_ON = Installation(pod_policies=True, probes=True, surge=True, wait_limit=timedelta(days=365))
EXCLUDING = dataclasses.replace(ALL_ON, excluded_namespaces=("kube-system",))


def policy(namespace="shop", **spec):
    model = ResponderPolicy if namespace else ClusterResponderPolicy
    metadata = {"name": "p", "namespace": namespace, "generation": 2}
    return decode_model(model, {"metadata": metadata, "spec": {"podSelector": {}, **spec}})


def surge(priority):
    return {"name": SURGE_RESPONDER, "priority": priority}


def reasons(subject, **installation):
    warnings = policy_warnings(subject, dataclasses.replace(ALL_ON, **installation))
    return [each.reason for each in warnings]


@pytest.mark.parametrize(
    ("spec", "installation", "wanted"),
    [
        ({}, {}, ["NothingToDo"]),
        ({"wait": KEEP}, {}, []),
        ({"wait": KEEP}, {"surge": None}, []),
        ({"wait": KEEP}, {"surge": False}, ["SurgeOff"]),
        ({"wait": KEEP}, {"has_upstream_controller": True}, ["UpstreamController"]),
        ({"wait": PROBE}, {"surge": False, "has_upstream_controller": True}, []),
        ({"responders": [FAILOVER], "wait": PROBE}, {}, []),
        ({"responders": [FAILOVER]}, {"pod_policies": False}, ["PodWebhookOff"]),
        ({"wait": {"atMost": "1h"}}, {"pod_policies": False, "probes": False}, []),
        ({"wait": {"atMost": "1h"}}, {"gate": "off"}, ["GateOff"]),
        ({"wait": {"atMost": "1h"}}, {"gate": "warn"}, ["GateOnlyWarns"]),
        ({"wait": PROBE}, {"probes": False}, ["ProbesOff"]),
        ({"wait": PROBE}, {"excluded_namespaces": ("shop",)}, ["NamespaceExcluded"]),
        ({"wait": {"atMost": "1d"}}, {"wait_limit": timedelta(hours=24)}, []),
        ({"wait": {"atMost": "86401s"}}, {"wait_limit": timedelta(hours=24)}, ["WaitAboveLimit"]),
        ({"wait": {"atMost": "1s"}}, {"wait_limit": timedelta()}, ["WaitAboveLimit"]),
        ({"wait": {"atMost": "165h", "windows": [SATURDAY]}}, {}, []),
        ({"wait": {"atMost": "164h59m", "windows": [SATURDAY]}}, {}, ["WaitShorterThanGap"]),
        ({"wait": {"atMost": "1h", "windows": [{**SATURDAY, "from": "noon"}]}}, {}, []),
        ({"wait": {"atMost": "1h", "windows": [{"for": "1h"}]}}, {}, []),
        ({"responders": [FAILOVER, surge(1000)]}, {}, []),
        ({"responders": [FAILOVER, surge(9000)]}, {}, ["SurgeNotLast"]),
        # Ties sort by domain from right to left: com, dev, io.
        ({"responders": [FAILOVER, surge(5000)]}, {}, ["SurgeNotLast"]),
        ({"responders": [{"name": "acme.com/db", "priority": 5000}, surge(5000)]}, {}, []),
    ],
)
def test_policy_gets_the_expected_warnings_for_its_installation(spec, installation, wanted):
    assert reasons(policy(**spec), **installation) == wanted


@pytest.mark.parametrize(
    ("name", "meant"),
    [
        ("surge.usher.dev/replase", SURGE_RESPONDER),
        ("surge.usher.io/replace", SURGE_RESPONDER),
        ("surge.ushr.dev/replace", SURGE_RESPONDER),
        ("usher.dev/surge", SURGE_RESPONDER),
        ("wait.usher.dev/wait", WAIT_RESPONDER),
        (WAIT_RESPONDER, None),
        ("surge.acme.dev/replace", None),
        ("conformance.usher.dev/first", None),
    ],
)
def test_misspelled_built_in_responder_gets_a_suggestion(name, meant):
    warnings = list(policy_warnings(policy(responders=[{"name": name, "priority": 1000}]), ALL_ON))
    assert [each.message.split("did you mean ")[1] for each in warnings] == (
        [f"'{meant}'?"] if meant else []
    )


@pytest.mark.parametrize(
    ("selector", "wanted"),
    [
        (None, []),
        ({"matchLabels": {NAME_LABEL: "kube-system"}}, ["NamespaceExcluded"]),
        ({"matchLabels": {"team": "kube-system"}}, []),
        ("In", ["NamespaceExcluded"]),
        ("NotIn", []),
    ],
)
def test_cluster_policy_that_names_an_excluded_namespace_gets_a_warning(selector, wanted):
    if isinstance(selector, str):
        term = {"key": NAME_LABEL, "operator": selector, "values": ["shop", "kube-system"]}
        selector = {"matchExpressions": [term]}
    subject = policy("", wait={"atMost": "1h"}, namespaceSelector=selector)
    assert reasons(subject, excluded_namespaces=("kube-system",)) == wanted


def test_gap_between_windows_named_in_the_warning_clears_the_warning_when_set_as_at_most():
    windows = [{**SATURDAY, "for": "2h29m30s"}]
    (warning,) = policy_warnings(policy(wait={"atMost": "4h", "windows": windows}), ALL_ON)
    assert "gap of 6d21h30m30s between" in warning.message
    assert reasons(policy(wait={"atMost": "6d21h30m30s", "windows": windows})) == []


def test_longest_gap_between_maintenance_windows_matches_a_brute_force_calculation():
    chance = random.Random(42)
    zones = {"": 0, "Asia/Tokyo": 9, "America/Bogota": -5}
    for _ in range(300):
        windows, is_open = [], [False] * 168
        for _ in range(chance.randint(1, 4)):
            days = chance.sample(WEEKDAYS, chance.randint(0, 2))
            start, hours = chance.randrange(24), chance.choice([1, 3, 12, 30, 100])
            zone = chance.choice(list(zones))
            windows.append(MaintenanceWindow(tuple(days), f"{start:02}:00", f"{hours}h", zone))
            for day in days or WEEKDAYS:
                for hour in range(hours):
                    is_open[(WEEKDAYS.index(day) * 24 + start - zones[zone] + hour) % 168] = True
        closed = "".join(" " if each else "x" for each in is_open * 2).split()
        assert longest_gap(windows) == timedelta(hours=max(map(len, closed), default=0)), windows


@pytest.mark.parametrize(
    ("text", "seconds"),
    [("7d", 604_800), ("168h", 604_800), ("90", 90), ("1.4s", 1), ("", 0), ("9" * 20, 0)],
)
def test_policy_duration_is_parsed_to_whole_seconds(text, seconds):
    assert policy_duration(text) == timedelta(seconds=seconds)


def test_pod_template_gets_the_responder_warnings():
    pod = decode_model(Pod, {"spec": {"evictionResponders": [surge(9000), FAILOVER]}})
    (warning,) = pod_warnings(pod, Path("spec.template"))
    assert warning.field == "spec.template.spec.evictionResponders[0].priority"


def test_surge_label_belongs_on_the_template():
    label = {"usher.dev/surge": "true"}
    (warning,) = surge_label_warnings(label, {})
    assert warning.reason == "SurgeLabelMisplaced"
    assert warning.remedy.endswith(
        "(restarts the pods); see docs/concepts.md#changing-a-pod-template"
    )
    assert not any(surge_label_warnings(label, label))


@pytest.mark.parametrize("template", [{}, {"usher.dev/surge": "true"}])
def test_opt_out_is_not_misplaced_on_a_deployment_but_must_be_spelled_right(template):
    assert not any(surge_label_warnings({"usher.dev/surge": "false"}, template))
    (warning,) = surge_label_warnings({"usher.dev/surge": "False"}, template)
    assert warning.reason == "InvalidLabel"


def test_status_counts_running_pods_that_lack_a_responder():
    pods = [
        SelectedPods("shop", frozenset({FAILOVER["name"], SURGE_RESPONDER}), 1),
        SelectedPods("shop", frozenset({SURGE_RESPONDER}), 2),
        SelectedPods("shop", frozenset(), 4),
        SelectedPods("shop", None, 8),
    ]
    status = plan_status(policy(responders=[FAILOVER, surge(1000)]), pods, EXCLUDING, NOW)
    assert (status.matched_pods, status.pods_without_responders) == (15, 6)
    (condition,) = status.conditions
    assert (condition.status, condition.reason) == ("False", "PodsWithoutResponders")
    assert "missing from 6 pods" in condition.message


def test_wait_policy_has_the_status_effective_for_pods_created_before_it():
    pods = [SelectedPods("shop", frozenset())]
    status = plan_status(policy(wait={"atMost": "1h"}), pods, EXCLUDING, NOW)
    assert (status.observed_generation, status.pods_without_responders) == (2, None)
    assert [(each.status, each.reason) for each in status.conditions] == [("True", "Effective")]


def test_status_gives_the_cause_first_and_each_problem_once():
    subject = policy(
        "", responders=[FAILOVER], namespaceSelector={"matchLabels": {NAME_LABEL: "kube-system"}}
    )
    pods = [SelectedPods("kube-system", frozenset(), 3), SelectedPods("shop", frozenset())]
    installation = Installation(pod_policies=False, excluded_namespaces=("kube-system",))
    status = plan_status(subject, pods, installation, NOW)
    (condition,) = status.conditions
    assert (status.pods_without_responders, condition.reason) == (1, "NamespaceExcluded")
    fields = [line.partition(":")[0] for line in condition.message.splitlines()]
    assert fields == ["spec.namespaceSelector", "spec.responders", "spec.responders"]


def test_cluster_policy_is_not_effective_for_pods_in_an_excluded_namespace():
    subject = policy("", wait={"atMost": "1h"})
    for namespace, reason in (("shop", "Effective"), ("kube-system", "NamespaceExcluded")):
        status = plan_status(subject, [SelectedPods(namespace, frozenset())], EXCLUDING, NOW)
        assert status.conditions[0].reason == reason


@pytest.mark.parametrize(
    ("spec", "field"),
    [
        ({"wait": {"atMost": "soon"}}, "spec.wait.atMost"),
        ({"wait": {}}, "spec.wait.atMost"),
        ({"podSelector": {"matchLabels": {"app": "not valid"}}}, "spec.podSelector.matchLabels"),
        ({"wait": {"atMost": "1h", "until": {"httpGet": {"port": 1, "path": "/" + "a" * 1024}}}},
         "spec.wait.until.httpGet.path: Too long"),
    ],
)  # fmt: skip
def test_invalid_stored_policy_gets_the_status_reason_invalid(spec, field):
    (condition,) = plan_status(policy(**spec), [], EXCLUDING, NOW).conditions
    assert condition.reason == "Invalid"
    assert condition.message.startswith(field)


def test_transition_time_changes_only_with_the_condition_status():
    subject, later = policy(responders=[FAILOVER]), NOW + timedelta(hours=1)
    old_pod = [SelectedPods("shop", frozenset())]
    subject = replace(subject, status=plan_status(subject, old_pod, EXCLUDING, NOW))
    assert plan_status(subject, old_pod, EXCLUDING, later) == subject.status
    assert plan_status(subject, [], EXCLUDING, later).conditions[0].last_transition_time == later


@pytest.mark.parametrize(
    ("spec", "reason", "field"),
    [
        ({"wait": {"atMost": "4"}}, "MissingUnit", "spec.wait.atMost"),
        *(
            ({"wait": {"atMost": "7d", **fields}}, "EmptyField", f"spec.wait.{field}")
            for fields, field in (
                ({"whileAnnotated": False}, "whileAnnotated"),
                ({"windows": []}, "windows"),
                ({"minAge": ""}, "minAge"),
                ({"while": {"matchLabels": {}}}, "while"),
                ({"while": {}, "minAge": "1h"}, "while"),
                ({"windows": [{**SATURDAY, "days": []}]}, "windows[0].days"),
                ({"until": {"httpGet": {"port": 80, "path": ""}}}, "until.httpGet.path"),
            )
        ),
    ],
)
def test_stored_policy_with_a_likely_mistake_stays_valid_and_gets_a_warning(spec, reason, field):
    document = json.dumps({"spec": {"podSelector": {}, **spec}}).encode()
    subject, empty_fields = read_stored_policy(ResponderPolicy, document)
    assert not any(validate_wait(subject.spec.wait))
    (condition,) = plan_status(subject, [], EXCLUDING, NOW, empty_fields).conditions
    assert (condition.status, condition.reason) == ("False", reason)
    assert condition.message.startswith(f"{field}: ")


def test_until_without_an_endpoint_counts_as_a_condition_for_the_empty_field_warning():
    wait = {"atMost": "1h", "keepAvailable": False, "until": {}}
    document = json.dumps({"spec": {"podSelector": {}, "wait": wait}}).encode()
    subject, empty_fields = read_stored_policy(ResponderPolicy, document)
    assert list(find_slips(subject.spec, empty_fields)) == []


def test_empty_fields_mean_the_same_as_absent_ones():
    typed = {"atMost": "1h", "whileAnnotated": False, "minAge": "", "windows": []}
    empty = policy(podSelector={"matchLabels": {}, "matchExpressions": []}, wait=typed)
    absent = policy(wait={"atMost": "1h"})
    assert empty == absent
    assert to_builtins(absent.spec) == {"podSelector": {}, "wait": {"atMost": "1h"}}
    empty_fields = find_empty_fields({"spec": to_builtins(absent.spec)})
    assert not any(policy_warnings(absent, ALL_ON, empty_fields))


@pytest.mark.parametrize(
    ("value", "responders", "wanted"),
    [
        ("True", [], ["InvalidLabel"]),
        ("yes", [FAILOVER], ["InvalidLabel"]),
        ("", [], ["InvalidLabel"]),
        ("true", [], []),
        ("false", [], []),
        ("yes", [surge(1000)], []),
    ],
)
def test_surge_label_value_that_selects_nothing_gets_a_warning(value, responders, wanted):
    metadata = {"labels": {"usher.dev/surge": value}}
    pod = decode_model(Pod, {"metadata": metadata, "spec": {"evictionResponders": responders}})
    assert [each.reason for each in pod_warnings(pod, Path())] == wanted


@pytest.mark.parametrize(
    "wait",
    [
        {"atMost": "\u202e4h"},
        {"atMost": "4h", "while": {"matchLabels": {"\u202eapp": "db"}}},
        {"atMost": "4h", "windows": [{**SATURDAY, "timeZone": "\u202eUTC"}]},
    ],
)
def test_control_characters_of_a_policy_are_escaped_in_its_status_and_holds(wait):
    subject = policy(wait=wait)
    (condition,) = plan_status(subject, [], EXCLUDING, NOW).conditions
    (policy_wait,) = policy_waits([subject])
    unmet = policy_wait.unmet(ConditionKind.WORK, WaitingPod(NOW, {}, [subject]), NOW)
    for text in (condition.message, unmet.reason):
        assert r"\u202e" in text
        assert text.isprintable()


def test_common_spellings_of_days_and_times_are_normalized():
    typed = {"days": ["saturday", "SUN", "Tuesday"], "from": "2:00", "for": "3h"}
    clean = MaintenanceWindow(("Sat", "Sun", "Tue"), "02:00", "3h")
    window = decode_model(MaintenanceWindow, typed)
    assert (window.days, window.start) == (("Sat", "Sun", "Tue"), "02:00")
    assert window == clean


@pytest.mark.parametrize("namespace", ["shop", ""])
@pytest.mark.parametrize(
    ("spec", "is_warned"),
    [
        ({"wait": {"atMost": "1h"}}, True),
        ({"wait": {"atMost": "1h", "while": {}}}, True),
        ({"wait": {"atMost": "1h"}, "responders": [surge(1000)]}, True),
        ({"wait": {"atMost": "1h", "while": {"matchLabels": {"busy": "true"}}}}, False),
        ({"wait": KEEP}, False),
        ({"wait": {"atMost": "1h"}, "podSelector": {"matchLabels": {"app": "db"}}}, False),
        ({"responders": [surge(1000)]}, False),
    ],
)
def test_only_admission_warns_of_a_wait_for_every_pod_without_a_condition(
    namespace, spec, is_warned
):
    subject = policy(namespace, **spec)
    found = [each.reason for each in admission_warnings(subject, ALL_ON, ())]
    assert found == (["HoldsEveryPod"] if is_warned else [])
    assert reasons(subject) == []


def test_warning_about_an_empty_field_replaces_the_one_about_a_dropped_key():
    subject = policy(wait={"atMost": "1h", "whileAnnotated": False})
    (warning,) = admission_warnings(subject, ALL_ON, [Path("spec.wait.whileAnnotated")])
    assert warning.reason == "EmptyField"
