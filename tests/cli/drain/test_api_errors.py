"""No error counts as an answer in a drain, and a refusal that lasts ends it."""

from datetime import timedelta
from math import inf

import pytest

from cli.drain.options import DryRun
from cli.terminal.exits import ClusterError
from cluster.failures import (
    ClusterFailure,
    CredentialsUnavailable,
    Forbidden,
    Unauthenticated,
    Unreachable,
)
from tests.fakes.drain_api_server import (
    FORBIDDEN,
    UNAUTHORIZED,
    UNSERVED,
    Error,
    Fault,
    ScriptedCluster,
)

EVICT = "create pods/eviction"
MOMENT = 3
TIMEOUT = timedelta(seconds=20)
BAN = Error(422, "ValidatingAdmissionPolicy 'ban' with binding 'ban' denied request: no")
GATE = Error(429, 'admission webhook "start.gate.usher.dev" denied the request: held')
REFUSALS = [UNAUTHORIZED, FORBIDDEN, UNSERVED]
ERRORS = [
    *REFUSALS,
    GATE,
    Error(403, 'pods "db-0" is forbidden: not yet ready to handle request'),
    Error(429, "Too many requests, please try again later."),
    Error(500, 'failed calling webhook "ban.example.com"'),
    Unreachable("TimeoutError"),
]


@pytest.mark.parametrize("error", [*ERRORS, Error(409, "conflict")], ids=str)
def test_failed_dry_run_is_no_permission(error, capsys):
    cluster = ScriptedCluster(Fault(EVICT, error, MOMENT), Fault(EVICT, BAN))
    assert (cluster.drain(), cluster.intents) == (1, [])
    assert f"cannot be evicted: {BAN.message}" in capsys.readouterr().out


@pytest.mark.parametrize("error", ERRORS, ids=str)
def test_failed_dry_run_fails_a_server_side_dry_run(error):
    with pytest.raises((ClusterFailure, ClusterError)) as raised:
        ScriptedCluster(Fault(EVICT, error)).drain(dry_run=DryRun.SERVER)
    assert error.message in str(raised.value)


def test_drain_names_a_lasting_server_error_and_keeps_retrying(capsys):
    cluster = ScriptedCluster(Fault(EVICT, Error(500, "etcd is down"), 200))
    assert cluster.drain() == 0
    assert "retrying after an error: etcd is down" in capsys.readouterr().out
    assert sum(each.method == "POST" for each in cluster.seen) < 50


def test_dry_run_that_the_gate_denies_is_repeated_and_never_looks_real_to_webhooks():
    cluster = ScriptedCluster(Fault(EVICT, GATE, MOMENT))
    assert cluster.drain() == 0
    calls = [each for each in cluster.seen if each.method == "POST"]
    assert len(calls) > 1
    assert all(each.query for each in calls)


@pytest.mark.parametrize("code", [429, 500, 503])
def test_another_webhooks_delay_is_left_to_the_controller_with_a_warning(capsys, code):
    delay = Error(code, 'admission webhook "vm.example.com" denied the request: migrating')
    assert ScriptedCluster(Fault(EVICT, delay)).drain() == 0
    assert capsys.readouterr().err.count("another webhook delays your eviction") == 1


@pytest.mark.parametrize("code", [400, 401, 403, 404, 409, 410, 422])
def test_another_webhooks_denial_ends_the_drain_whatever_its_code(capsys, code):
    ban = Error(code, 'admission webhook "ban.example.com" denied the request: not today')
    assert ScriptedCluster(Fault(EVICT, ban)).drain() == 1
    assert "cannot be evicted: admission webhook" in "".join(capsys.readouterr())


@pytest.mark.slow
@pytest.mark.parametrize("error", REFUSALS, ids=str)
@pytest.mark.parametrize("is_running", [False, True])
def test_momentary_refusal_of_any_call_does_not_end_the_drain(error, is_running, capsys):
    control = ScriptedCluster()
    assert control.drain() == 0
    for call in {f"{each.call.verb} {each.call.name}" for each in control.seen}:
        cluster = ScriptedCluster()
        fault = Fault(call, error, MOMENT)
        cluster.faults = [after_cordon(cluster, fault) if is_running else fault]
        assert (cluster.drain(), cluster.objects["pods"]) == (0, []), call
        assert "cannot check that its volumes" not in capsys.readouterr().err


def after_cordon(cluster, fault):
    return fault._replace(applies=lambda _: bool(cluster.node["spec"]))


@pytest.mark.parametrize("timeout", [None, TIMEOUT])
@pytest.mark.parametrize(
    ("error", "failure"),
    [
        (UNAUTHORIZED, Unauthenticated),
        (FORBIDDEN, Forbidden),
        (CredentialsUnavailable("the plugin failed"), CredentialsUnavailable),
    ],
)
def test_lasting_refusal_ends_the_drain_with_its_cause(error, failure, timeout):
    cluster = ScriptedCluster()
    cluster.faults = [Fault("", error, applies=lambda _: bool(cluster.intents))]
    with pytest.raises(failure):
        cluster.drain(timeout=timeout or timedelta())


def test_drain_outlasts_an_outage_that_ends_with_a_refusal():
    cluster = ScriptedCluster()
    faults = Fault("", Unreachable("refused"), 200), Fault("", UNAUTHORIZED, MOMENT)
    cluster.faults = [after_cordon(cluster, each) for each in faults]
    assert cluster.drain() == 0


def test_drain_ends_under_the_role_of_an_earlier_release(capsys):
    calls = ("list volumeattachments", "list evictionholds", "list leases", "get leases")
    assert ScriptedCluster(*(Fault(each, FORBIDDEN) for each in calls)).drain() == 0
    assert "cannot check that its volumes are detached" in capsys.readouterr().err


def test_holds_are_watched_after_a_failed_first_list():
    cluster = ScriptedCluster(Fault("list evictionholds", FORBIDDEN, MOMENT))
    assert cluster.drain() == 0
    assert ("watch", "evictionholds") in {(e.call.verb, e.call.name) for e in cluster.seen}


@pytest.mark.parametrize(
    ("calls", "error"),
    [
        (["get leases", "list leases"], FORBIDDEN),
        (["list responderpolicies"], FORBIDDEN),
        (["list responderpolicies"], UNSERVED),
    ],
)
def test_refusal_does_not_hide_a_policy_that_the_upstream_controller_skips(calls, error, capsys):
    cluster = ScriptedCluster(*(Fault(each, error, MOMENT) for each in calls))
    cluster.is_standing_down = True
    cluster.pod["metadata"]["labels"] = {"busy": "true"}
    busy = {"matchLabels": {"busy": "true"}}
    spec = {"podSelector": busy, "wait": {"atMost": "1h", "while": busy}}
    policy = {"metadata": {"name": "busy", "namespace": "db"}, "spec": spec}
    cluster.objects["responderpolicies"] = [policy]
    assert (cluster.drain(), cluster.intents) == (1, [])
    assert "is not protected by its policy" in capsys.readouterr().out


@pytest.mark.parametrize("error", REFUSALS, ids=str)
def test_withdrawal_is_repeated_after_a_refusal(error):
    cluster = ScriptedCluster(hold=inf)
    assert (cluster.drain(timeout=TIMEOUT, keep_requests=True), cluster.intents) == (
        1,
        ["Eviction"],
    )
    cluster.faults = [Fault("patch evictionrequests", error, MOMENT)]
    assert (cluster.drain(withdraw=True), cluster.intents) == (0, ["Withdrawn"])
