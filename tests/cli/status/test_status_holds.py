"""``usher status`` for held pods, pods on cordoned nodes, and dumps that are not what they seem."""

import json
from datetime import timedelta

import pytest
from msgspec import structs, to_builtins

from cli.connection.controller_settings import ControllerSettings
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.closed_pdbs import with_sibling_pods
from cli.status.as_json import change_json, overview_json
from cli.status.changes import changes
from cli.status.lines import change_line, overview_lines
from cli.status.overview import pod_evictions
from cli.status.remaining import remaining_pods
from cli.status.showing import show
from cli.status.summary import with_unlisted
from drain.hold.phases import Attempt, HoldInputs, Source, Step, record_attempt
from rules.model.api import API_VERSION, EVICTOR, PodReference
from rules.model.decode import decode_model
from rules.model.hold_record import EvictionHold, new_hold
from rules.model.lifecycle.old_hold_format import (
    HELD_LABEL,
    WAIT_LIMIT_ANNOTATION,
    WAIT_REASON_ANNOTATION,
    WAIT_START_ANNOTATION,
)
from rules.model.lifecycle.progress import BLOCKED_MESSAGE, DEFERRED_MESSAGE
from rules.model.lifecycle.request_metadata import GATE_REQUESTER
from rules.model.policies import (
    POLICY_API_VERSION,
    SURGE_RESPONDER,
    WAIT_RESPONDER,
    ResponderPolicy,
)
from rules.policy.conditions.condition import WaitingPod
from rules.rule_parts.installation import Installation
from tests.cli.status_screen import drawn
from tools.generate import check_scene
from tools.generate.status_scene import (
    FAILOVER,
    NOW,
    PODS,
    before,
    eviction,
    overview,
    request,
    uid,
)

LIMIT = before(hours=-3)
REASON = f"ResponderPolicy jobs holds the pod until it ends; waiting until {LIMIT} at most"


def waiting_request(labels=(HELD_LABEL,)):
    annotations = {
        WAIT_REASON_ANNOTATION: REASON,
        WAIT_START_ANNOTATION: before(hours=1),
        WAIT_LIMIT_ANNOTATION: LIMIT,
    }
    found = request("db-0", GATE_REQUESTER, intent="Withdrawn", **annotations)
    metadata = structs.replace(found.metadata, labels=dict.fromkeys(labels, "true"))
    return structs.replace(found, metadata=metadata)


def record(**changes):
    status = {"phase": "Waiting", "reason": REASON, "limitTime": LIMIT, "lastCaller": "jane"}
    status |= {"clocks": {"startTime": before(hours=1)}, "callers": {"0": before(minutes=1)}}
    return {
        "apiVersion": POLICY_API_VERSION,
        "kind": "EvictionHold",
        "metadata": {"name": uid("db-0"), "namespace": "db"},
        "spec": {"pod": {"name": "db-0", "uid": uid("db-0")}},
        "status": status | changes,
    }


def shown(evictions, requests, *records):
    holds = [decode_model(EvictionHold, each) for each in records]
    return overview(leadership=None, evictions=pod_evictions(PODS, evictions, requests, holds, NOW))


def table(status):
    return " ".join(drawn(status, 80).split())


def dump(*objects, node="node-1"):
    metadata = {"name": "db-0", "namespace": "db", "uid": uid("db-0")}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"nodeName": node}}
    items = [
        to_builtins(each, enc_hook=lambda time: time.isoformat())
        | (
            {}
            if isinstance(each, dict)
            else {"apiVersion": API_VERSION, "kind": type(each).__name__}
        )
        for each in objects
    ]
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": [pod, *items]})


@pytest.mark.parametrize(
    ("evictions", "others"),
    [
        ([], []),
        ([eviction("db-0", failure="CanceledDueToNoRequesters")], []),
        (
            [
                eviction(
                    "db-0", {EVICTOR: "Active"}, message=DEFERRED_MESSAGE.format(count=1, words="x")
                )
            ],
            [request("db-0")],
        ),
    ],
    ids=["first drain", "after an abandoned drain", "the evictor is held"],
)
def test_pod_held_by_the_gate_is_shown_with_its_limit(evictions, others):
    status = shown(evictions, others, record())
    assert f"db/db-0 1h held by a policy {REASON} limit in 3h" in table(status)
    assert f'held by a policy: "{REASON}"' in next(overview_lines(status))
    (pod,) = overview_json(status)["pods"]
    assert (pod["state"], pod["since"]) == ("waiting", before(hours=1))
    assert pod["wait"] == {
        "message": REASON,
        "limit": LIMIT,
        "caller": "jane",
        "lastCallTime": None,
    }
    assert others or "requested by jane" in table(status)


def test_hold_that_has_ended_is_not_shown():
    assert shown([], [waiting_request(labels=())]).evictions == []
    assert shown([], [waiting_request()], record(phase="Abandoned")).evictions == []


@pytest.mark.parametrize(
    ("stored", "caller"), [(record(), "jane"), (waiting_request(), None)], ids=["record", "0.3"]
)
def test_dump_shows_a_pod_held_by_the_gate(usher, stored, caller):
    run = usher("status", "-f", "-", "-o", "json", stdin=dump(stored))
    (pod,) = json.loads(run.stdout)["pods"]
    assert pod["wait"] == {
        "message": REASON,
        "limit": LIMIT,
        "caller": caller,
        "lastCallTime": None,
    }


@pytest.mark.parametrize("expected", [{}, {"expectedCompletionTime": LIMIT}], ids=["new", "old"])
def test_status_shows_the_wait_responders_message_without_an_estimated_end(expected):
    times = {"startTime": before(hours=1), "heartbeatTime": before(minutes=1), **expected}
    held = eviction("db-0", {WAIT_RESPONDER: "Active"}, message=REASON, **times)
    status = shown([held], [request("db-0")])
    assert f"{REASON} heartbeat 1m ago; next: eviction" in table(status)
    assert overview_json(status)["pods"][0]["wait"]["message"] == REASON


def test_responder_without_a_heartbeat_is_named_as_not_running():
    silent = eviction("db-0", {FAILOVER: "Active"}, startTime=before(seconds=60))
    early = shown([silent], [request("db-0")])
    assert "; no heartbeat; " in next(overview_lines(early))
    late = early._replace(now=NOW.replace(minute=1))
    assert f"responder {FAILOVER} is not running" in table(late)
    (change,) = changes(early, late)
    assert f"responder {FAILOVER} is not running" in change_line(change)
    assert change_json(change)["pod"]["responder"]["absent"]
    assert not overview_json(early)["pods"][0]["responder"]["absent"]


def test_status_advises_always_allow_if_a_pdb_refuses_an_unready_pod():
    words = (
        "Cannot evict pod as it would violate the pod's disruption budget. The disruption budget "
        "db needs 0 healthy pods and has 0 currently"
    )
    message = BLOCKED_MESSAGE.format(count=1, words=words)
    status = shown([eviction("db-0", {EVICTOR: "Active"}, message=message)], [request("db-0")])
    for text in (table(status), next(overview_lines(status)), str(overview_json(status))):
        assert "set unhealthyPodEvictionPolicy: AlwaysAllow" in text


@pytest.mark.parametrize("is_protected", [False, True])
def test_hazards_of_a_blocked_pods_remedies_are_explained(capsys, is_protected):
    web = "shop/Deployment/web"
    policies = (check_scene.policy(web, wait={"atMost": "1h"}),) if is_protected else ()
    context = PreflightContext(NOW, budgets=(check_scene.pdb(web, 1, 1),), policies=policies)
    remaining = list(remaining_pods([check_scene.pod(web)], context))
    show(overview(leadership=None, evictions=[], remaining=remaining), as_json=False)
    labels = [line.partition(":")[0] for line in capsys.readouterr().err.splitlines()]
    restart = ["Restarting pods"] if is_protected else []
    assert labels == [*restart, "Running twice", "Relaxing a PDB"]


def test_pods_left_on_a_cordoned_node_are_listed_until_they_are_gone():
    web = "shop/Deployment/web"
    pods = [
        check_scene.pod(web, uid="1"),
        check_scene.pod("shop/Deployment/cart", uid="2"),
        check_scene.pod("shop/DaemonSet/logs", uid="3"),
        check_scene.pod("shop/Job/old", uid="4", deletionTimestamp=before(), finalizers=["a.io/b"]),
    ]
    remaining = list(
        remaining_pods(pods, PreflightContext(NOW, budgets=(check_scene.pdb(web, 1, 1),)))
    )
    status = overview(leadership=None, evictions=[], remaining=remaining)
    assert list(overview_lines(status)) == [
        "3 pods left to drain",
        (
            'shop/web-0 on node-1: blocked: "The pod is held by the PodDisruptionBudget web '
            "(minAvailable: 1): it needs 1 healthy pod and has none to spare; if the workload may "
            "go down, lower minAvailable to 0. Or, if it can run twice, run 2 replicas "
            "(with an HPA, raise its minimum). "
            "Or, if it can run twice, use Usher's surge: first opt out the workloads that must "
            "never run twice (docs/surge.md#opt-out), then set the chart values surge.enabled=true "
            "and registration.pods.policies=true, and then add the label usher.dev/surge=true to "
            'the pod template (restarts the pods)."'
        ),
        (
            'shop/cart-0 on node-1: remaining: "No PDB blocks its eviction. Check that the drain '
            'is running and selects this pod."'
        ),
        'shop/old-0 on node-1: terminating: "The pod has the finalizers a.io/b."',
    ]
    assert "shop/web-0 blocked The pod is held by the PodDisruptionBudget web" in table(status)
    assert list(changes(status, status._replace(present={"1", "2", "4"}))) == []
    (gone,) = changes(status, status._replace(remaining=remaining[1:], present={"2", "4"}))
    assert change_line(gone).endswith("shop/web-0: gone")
    assert change_json(gone)["remaining"]["state"] == "gone"


def test_status_shows_a_primary_as_blocked_by_its_pdb_only_if_it_has_no_standby():
    db = "shop/StatefulSet/db"
    pods = [check_scene.pod(db, 0, FAILOVER), check_scene.pod(db, 1, labels={})]
    for siblings, state in ((pods, "remaining"), (pods[:1], "blocked")):
        context = PreflightContext(NOW, budgets=(check_scene.pdb(db, 1, 1),))
        (pod,) = remaining_pods(pods[:1], with_sibling_pods(context, siblings))
        assert pod.state == state


def test_remaining_pod_gets_no_pdb_verdict_if_pdbs_are_unreadable():
    pods = [check_scene.pod("shop/Deployment/web")]
    (pod,) = remaining_pods(pods, PreflightContext(NOW), are_pdbs_known=False)
    assert (pod.state, pod.message) == ("remaining", "")


@pytest.mark.parametrize("text", ["", " \n", "---\n# nothing\n", "\ufeff", "error: Unauthorized\n"])
def test_dump_without_an_object_is_an_error(usher, tmp_path, text):
    (tmp_path / "dump.yaml").write_text(text, encoding="utf-8")
    for run in (usher("status", "-f", "-", stdin=text), usher("status", "-f", "dump.yaml")):
        assert (run.exit_code, run.stdout) == (2, "")
        assert "holds no Kubernetes object; did the command that wrote it fail?" in run.stderr


def test_empty_list_means_no_evictions(usher):
    run = usher("status", "-f", "-", stdin="apiVersion: v1\nkind: List\nitems: []\n")
    assert (run.exit_code, run.stdout) == (0, "No evictions in progress\n")


@pytest.mark.parametrize("env", [{}, {"FORCE_COLOR": "1", "TERM": "xterm"}], ids=["pipe", "table"])
def test_control_characters_in_a_dump_are_escaped(usher, env):
    text = "x\x1b]0;title\x07\n::error::forged"
    active = eviction("db-0", {text: "Active"}, startTime=before(hours=1))
    run = usher("status", "-f", "-", stdin=dump(active, request("db-0"), node=text), env=env)
    assert "\\x1b]0;title" in run.stdout
    assert "\x1b]" not in run.stdout
    assert "\n::error::" not in run.stdout


def test_surge_pod_is_shown_as_blocked_only_if_surge_is_off():
    web = "shop/Deployment/web"
    pods, pdbs = [check_scene.pod(web, 0, SURGE_RESPONDER)], (check_scene.pdb(web, 1, 1),)
    for has_surge, state in ((True, "remaining"), (False, "blocked")):
        settings = ControllerSettings(Installation(surge=has_surge))
        (pod,) = remaining_pods(pods, PreflightContext(NOW, budgets=pdbs, settings=settings))
        assert pod.state == state


def test_waiting_pod_has_its_last_call_time_in_json():
    (pod,) = overview_json(shown([], [], record(lastCallTime=before(minutes=1))))["pods"]
    assert pod["wait"]["lastCallTime"] == before(minutes=1)


@pytest.mark.parametrize(("value", "is_held"), [("true", False), ("false", True)])
def test_status_does_not_show_a_manually_released_pod_as_held(value, is_held):
    hold = record()
    hold["metadata"]["annotations"] = {"usher.dev/release": value}
    assert ("held by a policy" in table(shown([], [], hold))) == is_held


def test_dump_without_holds_says_that_held_pods_are_unknown(usher):
    assert "has no EvictionHolds" in usher("status", "-f", "-", stdin=dump()).stderr
    assert "EvictionHolds" not in usher("status", "-f", "-", stdin=dump(record())).stderr


def test_status_says_no_evictions_in_progress_only_if_it_can_list_holds():
    unlisted = with_unlisted(shown([], []), holds=True)._replace(unknown=["a quota is full"])
    control = shown([], [])._replace(unknown=["controller state: there is no Lease"])
    for output in (table, lambda status: next(overview_lines(status))):
        assert "a policy may hold pods that cannot be listed" in output(unlisted)
        assert "No evictions in progress" not in output(unlisted)
        assert "No evictions in progress" in output(control)
    assert overview_json(unlisted)["unknown"] == ["a quota is full"]


def test_status_warns_that_evictions_cannot_be_listed_even_if_holds_can_be():
    unlisted = with_unlisted(with_unlisted(shown([], []), evictions=True), holds=False)
    assert "some may be in progress that cannot be listed" in table(unlisted)


def stored_record(ago, source=Source.CALL):
    """Return the record of a pod that was last held ``ago``, with a limit of four hours."""
    spec = {"podSelector": {}, "wait": {"atMost": "4h"}}
    policy = decode_model(ResponderPolicy, {"metadata": {"name": "jobs"}, "spec": spec})
    attempt = Attempt(Step.ADMIT, HoldInputs(WaitingPod(NOW - ago, {}, [policy])), "jane", source)
    empty = new_hold("db", PodReference(name="db-0", uid=uid("db-0")), "node-1")
    hold = record_attempt(empty, attempt, NOW - ago)
    return to_builtins(hold, enc_hook=lambda time: time.isoformat())


def test_status_omits_a_hold_whose_eviction_has_not_been_retried_for_hours():
    (pod,) = overview_json(shown([], [], stored_record(timedelta(hours=1))))["pods"]
    assert pod["wait"]["limit"] == before(hours=-3)
    assert shown([], [], stored_record(timedelta(hours=3))).evictions == []


def test_status_of_an_old_dump_omits_its_holds_and_suggests_the_now_flag(usher):
    text = dump(stored_record(timedelta(hours=3)))
    late = usher("status", "-f", "-", "--now", before(), stdin=text)
    assert "held by a policy" not in late.stdout
    assert "No evictions in progress" not in late.stdout
    assert "pass its time with --now" in late.stderr
    in_time = usher("status", "-f", "-", "--now", before(hours=3), stdin=text)
    assert "held by a policy" in in_time.stdout
    assert "--now" not in in_time.stderr


def test_status_shows_no_time_limit_for_a_request_whose_clock_was_reset():
    stored = stored_record(timedelta(hours=3), Source.REQUEST)
    times = {"startTime": before(hours=3), "heartbeatTime": before(hours=3)}
    held = eviction("db-0", {WAIT_RESPONDER: "Active"}, message=REASON, **times)
    status = shown([held], [request("db-0")], stored)
    (pod,) = overview_json(status)["pods"]
    assert (pod["state"], pod["wait"]["limit"]) == ("waiting", None)
    assert pod["responder"]["message"] == pod["wait"]["message"]
    assert "limit" not in table(status)


def test_status_omits_a_hold_whose_conditions_have_been_met_for_over_a_minute():
    stored = stored_record(timedelta(minutes=5))
    stored["status"]["clocks"]["policies"][0]["metTime"] = before(minutes=4)
    assert shown([], [], stored).evictions == []


def test_watch_without_pods_reports_no_change_for_a_copied_hold():
    copy = record(reason="another") | {"metadata": {"name": uid("db-0"), "namespace": "copy"}}
    holds = [decode_model(EvictionHold, each) for each in (record(), copy)]
    status = overview(leadership=None, evictions=pod_evictions(None, [], [], holds, NOW))
    assert [each.pod.namespace for each in status.evictions] == ["copy", "db"]
    assert list(changes(status, status)) == []
