"""A command names the object that it cannot use, and never reports success in its place."""

import json

import pytest

from cli.commands import audit, check, drain, pause, status
from cluster.leases.controller_lease import PAUSED
from tests.fakes.stateful_set_cluster import LEASE
from tests.tenant_sweep import samples
from tests.tenant_sweep.cases import largest, many_objects
from tests.tenant_sweep.samples import NODE, SAMPLES
from tests.tenant_sweep.trial import TEAM, Command, play

pytestmark = pytest.mark.slow

_YEAR_10000 = "10000-01-01T23:58:59Z"
_PAUSED = f"controller {LEASE.namespace}/{LEASE.name} is paused"


def _unreadable_pod():
    pod = samples.pod("a", "odd-0", "odd")
    pod["status"]["conditions"][0]["lastTransitionTime"] = _YEAR_10000
    return pod


def test_audit_reports_a_policy_that_cannot_be_decoded():
    policy = samples.policy("a", "odd", {}, until={"httpGet": {"port": 8080808080}})
    trial = play([policy], [Command(audit.command, (), {1}, "spec.wait.until.httpGet.port")])
    assert trial.violations == []


def test_status_names_an_eviction_that_cannot_be_decoded():
    eviction = SAMPLES["canceled-eviction"].build("a")
    eviction["status"]["conditions"][0]["lastTransitionTime"] = "2026-07-01t12:00:00z"
    line = "unknown: a/evictions.lifecycle.k8s.io/pod-1-db-0 cannot be read"
    assert play([eviction], [Command(status.command, ("-A",), {0}, line)]).violations == []


@pytest.mark.parametrize(
    ("arguments", "finding"), [((), "unreadable-object"), (("-n", TEAM), "not-checked")]
)
def test_check_names_a_pod_that_cannot_be_decoded(arguments, finding):
    command = Command(check.command, ("-o", "json", *arguments), {0, 1}, "")
    output = play([_unreadable_pod()], [command]).outputs["check"]
    report = json.loads(output)
    found = (each for each in report["problems"] + report["notes"] if "a/pods/odd-0" in str(each))
    assert [each["name"] for each in found] == [finding]


def test_drain_fails_for_a_pod_that_cannot_be_decoded():
    arguments = (NODE, "--dry-run=client")
    pod = _unreadable_pod()
    assert play([], [Command(drain.command, arguments, {0}, "job-0")]).violations == []
    assert play([pod], [Command(drain.command, arguments, {1}, "a/pods/odd-0")]).violations == []


def test_real_drain_fails_if_it_leaves_only_a_pod_that_cannot_be_decoded():
    arguments = (NODE, "--pod-selector=app=odd")
    assert play([], [Command(drain.command, arguments, {0}, "")]).violations == []
    command = Command(drain.command, arguments, {1}, "Not evicted: a/pods/odd-0")
    assert play([_unreadable_pod()], [command]).violations == []


def test_withdrawal_fails_for_a_pod_that_cannot_be_decoded():
    arguments = (NODE, "--withdraw")
    assert play([], [Command(drain.command, arguments, {0}, "")]).violations == []
    command = Command(drain.command, arguments, {1}, "Not withdrawn: a/pods/odd-0")
    assert play([_unreadable_pod()], [command]).violations == []


def test_lease_that_rejects_the_pause_does_not_prevent_it():
    trial = play([largest("lease", "a")], [Command(pause.command, (), {1}, _PAUSED)])
    assert trial.violations == []
    assert PAUSED in trial.storage.lookup("leases", *LEASE)["metadata"]["annotations"]
    assert "controller a/usher-controller is not paused" in trial.outputs["pause"]


def test_leases_that_nobody_renews_share_one_wait():
    leases = many_objects("lease", 10)
    assert play(leases, [Command(pause.command, (), {0}, _PAUSED)]).violations == []
