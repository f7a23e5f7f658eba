"""The controller with an API server that is slow, loses responses or has unreliable watches."""

import asyncio
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import prometheus_client
import pytest
from usher_responder.evictions import ClusterError

from cluster import client as client_module
from cluster.caches.informer import Informer
from cluster.caches.store import Change, Store
from cluster.caches.watch_check import WatchOutdated, check_watch
from cluster.client import Cluster as Client
from cluster.connection.kubeconfig import find_kubeconfig
from cluster.resources import DISRUPTION_BUDGETS, EVICTIONS, NAMESPACES, PODS, Resource
from cluster.responses import watch as watch_module
from controller.add_ons.surge.responder import SdkEvictionClient
from controller.app import AGENT
from controller.eviction.caches import PodCacheEntry, read_pod
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.model.api import EVICTOR
from rules.model.policies import SURGE_RESPONDER
from tests.controller.program import (
    Program,
    Users,
    now_timestamp,
    prepared_cluster,
    running,
    states,
)
from tests.controller.rights import CONTROLLER
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.fakes.programs.faulty_proxy import Proxy, SeenRequest
from tests.patience import PATIENCE
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

RESPONDER: Final = "db.acme.io/failover"


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with prepared_cluster(Mode.CRD_1_34) as cluster:
        yield cluster


@pytest.fixture
def proxy(cluster: Cluster) -> Iterator[Proxy]:
    with Proxy(cluster.plane) as proxy:
        yield proxy


@pytest.fixture
def flags(proxy: Proxy, tmp_path: Path, request: pytest.FixtureRequest) -> tuple[str, ...]:
    """Flags for a controller that uses the proxy and has its own Lease."""
    name = request.node.name.replace("_", "-")
    return "--kubeconfig", str(proxy.kubeconfig(tmp_path, CONTROLLER)), "--lease-name", name


@pytest.fixture
def users(cluster: Cluster) -> Users:
    return Users(cluster)


def drain(users: Users, *names: str) -> None:
    for name in names:
        users.request(users.create_pod(name), f"drain-{name}")


def wait_for_ends(users: Users, *names: str) -> None:
    for name in names:
        users.wait_for_reason("evictionrequests", f"drain-{name}", "PodDeleted")


def assert_one_eviction_each(users: Users, *names: str) -> None:
    """Assert that each of these pods has exactly one Eviction, and no other pod has one."""
    listed = sorted(eviction["metadata"]["name"] for eviction in users.list("evictions"))
    assert listed == sorted(f"pod-1-{name}" for name in names)
    assert set(users.evictions_called(201)) == set(names)
    for eviction in users.list("evictions"):
        assert states(eviction) == {EVICTOR: "Completed"}


# --- too slow for the deadline -----------------------------------------------------------------


def test_deadline_fails_an_eviction_and_records_events(
    users: Users, cluster: Cluster, flags: tuple[str, ...], tmp_path: Path
) -> None:
    with running(cluster, tmp_path, *flags, "--eviction-deadline", "3") as program:
        program.wait_for_lead()
        pod = users.create_pod("db-0", RESPONDER)
        users.request(pod, "drain")
        users.wait_for_reason("evictionrequests", "drain", "DeadlineExceeded")
        ended = users.wait_for_reason("evictions", "pod-1-db-0", "DeadlineExceeded")
        assert states(ended) == {RESPONDER: "Interrupted", EVICTOR: "Inactive"}
        # Withdrawing and requesting again starts one more eviction.
        users.withdraw("drain")
        users.patch(users.path("evictionrequests", "drain"), {"spec": {"intent": "Eviction"}})
        users.wait_for_reason("evictions", "pod-2-db-0", "DeadlineExceeded")
        users.delete("pods", "db-0")
        users.wait_for_reason("evictionrequests", "drain", "PodDeleted")
        assert len(users.list("evictions")) == 3
        eventually(
            lambda: events(users) >= {"ResponderActive", "EvictionFailed", "ResponderInterrupted"},
            "Events about the pod",
        )


def events(users: Users) -> set[str]:
    """The reasons of all Events about pods that the controller has written."""
    return {
        event["reason"]
        for event in users.list("events")
        if event["involvedObject"]["kind"] == "Pod"
        and event["source"].get("component") == "usher-controller"
    }


# --- slow ---------------------------------------------------------------------------------------


def test_slow_api_server_causes_no_duplicate_work_or_lost_lease(
    users: Users, cluster: Cluster, proxy: Proxy, flags: tuple[str, ...], tmp_path: Path
) -> None:
    proxy.delay = 1.0
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        drain(users, "web-0", "web-1", "web-2")
        wait_for_ends(users, "web-0", "web-1", "web-2")
        assert_one_eviction_each(users, "web-0", "web-1", "web-2")
        assert users.evictions_called() == Counter(["web-0", "web-1", "web-2"])
        assert program.line("lost the Lease") is None
        assert program.ask("/livez") == (200, "ok\n")


def test_lease_is_lost_to_a_slow_api_server_and_then_regained(
    users: Users, cluster: Cluster, proxy: Proxy, flags: tuple[str, ...], tmp_path: Path
) -> None:
    swift = ("--lease-duration", "3", "--renew-deadline", "2", "--retry-period", "0.5")
    with running(cluster, tmp_path, *flags, *swift) as program:
        program.wait_for_lead()
        users.request(users.create_pod("db-0", RESPONDER), "drain-db-0")
        users.wait_for("evictions", "pod-1-db-0", lambda e: RESPONDER in states(e))
        proxy.delay = 4.0  # longer than a renewal may take
        eventually(lambda: not program.metric("usher_controller_lease_held"), "the lead is lost")
        before = len(proxy.seen)
        drain(users, "web-0")
        users.report("pod-1-db-0", RESPONDER, completionTime=now_timestamp())
        time.sleep(6)  # long enough for a controller that would go on
        assert [seen for seen in proxy.seen[before:] if seen.is_write] == []
        assert program.ask("/livez") == (200, "ok\n")
        assert program.metric("usher_controller_lease_held") == 0
        proxy.delay = 0.0
        wait_for_ends(users, "web-0", "db-0")
        assert program.metric("usher_controller_lease_held") == 1
        ended = users.eviction("pod-1-db-0")
        assert states(ended) == {RESPONDER: "Completed", EVICTOR: "Completed"}


# --- answers that get lost ----------------------------------------------------------------------


def test_lost_responses_cause_no_duplicate_work(
    users: Users, cluster: Cluster, proxy: Proxy, flags: tuple[str, ...], tmp_path: Path
) -> None:
    names = [f"web-{number}" for number in range(10)]
    lost: list[SeenRequest] = []

    def loses(seen: SeenRequest) -> bool:
        """The first answer to each write."""
        if not seen.is_write or seen in lost:
            return False
        lost.append(seen)
        return True

    proxy.loses = loses
    bystander = users.create_pod("bystander", node=None)
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        drain(users, *names)
        wait_for_ends(users, *names)
        assert len(lost) > len(names)
        assert_one_eviction_each(users, *names)
        assert users.get("pods", "bystander") == bystander


def test_retry_after_a_lost_response_with_stale_watches_is_only_a_conflict(
    users: Users, cluster: Cluster, proxy: Proxy, flags: tuple[str, ...], tmp_path: Path
) -> None:
    """The retry gets a conflict, which is not reported as a refusal."""
    lost: list[SeenRequest] = []

    def loses(seen: SeenRequest) -> bool:
        """Lose three, so that a new second begins: startTime has whole seconds."""
        if len(lost) == 3 or not seen.path.endswith("/pod-1-web-0/status"):
            return False
        lost.append(seen)
        return True

    proxy.loses = loses
    proxy.mutes = lambda seen: seen.path.endswith("/evictions")
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        drain(users, "web-0")
        eventually(lambda: failures(program, "Conflict", of="failures") > 0, "it notices")
        assert failures(program, "Refused", of="failures") == 0
        proxy.mutes = lambda _: False
        proxy.cut_connections()
        wait_for_ends(users, "web-0")
        assert_one_eviction_each(users, "web-0")


def test_evictions_complete_when_connections_are_cut(
    users: Users, cluster: Cluster, proxy: Proxy, flags: tuple[str, ...], tmp_path: Path
) -> None:
    names = [f"web-{number}" for number in range(10)]
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        for name in names:
            drain(users, name)
            proxy.cut_connections()
        wait_for_ends(users, *names)
        assert_one_eviction_each(users, *names)
        eventually(lambda: program.ask("/readyz")[0] == 200, "the controller is ready")


# --- watches ------------------------------------------------------------------------------------


def test_controller_falls_back_to_lists_when_watches_end_at_once(
    users: Users, cluster: Cluster, proxy: Proxy, flags: tuple[str, ...], tmp_path: Path
) -> None:
    proxy.ends_watches = True
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        drain(users, "web-0")
        eventually(
            lambda: "can't be watched, only listed" in program.ask("/readyz")[1], "it says so"
        )
        wait_for_ends(users, "web-0")
        assert failures(program, "Silent") > 0
        assert proxy.lists() < 100  # three resources; they are asked for less and less often
        proxy.ends_watches = False
        eventually(lambda: program.ask("/readyz")[0] == 200, "the controller is ready")
        drain(users, "web-1")
        wait_for_ends(users, "web-1")


def test_expired_watches_are_restarted(
    users: Users, cluster: Cluster, proxy: Proxy, flags: tuple[str, ...], tmp_path: Path
) -> None:
    with running(cluster, tmp_path, *flags) as program:
        program.wait_for_lead()
        drain(users, "web-0")
        wait_for_ends(users, "web-0")
        proxy.forgets = 6
        proxy.cut_connections()
        eventually(lambda: proxy.forgets == 0, "all watches have begun again")
        drain(users, "web-1")
        wait_for_ends(users, "web-1")
        assert failures(program, "Gone") == 6
        assert_one_eviction_each(users, "web-0", "web-1")


def failures(program: Program, kind: str, of: str = "reading_failures") -> float:
    lines = program.ask("/metrics")[1].splitlines()
    name = f"usher_controller_{of}_total"
    found = [line for line in lines if line.startswith(name) and f'kind="{kind}"' in line]
    return sum(float(line.rsplit(" ", 1)[1]) for line in found)


@pytest.mark.parametrize("resource", [PODS, DISRUPTION_BUDGETS, EVICTIONS], ids=str)
async def test_quiet_watch_is_resumed_and_not_reported(
    proxy: Proxy, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, resource: Resource
) -> None:
    monkeypatch.setattr(client_module, "WATCH_SECONDS", 2)
    monkeypatch.setattr(watch_module, "_WATCH_TIMEOUT_SECONDS", PATIENCE)
    failed = Metrics().reading_failures
    async with Client(find_kubeconfig(proxy.kubeconfig(tmp_path), "", {}), AGENT) as client:
        informer = Informer(client, resource, bytes, Store(), lambda _: None, failed)
        task = asyncio.create_task(informer.run())
        await asyncio.to_thread(
            eventually, lambda: sum(each.is_watch for each in proxy.seen) > 1, "a second watch"
        )
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
    assert [each.samples for each in failed.collect()] == [[]]
    first_list, *checks = (each.limit for each in proxy.seen if not each.is_watch)
    assert (first_list, set(checks)) == (client_module.PAGE_SIZE, {1})


@pytest.mark.parametrize("resource", [PODS, EVICTIONS, NAMESPACES], ids=str)
async def test_check_sees_the_current_revision_with_the_controllers_role(
    users: Users, proxy: Proxy, tmp_path: Path, resource: Resource
) -> None:
    users.create_pod("web-0")
    kubeconfig = find_kubeconfig(proxy.kubeconfig(tmp_path, CONTROLLER), "", {})
    async with Client(kubeconfig, AGENT, retries=10) as client:
        seen = int(await client.version(resource))
        await check_watch(client, resource, "", seen)
        with pytest.raises(WatchOutdated, match="etcd was restored"):
            await check_watch(client, resource, "", seen + 1_000_000)


async def test_surge_counts_a_stall_of_its_own_watch(
    proxy: Proxy, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watch_module, "_WATCH_TIMEOUT_SECONDS", 0.1)
    failed = Metrics().reading_failures
    async with Client(find_kubeconfig(proxy.kubeconfig(tmp_path), "", {}), AGENT) as client:
        evictions = SdkEvictionClient(client, lambda: None, failures=failed)
        with pytest.raises(ClusterError, match="past its timeout"):
            async with evictions.follow(SURGE_RESPONDER, read=dict) as (_, events):
                await anext(events)
    assert failed.labels(str(EVICTIONS), "Silent")._value.get() == 1


async def test_informer_recovers_from_a_stalled_watch(
    users: Users, proxy: Proxy, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The real timeout is too long for a test.
    monkeypatch.setattr(watch_module, "_WATCH_TIMEOUT_SECONDS", 2.0)
    failed = prometheus_client.Counter(
        "failures", "", ("resource", "kind"), registry=prometheus_client.CollectorRegistry()
    )
    key, told = Key(users.namespace, "web-0"), asyncio.Event()

    def note(change: Change[PodCacheEntry]) -> None:
        if change.new and change.new.key == key:
            told.set()

    async with Client(find_kubeconfig(proxy.kubeconfig(tmp_path), "", {}), AGENT) as client:
        informer = Informer(client, PODS, read_pod, Store(), note, failed)
        task = asyncio.create_task(informer.run())
        async with asyncio.timeout(PATIENCE):
            await informer.synced.wait()
            proxy.mutes = lambda _: True
            await asyncio.to_thread(users.create_pod, "web-0")
            await told.wait()
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
    assert failed.labels("pods", "Silent")._value.get() > 0
