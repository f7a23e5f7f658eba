"""The controller uses the API server's time, and suspends timeouts while that is unreliable."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

import pytest

from rules.model.api import API_VERSION, EVICTOR
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE
from rules.text.times import parse_time
from tests.controller.chart_cluster import cluster, proxy, users
from tests.controller.program import Program, Users, now_timestamp, reasons, running, states
from tests.controller.rights import CONTROLLER, DELETE
from tests.e2e import rbac
from tests.e2e.api import MERGE_PATCH, Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.fakes.programs.faulty_proxy import Proxy

__all__ = ["cluster", "proxy", "users"]
pytestmark = pytest.mark.e2e

RESPONDER: Final = "db.acme.io/failover"
NEXT: Final = "mesh.example.com/drain"
JUMP: Final = timedelta(minutes=25)
"""Longer than the heartbeat timeout, and than every limit below."""
SPAN: Final = str(round(HEARTBEAT_DEADLINE.total_seconds()))
"""The value in seconds of each deadline and TTL flag."""
BEHIND: Final = timedelta(seconds=2)
"""The most by which the controller's time may lag behind the API server's."""


def begin(users: Users, pod: Object) -> None:
    """Start an eviction whose responder is active and has sent a heartbeat."""
    name = pod["metadata"]["name"]
    users.request(pod, f"drain-{name}")
    eviction = f"pod-1-{name}"
    users.wait_for("evictions", eviction, lambda e: states(e).get(RESPONDER) == "Active")
    users.report(eviction, RESPONDER, heartbeatTime=now_timestamp())


def add_requester(users: Users, pod: Object, name: str) -> Object:
    """Add a requester and wait until the Eviction lists it, which proves a new reconcile."""
    users.request(pod, name)
    return users.wait_for(
        "evictions", f"pod-1-{pod['metadata']['name']}", lambda e: reasons(e) or name in str(e)
    )


def times(eviction: Object) -> set[datetime]:
    """What the controller has stamped."""
    status = eviction["status"]
    stamped = [each["lastTransitionTime"] for each in status["conditions"]]
    stamped += [each["startTime"] for each in status["responders"] if "startTime" in each]
    return {parse_time(each) for each in stamped}


@pytest.mark.parametrize("minutes", [25, 5, -5, -25])
def test_eviction_uses_api_server_time_when_the_local_clock_is_wrong(
    cluster: Cluster, users: Users, tmp_path: Path, minutes: int
) -> None:
    """A responder that sends heartbeats is not interrupted, and the eviction continues after it."""
    flags = ("--lease-name", f"machine-{minutes}", "--eviction-deadline", SPAN)
    with running(cluster, tmp_path, *flags, ahead=minutes * 60) as program:
        program.wait_for_lead()
        pod = users.create_pod("db-0", RESPONDER, NEXT)
        begin(users, pod)
        found = add_requester(users, pod, "again")
        assert reasons(found) == set()
        assert states(found) == {RESPONDER: "Active", NEXT: "Inactive", EVICTOR: "Inactive"}

        users.report("pod-1-db-0", RESPONDER, completionTime=now_timestamp())
        users.wait_for("evictions", "pod-1-db-0", lambda e: states(e).get(NEXT) == "Active")
        users.report("pod-1-db-0", NEXT, completionTime=now_timestamp())
        ended = users.wait_for_reason("evictions", "pod-1-db-0", "PodDeleted")
        assert set(states(ended).values()) == {"Completed"}
        users.wait_for_reason("evictionrequests", "drain-db-0", "PodDeleted")
        began = parse_time(ended["metadata"]["creationTimestamp"])
        assert began - BEHIND <= min(times(ended)) <= max(times(ended)) <= datetime.now(UTC)
        ahead = program.metric("usher_controller_clock_ahead_seconds")
        assert ahead == pytest.approx(minutes * 60, abs=20)


@pytest.mark.parametrize("jump", [JUMP, -JUMP], ids=["ahead", "behind"])
def test_api_server_clock_jump_causes_no_timeout(
    cluster: Cluster, proxy: Proxy, users: Users, tmp_path: Path, jump: timedelta
) -> None:
    """The clock is then set back. No timeout or TTL applies during the jump or after it."""
    rbac.grant_everywhere(cluster, CONTROLLER, DELETE)
    flags = ["--kubeconfig", str(proxy.kubeconfig(tmp_path, CONTROLLER))]
    flags += ["--lease-name", f"jump-{jump > timedelta()}".lower(), "--eviction-deadline", SPAN]
    flags += ["--request-ttl", SPAN, "--orphan-ttl", SPAN]
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        pod, first, second = (users.create_pod(f"db-{n}", RESPONDER) for n in range(3))
        for each in (pod, first, second):
            begin(users, each)
        ended = end(users, first)
        proxy.ahead = jump
        wait_for_jumps(program, 1)
        ended += end(users, second)
        assert_nothing_times_out(users, program, pod, ended)
        proxy.ahead = timedelta()
        wait_for_jumps(program, 2)
        assert_nothing_times_out(users, program, pod, ended)

        users.report("pod-1-db-0", RESPONDER, completionTime=now_timestamp())
        found = users.wait_for_reason("evictions", "pod-1-db-0", "PodDeleted")
        assert states(found) == {RESPONDER: "Completed", EVICTOR: "Completed"}


Ended = list[tuple[str, str]]
"""Resources and names."""


def end(users: Users, pod: Object) -> Ended:
    """Delete ``pod``, which finishes its request and an Eviction that has no owner.

    This starts no turn, whose start time the API server would validate by its real clock.
    """
    name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
    users.delete("pods", name)
    users.wait_for_reason("evictionrequests", f"drain-{name}", "PodDeleted")
    orphan: Object = {
        "apiVersion": API_VERSION,
        "kind": "Eviction",
        "metadata": {"name": f"of-nobody-{name}"},
        "spec": {"target": {"pod": {"name": name, "uid": uid}}},
    }
    users.call("POST", users.path("evictions"), orphan, identity=CONTROLLER)
    users.wait_for_reason("evictions", f"of-nobody-{name}", "PodDeleted")
    return [("evictionrequests", f"drain-{name}"), ("evictions", f"of-nobody-{name}")]


def wait_for_jumps(program: Program, number: int) -> None:
    def jumps() -> bool:
        said = "the API server's time has jumped"
        return sum(said in line["event"] for line in program.log()) == number

    eventually(jumps, f"{number} jumps are noticed")


def assert_nothing_times_out(users: Users, program: Program, pod: Object, ended: Ended) -> None:
    """Assert that a reconcile interrupts no responder, and ends or deletes nothing."""
    found = add_requester(users, pod, f"again-{len(users.list('evictionrequests'))}")
    assert reasons(found) == set()
    assert states(found) == {RESPONDER: "Active", EVICTOR: "Inactive"}
    for resource, name in ended:
        before = program.metric("usher_controller_work_seconds_count")
        # The controller ignores an Eviction's labels unless they name a participant.
        label = {f"acme.io/looked-at-{round(before)}": "responder"}
        change = {"metadata": {"labels": label}}
        users.call("PATCH", users.path(resource, name), change, content_type=MERGE_PATCH)
        eventually(
            lambda before=before: program.metric("usher_controller_work_seconds_count") > before,
            "it is looked at",
        )
    for resource, name in ended:
        assert users.get(resource, name) is not None


def test_new_leader_learns_of_a_clock_jump_from_the_lease(
    cluster: Cluster, proxy: Proxy, users: Users, tmp_path: Path
) -> None:
    """A new process has seen no earlier time, so it cannot detect the jump by itself."""
    flags = ("--kubeconfig", str(proxy.kubeconfig(tmp_path, CONTROLLER)), "--lease-name", "heir")
    pod = users.create_pod("db-0", RESPONDER)
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        begin(users, pod)
        proxy.ahead = JUMP
        wait_for_jumps(program, 1)
    with running(cluster, tmp_path, *flags) as heir:
        heir.wait_for_lead()
        assert_nothing_times_out(users, heir, pod, [])
