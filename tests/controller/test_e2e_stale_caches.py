"""Final statuses are correct despite stale watches and attempts to remove a request.

The proxy stalls watches between the API server and the controller: no events, and no error.
"""

from contextlib import ExitStack
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import pytest

from controller.upstream.detector import ROLE
from rules.model.api import API_VERSION, EVICTOR
from tests.controller.chart_cluster import cluster, proxy, users
from tests.controller.program import Users, now_timestamp, reasons, running, states
from tests.controller.rights import CONTROLLER
from tests.e2e import rbac
from tests.e2e.api import MERGE_PATCH, Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.fakes.programs.faulty_proxy import Proxy, RequestFilter, SeenRequest
from tests.skips import crd_only, native_only

__all__ = ["cluster", "proxy", "users"]
pytestmark = pytest.mark.e2e

RESPONDER: Final = "db.acme.io/failover"
INTRUDER: Final = "responder-b"
"""A user who may edit everything, but may use no requester name."""
_LEASES: Final = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases"


def watches_of(*resources: str) -> RequestFilter:
    """Select the watches of these resources, or all watches if none is given."""
    return lambda seen: not resources or seen.path.rpartition("/")[2] in resources


def of_lease(seen: SeenRequest) -> bool:
    return "leases" in seen.path.split("/")


def proxied(proxy: Proxy, folder: Path, lease: str) -> tuple[str, ...]:
    """Flags of a controller that sees the cluster through ``proxy``."""
    return "--kubeconfig", str(proxy.kubeconfig(folder, CONTROLLER)), "--lease-name", lease


def end_stalled_watches(proxy: Proxy) -> None:
    """End the stalled watches, as their timeout would. The new ones deliver the missed events."""
    proxy.mutes = lambda _: False
    proxy.end_muted()


def begin(users: Users, name: str) -> str:
    """Start an eviction whose responder has sent a heartbeat, and return its name."""
    users.request(users.create_pod(name, RESPONDER), f"drain-{name}")
    eviction = f"pod-1-{name}"
    users.wait_for("evictions", eviction, lambda e: states(e).get(RESPONDER) == "Active")
    users.report(eviction, RESPONDER, heartbeatTime=now_timestamp())
    return eviction


def complete(users: Users, name: str) -> None:
    """Complete the responder's turn, and check that the eviction of :func:`begin` succeeds."""
    users.report(f"pod-1-{name}", RESPONDER, completionTime=now_timestamp())
    ended = users.wait_for_reason("evictions", f"pod-1-{name}", "PodDeleted")
    assert states(ended) == {RESPONDER: "Completed", EVICTOR: "Completed"}
    users.wait_until_gone("pods", name)


def assert_nothing_has_ended(users: Users, *names: str) -> None:
    """The Evictions of these pods and their requests go on, and the pods live."""
    for name in names:
        assert reasons(get(users, "evictions", f"pod-1-{name}")) == set()
        assert reasons(get(users, "evictionrequests", f"drain-{name}")) == set()
        assert "deletionTimestamp" not in get(users, "pods", name)["metadata"]


def active_requesters(eviction: Object) -> set[str]:
    """Return the Eviction's requesters whose intent is Eviction."""
    listed = eviction.get("status", {}).get("requesters", [])
    return {each["name"] for each in listed if each["intent"] == "Eviction"}


def get(users: Users, resource: str, name: str) -> Object:
    found = users.get(resource, name)
    assert found is not None
    return found


# --- a watch of pods that is silent --------------------------------------------------------------


@pytest.mark.parametrize("resources", [("pods",), ()], ids=["pods", "everything"])
def test_new_leader_with_a_stale_cache_does_not_report_a_live_pod_as_deleted(
    cluster: Cluster, proxy: Proxy, users: Users, tmp_path: Path, resources: tuple[str, ...]
) -> None:
    lease = f"unheard-of-{len(resources)}"
    with running(cluster, tmp_path, "--lease-name", lease) as leader, ExitStack() as stack:
        leader.wait_for_lead()
        standby = stack.enter_context(running(cluster, tmp_path, *proxied(proxy, tmp_path, lease)))
        eventually(lambda: standby.ask("/readyz")[0] == 200, "the standby is ready")
        proxy.mutes = watches_of(*resources)
        begin(users, "db-0")
        proxy.holds = of_lease
        leader.terminate()
        eventually(leader.has_ended, "the leader ends")
        users.request(users.create_pod("web-0"), "drain-web-0")
        proxy.holds = lambda _: False
        standby.wait_for_lead()
        # The new pod's responder becomes active as under the old leader, and no other loses its
        # turn.
        users.wait_until_gone("pods", "web-0")
        assert_nothing_has_ended(users, "db-0")
        assert states(users.eviction("pod-1-db-0"))[RESPONDER] == "Active"

        end_stalled_watches(proxy)
        users.wait_for_reason("evictionrequests", "drain-web-0", "PodDeleted")
        complete(users, "db-0")
        users.wait_for_reason("evictionrequests", "drain-db-0", "PodDeleted")
        assert len(users.list("evictions")) == 2
    assert set(users.evictions_called(201)) == {"db-0", "web-0"}


def test_request_for_a_pod_missing_from_the_cache_does_not_fail(
    cluster: Cluster, proxy: Proxy, users: Users, tmp_path: Path
) -> None:
    with running(cluster, tmp_path, *proxied(proxy, tmp_path, "unheard")) as program:
        program.wait_for_lead()
        begin(users, "old-0")
        proxy.mutes = watches_of("pods")
        begin(users, "late-0")  # handled before the watch resumes
        assert_nothing_has_ended(users, "old-0", "late-0")
        assert program.line("informer cache is stale")

        end_stalled_watches(proxy)
        for name in ("old-0", "late-0"):
            complete(users, name)
            users.wait_for_reason("evictionrequests", f"drain-{name}", "PodDeleted")


# --- a watch of requests that is silent ----------------------------------------------------------


def test_withdrawal_does_not_cancel_eviction_with_an_uncached_request(
    cluster: Cluster, proxy: Proxy, users: Users, tmp_path: Path
) -> None:
    """A write's response reveals the withdrawal before the watch delivers it or the new request.

    The proxy holds the write until both have happened.
    """
    with running(cluster, tmp_path, *proxied(proxy, tmp_path, "another")) as program:
        program.wait_for_lead()
        proxy.holds = lambda seen: seen.path.endswith("/drain-db-0/status")
        begin(users, "db-0")
        proxy.mutes = watches_of("evictionrequests")
        users.request(get(users, "pods", "db-0"), "other-db-0")
        users.withdraw("drain-db-0")
        proxy.holds = lambda _: False
        found = users.wait_for(
            "evictions",
            "pod-1-db-0",
            lambda e: reasons(e) or "other-db-0.acme.io/drain" in active_requesters(e),
        )
        assert reasons(found) == set()
        assert states(found)[RESPONDER] == "Active"

        end_stalled_watches(proxy)
        complete(users, "db-0")
        users.wait_for_reason("evictionrequests", "other-db-0", "PodDeleted")
        assert len(users.list("evictions")) == 1


def test_eviction_with_only_uncached_requests_is_not_canceled(
    cluster: Cluster, proxy: Proxy, users: Users, tmp_path: Path
) -> None:
    """A former leader, which has not yet noticed that it lost the Lease, created the Eviction."""
    with running(cluster, tmp_path, *proxied(proxy, tmp_path, "unheard-of")) as program:
        program.wait_for_lead()
        begin(users, "other-0")  # a new leader relists even if its watches are stalled
        proxy.mutes = watches_of("evictionrequests")
        request = users.request(users.create_pod("db-0", RESPONDER), "drain-db-0")
        eviction: Object = {
            "apiVersion": API_VERSION,
            "kind": "Eviction",
            "metadata": {"name": "pod-1-db-0"},
            "spec": {"target": request["spec"]["target"]},
        }
        users.call("POST", users.path("evictions"), eviction, identity=CONTROLLER)
        found = users.wait_for("evictions", "pod-1-db-0", lambda e: reasons(e) or states(e))
        assert reasons(found) == set()

        end_stalled_watches(proxy)
        complete(users, "db-0")
        users.wait_for_reason("evictionrequests", "drain-db-0", "PodDeleted")


def test_recreated_request_does_not_get_the_status_of_its_predecessor(
    cluster: Cluster, proxy: Proxy, users: Users, tmp_path: Path
) -> None:
    """The predecessor's observedGeneration is higher, and no later write could lower it."""
    with running(cluster, tmp_path, *proxied(proxy, tmp_path, "recreated")) as program:
        program.wait_for_lead()
        begin(users, "db-0")
        pod = get(users, "pods", "db-0")
        users.request(pod, "other-db-0")
        users.withdraw("other-db-0")
        users.wait_for(
            "evictionrequests",
            "other-db-0",
            lambda request: request.get("status", {}).get("observedGeneration") == 2,
        )
        proxy.mutes = watches_of("evictionrequests")
        users.delete("evictionrequests", "other-db-0")
        users.request(pod, "other-db-0")

        complete(users, "db-0")
        successor = users.wait_for_reason("evictionrequests", "other-db-0", "PodDeleted")
        assert successor["status"]["observedGeneration"] == 1
        end_stalled_watches(proxy)
        assert program.errors() == []


# --- the garbage collector -----------------------------------------------------------------------


def test_other_users_cannot_get_a_request_garbage_collected(cluster: Cluster, users: Users) -> None:
    """As a control, a request whose own requester gives it a deleted owner is collected."""
    rbac.grant_everywhere(cluster, INTRUDER, rbac.EDIT)
    pod = users.create_pod("db-0", RESPONDER)
    for name in ("drain", "bait"):
        users.request(pod, name)
    gone = {"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": pod["metadata"]["uid"]}
    owned: Object = {"metadata": {"ownerReferences": [gone]}}
    held: Object = {"metadata": {"finalizers": ["foregroundDeletion"]}}

    def patch(change: Object, identity: str, name: str) -> Any:
        path = users.path("evictionrequests", name)
        return cluster.api("PATCH", path, change, identity=identity, content_type=MERGE_PATCH)

    for change in (owned, held):
        answer = patch(change, INTRUDER, "drain")
        assert answer.code == 403, answer.message
        assert (
            "may not change intent, annotations, owner references or finalizers" in answer.message
        )
    assert patch({"metadata": {"labels": {"acme.io/seen": "yes"}}}, INTRUDER, "drain").ok
    users.patch(users.path("evictionrequests", "bait"), owned)
    users.wait_until_gone("evictionrequests", "bait")
    stands = get(users, "evictionrequests", "drain")["metadata"]
    assert stands.keys() & {"ownerReferences", "finalizers", "deletionTimestamp"} == set()


# --- the other controller ------------------------------------------------------------------------


@crd_only  # tests/upstream covers the role with the native API
def test_leftover_upstream_role_does_not_stop_the_controller(
    cluster: Cluster, users: Users, tmp_path: Path
) -> None:
    """API servers create the role when they serve the native API, and never delete it."""
    path = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
    marks = {"labels": {"kubernetes.io/bootstrapping": "rbac-defaults"}}
    assert cluster.api("POST", path, {"metadata": {"name": ROLE, **marks}}).ok
    try:
        with running(cluster, tmp_path, "--lease-name", "left-over") as program:
            program.wait_for_lead()
            begin(users, "db-0")
            complete(users, "db-0")
            assert program.metric("usher_controller_stood_down") == 0
            assert program.ask("/readyz")[0] == 200
    finally:
        assert cluster.api("DELETE", f"{path}/{ROLE}").ok


# --- leadership ----------------------------------------------------------------------------------


@pytest.mark.parametrize("arrives", [False, True], ids=["never arrives", "is never answered"])
@native_only  # Leases are the same in every mode
def test_hanging_renewal_does_not_lose_the_lease(
    cluster: Cluster, proxy: Proxy, tmp_path: Path, *, arrives: bool
) -> None:
    lease = f"hangs-{arrives}".lower()
    hung: list[SeenRequest] = []

    def hangs(seen: SeenRequest) -> bool:
        """The first renewal."""
        if seen.method == "PUT" and of_lease(seen) and not hung:
            hung.append(seen)
        return any(seen is each for each in hung)

    def renewed() -> datetime:
        found = cluster.api("GET", f"{_LEASES}/{lease}").body
        return datetime.fromisoformat(found["spec"]["renewTime"])

    with running(cluster, tmp_path, *proxied(proxy, tmp_path, lease)) as program:
        program.wait_for_lead()
        setattr(proxy, "hangs" if arrives else "holds", hangs)
        eventually(lambda: hung, "a renewal hangs")
        before = renewed()
        eventually(lambda: renewed() > before, "it is renewed")
        assert program.line("lost the Lease") is None
        assert program.metric("usher_controller_lease_held") == 1
