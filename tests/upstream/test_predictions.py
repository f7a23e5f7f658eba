"""What the commands predict with and without the upstream controller, without a cluster."""

from dataclasses import replace
from datetime import timedelta

import pytest

from cli.connection.leadership import describe_leader, read_leader_status
from cli.connection.upstream import find_ungated_namespaces, why_upstream_is_unknown
from cli.drain.printer import DrainPrinter
from cli.drain.spec import DrainSpec
from cli.forecast.preflight.check import DrainEffect
from cli.forecast.preflight.results import check_pod
from cli.forecast.report.building import build_report
from cli.status.formatting import describe_state, status_message
from cli.status.overview import pod_evictions
from cluster.failures import Forbidden
from cluster.installation.upstream import LEASE_KEY
from cluster.leases.controller_lease import PAUSED
from rules.model.api import EVICTOR
from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.rule_parts.mutation import ApiMode
from tests.cli.check.bed import ranked
from tests.upstream.table import BUSY, FIRST, TABLE, Fate, Row
from tools.generate import check_scene
from tools.generate.status_scene import LEASE, NOW, PODS, eviction, lease, overview, request

APP = "shop/StatefulSet/db"
WITH_POLICY = TABLE["policy"]
both_modes = pytest.mark.parametrize("has_upstream", [False, True], ids=["alone", "beside"])


def leadership(state, **annotations):
    published = {LEASE_KEY: state} if state else {}
    return read_leader_status(LEASE, lease(**published, **annotations), NOW)


def cluster_state(row: Row, *, has_upstream, labels=None, **annotations):
    labels = {"app": "db", "busy": "true"} | (labels or {})
    if row.is_annotated:
        pod = check_scene.pod(APP, 0, *row.responders, labels=labels)
    else:
        spec = {"evictionResponders": ranked(*row.responders)}
        pod = check_scene.pod(APP, spec=spec, labels=labels)
    policies = [check_scene.policy(APP, wait=BUSY)] if row.has_policy else []
    annotations |= {PAUSED: ""} if row.is_paused else {}
    leader = leadership("active" if has_upstream else "absent", **annotations)
    state = check_scene.cluster(pod, *policies, leadership=leader)
    return replace(state, context=replace(state.context, mode=ApiMode.NATIVE))


def preflight(state, **changes):
    return check_pod(state.pods[0], replace(state.context, is_requested=True, **changes))


def effects(result):
    return {each.reason: each.effect for each in result.remarks}


@both_modes
@pytest.mark.parametrize("name", [name for name, row in TABLE.items() if not row.flags])
def test_preflight_and_check_predict_each_case_with_and_without_the_upstream_controller(
    name, has_upstream
):
    row = TABLE[name]
    fate, state = row.fate(has_upstream=has_upstream), cluster_state(row, has_upstream=has_upstream)
    result, report = preflight(state), build_report(state)
    assert result.has_effect(DrainEffect.REFUSE) == (fate is Fate.REFUSED)
    assert bool(result.total_timeout or row.is_paused) == (fate is not Fate.EVICTED)
    assert report.workloads[0].outcome == row.drain_outcome(has_upstream=has_upstream)
    findings = {each.name: each for each in (*report.problems, *report.notes)}
    assert ("standing-down" in findings) == has_upstream
    if has_upstream and row.finding:
        assert row.finding in effects(result)
        assert row.is_paused or findings[row.finding].subjects == (APP,)
    else:
        assert not [each for each in (*effects(result), *findings) if each.startswith("upstream")]


@pytest.mark.parametrize("name", TABLE)
def test_drain_flags_that_the_upstream_controller_ignores_are_those_of_the_error_cases(name):
    row = TABLE[name]
    spec = DrainSpec(
        ("node-1",),
        deadline=NOW if "--deadline" in row.flags else None,
        then_evict="--then-evict" in row.flags,
        grace_period=0 if "--grace-period" in row.flags else None,
    )
    assert spec.flags_that_upstream_ignores == [each for each in row.flags if each[0] == "-"]
    assert bool(spec.flags_that_upstream_ignores) == (row.beside_upstream is Fate.ERROR)


@pytest.mark.parametrize(
    ("responders", "busy", "ungated", "effect"),
    [
        ((FIRST,), "true", (), DrainEffect.REFUSE),
        ((FIRST,), "false", (), DrainEffect.WARN),
        ((FIRST, WAIT_RESPONDER), "true", (), DrainEffect.REFUSE),
        ((SURGE_RESPONDER,), "true", (), None),
        ((), "true", ("other",), None),
        ((), "true", ("shop",), DrainEffect.REFUSE),
        ((WAIT_RESPONDER,), "true", ("shop",), None),
    ],
)
def test_preflight_reports_when_the_upstream_controller_skips_the_wait(
    responders, busy, ungated, effect
):
    row = WITH_POLICY._replace(responders=responders)
    state = cluster_state(row, has_upstream=True, labels={"busy": busy})
    result = preflight(state, ungated=frozenset(ungated))
    assert effects(result).get("upstream-skips-wait") is effect
    assert bool(result.wait.limit) == (effect is None)


@both_modes
def test_preflight_refuses_a_paused_drain_if_the_upstream_controller_would_bypass_the_gate(
    has_upstream,
):
    state = cluster_state(TABLE["pause, unprotected"], has_upstream=has_upstream)
    result = preflight(state, ungated=frozenset({"shop"}))
    assert result.has_effect(DrainEffect.REFUSE) == has_upstream


@both_modes
def test_controllers_deadline_is_shown_only_where_it_applies(has_upstream):
    deadline = {"usher.dev/eviction-deadline": "60s"}
    result = preflight(cluster_state(WITH_POLICY, has_upstream=has_upstream, **deadline))
    assert result.total_timeout == timedelta(minutes=240 if has_upstream else 1)
    assert ("upstream-ignores-deadline" in effects(result)) == has_upstream


@pytest.mark.parametrize("state", ["active", "absent", "unknown", "unchecked", "later", ""])
def test_leader_is_shown_as_standing_down_only_if_the_upstream_controller_is_active(state):
    assert ("standing down" in describe_leader(leadership(state), NOW)) == (state == "active")


class Server:
    def __init__(self, version=(1, 38), *, is_native=True):
        self._version, self._is_native = version, is_native

    async def server_version(self):
        return self._version

    async def is_built_in(self, *_):
        if self._is_native is None:
            raise Forbidden("no", "get evictions")
        return self._is_native

    async def eviction_warnings(self, namespace):
        answer = f"Usher's gate answered this dry run: mode={namespace} secret=valid"
        return [] if namespace == "skipped" else [answer]


@pytest.mark.parametrize(
    ("leader", "server", "cause"),
    [
        (leadership("active"), Server(), ""),
        (leadership("absent"), Server(), ""),
        (leadership("unknown"), Server(), "still testing"),
        (leadership("unchecked"), Server(), "standDown=false"),
        (leadership(""), Server(), "has not reported it"),
        (leadership(""), Server(is_native=None), "has not reported it"),
        (None, Server((1, 39)), "cannot be read"),
        (None, Server((1, 37)), ""),
        (None, Server(is_native=False), ""),
    ],
)
async def test_commands_say_why_the_upstream_controllers_state_is_unknown(leader, server, cause):
    found = await why_upstream_is_unknown(server, leader)
    assert (cause in found, bool(found)) == (True, bool(cause))
    report = build_report(check_scene.cluster(upstream_doubt=found))
    assert [note.name for note in report.notes] == ["not-checked"] * bool(cause)


async def test_namespace_counts_as_unprotected_unless_the_gate_answers_in_hold_mode():
    found = await find_ungated_namespaces(Server(), ["hold", "warn", "skipped"])
    assert found == {"warn", "skipped"}


@pytest.mark.parametrize(
    ("webhook", "answer", "state", "is_quoted"),
    [
        ("gate.usher.dev", "a policy holds the pod", "waiting for the evictor to retry", False),
        ("gate.usher.dev", AWAITING_RETRY_MESSAGE, "waiting for the caller to retry", False),
        ("other.acme.io", "not now", "being evicted", True),
    ],
)
def test_status_does_not_repeat_an_old_denial_of_the_gate(webhook, answer, state, is_quoted):
    message = (
        '"db-0" pod deletion via the /eviction subresource failed (attempts=7): '
        f'admission webhook "{webhook}" denied the request: {answer}'
    )
    evictions = [eviction("db-0", {EVICTOR: "Active"}, message=message)]
    (found,) = pod_evictions(PODS, evictions, [request("db-0")])
    assert (describe_state(found), answer in status_message(found)) == (state, is_quoted)


@pytest.mark.parametrize(("first", "warnings"), [("absent", 1), ("active", 0)])
def test_drain_warns_once_if_the_upstream_controller_takes_over_meanwhile(first, warnings, capsys):
    printer, spec = DrainPrinter(as_json=False), DrainSpec(("node-1",), deadline=NOW)
    for state in (first, "active", "active"):
        printer.warn_of_stand_down(spec, overview(leadership=leadership(state)))
    assert capsys.readouterr().err.count("It ignores --deadline.") == warnings
