"""Probes the pods that wait only for ``until.httpGet``, and tells the gate their answers.

Each pod has a task of its own, so no endpoint can occupy a worker of the controller.
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final, TypeAlias

import aiohttp
import structlog

from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.lookups import LookupClient
from cluster.resources import EVICTION_REQUESTS, PODS
from cluster.store import Entry
from controller._waits import is_open
from controller.add_on import AddOnContext
from controller.eviction.caches import PodCacheEntry, unpack_pod
from controller.eviction.writer import NotLeadingError
from controller.wait import _http_probe
from controller.wait._probe_turns import LAPSE_TIME, WorkloadState, WorkloadTurn
from rules._holds import PROBE_LIFETIME, PROBE_PASSED_ANNOTATION, PROBE_PROBLEM_ANNOTATION
from rules._wait import NOT_PROBED, needed_probes
from rules.api import EvictionRequest
from rules.decode import DecodeError
from rules.disruption_slots import STUCK_TIME
from rules.policies import HttpGet
from rules.request_metadata import GATE_REQUESTER, time_from_annotation
from rules.times import ZERO, format_time

INTERVAL_SECONDS: Final = 2.0
MAX_CONCURRENT: Final = 100
"""Calls in flight to endpoints that answer, and as many again to endpoints that timed out."""
_RENEWAL: Final = timedelta(seconds=4)
"""The age at which a stored yes is written again."""

_Workload: TypeAlias = tuple[str, str]
_log = structlog.get_logger()


@dataclass(slots=True)
class _ProbedPod:
    key: Key
    uid: str
    workload: _Workload
    """Its namespace and owner. A pod without an owner is a workload of its own."""
    document: Mapping[str, Any] | None = None
    problem: str = NOT_PROBED
    asked: datetime = ZERO
    has_timed_out: bool = False


class Prober:
    def __init__(self, core: AddOnContext, on_yes: Callable[[str, str], None]) -> None:
        """Create a prober that calls ``on_yes`` with the namespace and UID of a pod that may go."""
        self._core = core
        self._on_yes = on_yes
        self._now = core.cluster.time.now
        self._pods: dict[str, _ProbedPod] = {}
        self._turns: dict[_Workload, WorkloadTurn] = {}
        self._prompt = asyncio.Semaphore(MAX_CONCURRENT)
        self._hanging = asyncio.Semaphore(MAX_CONCURRENT)

    def problem(self, uid: str) -> str:
        """Return why the pod's ``until.httpGet`` is not met, or "" if it is."""
        if (pod := self._pods.get(uid)) is None:
            return NOT_PROBED
        return pod.problem or ("" if self._now() - pod.asked < PROBE_LIFETIME else NOT_PROBED)

    def pod_changed(self, uid: str) -> None:
        if pod := self._pods.get(uid):
            pod.document = None

    async def run(self) -> None:
        await asyncio.sleep(LAPSE_TIME.total_seconds())  # the previous leader may have said yes
        tasks: dict[str, asyncio.Task[None]] = {}
        try:
            async with _http_probe.probe_session() as session, asyncio.TaskGroup() as group:
                while True:
                    self._pods = await self._find_pods()
                    self._observe_workloads()
                    for uid in tasks.keys() - self._pods.keys():
                        tasks.pop(uid).cancel()
                    for uid in self._pods.keys() - tasks.keys():
                        tasks[uid] = group.create_task(self._follow(session, self._pods[uid]))
                    await asyncio.sleep(INTERVAL_SECONDS)
        finally:
            self._pods.clear()
            self._turns.clear()

    async def _find_pods(self) -> dict[str, _ProbedPod]:
        """Return, by UID, the running pods with an open request and a policy that has ``until``."""
        view, found = self._core.view, {}
        for entry in view.requests:
            request = entry.kept  # a request that has ended is compressed
            if not isinstance(request, EvictionRequest) or not (target := request.spec.target.pod):
                continue
            pod = view.pods.get(Key(entry.key.namespace, target.name))
            if pod and pod.uid == target.uid and is_open(request) and await self._has_probe(pod):
                new = _ProbedPod(pod.key, pod.uid, _workload_of(pod))
                found[pod.uid] = self._pods.get(pod.uid, new)
        return found

    async def _has_probe(self, pod: Entry[PodCacheEntry]) -> bool:
        try:
            policies = await self._core.policies.read_wait_policies(pod.key.namespace)
        except (ClusterFailure, DecodeError):
            return pod.uid in self._pods
        waits = (each.spec.wait for each in policies.selecting(dict(pod.value.labels)))
        return not pod.value.health.is_deleted and any(wait and wait.until for wait in waits)

    def _observe_workloads(self) -> None:
        now, probed = self._now(), {pod.workload for pod in self._pods.values()}
        for workload in probed:
            self._turns.setdefault(workload, WorkloadTurn(workload[1]))
        members: dict[_Workload, list[Entry[PodCacheEntry]]] = defaultdict(list)
        for pod in self._core.view.pods if self._turns else ():
            if (workload := _workload_of(pod)) in self._turns:
                members[workload].append(pod)
        for workload, turn in list(self._turns.items()):
            pods = members[workload]
            leaving = next((pod.key.name for pod in pods if self._is_leaving(pod, now)), "")
            ready = sum(
                pod.value.health.is_ready for pod in pods if not pod.value.health.is_deleted
            )
            turn.observe(WorkloadState(frozenset(pod.uid for pod in pods), ready, leaving), now)
            if workload not in probed and turn.is_free(now):
                del self._turns[workload]

    def _is_leaving(self, pod: Entry[PodCacheEntry], now: datetime) -> bool:
        if pod.value.health.is_deleted:
            return (
                now - (unpack_pod(pod.value.kept).metadata.deletion_timestamp or now) < STUCK_TIME
            )
        return self._core.waits.has_disruption_started(pod.key.namespace, pod.uid)

    async def _follow(self, session: aiohttp.ClientSession, pod: _ProbedPod) -> None:
        while True:
            try:
                await self._probe(session, pod)
                await self._publish(pod)
            except (ClusterFailure, NotLeadingError) as error:
                _log.warning("cannot probe a held pod", pod=str(pod.key), error=str(error))
            except Exception:  # noqa: BLE001 - one bad pod must not stop the leader
                _log.exception("internal error while probing", pod=str(pod.key))
            await asyncio.sleep(INTERVAL_SECONDS)

    async def _probe(self, session: aiohttp.ClientSession, pod: _ProbedPod) -> None:
        async with self._hanging if pod.has_timed_out else self._prompt:
            document = pod.document = pod.document or await self._core.cluster.get(PODS, pod.key)
            turn, asked = self._turns[pod.workload], self._now()
            if not (probes := await self._needed_probes(pod, document)):
                pod.problem = NOT_PROBED
                return
            problem = turn.blocker(pod.uid, asked) or await self._ask(
                session, pod, document, probes
            )
        # Another pod may have taken the turn during the call.
        pod.problem, pod.asked = problem or turn.blocker(pod.uid, asked), asked
        if not pod.problem:
            turn.take(pod.key.name, pod.uid, asked)
            self._on_yes(pod.key.namespace, pod.uid)

    async def _needed_probes(
        self, pod: _ProbedPod, document: Mapping[str, Any]
    ) -> tuple[HttpGet, ...]:
        waits, namespace = self._core.waits, pod.key.namespace
        target = LookupClient.decode_pod_to_evict(document)
        if target.pod.uid != pod.uid or waits.has_disruption_started(namespace, pod.uid):
            return ()
        waiting, start = (
            await waits.with_policies(pod.key, target),
            waits.start_time(namespace, pod.uid),
        )
        return needed_probes(waiting, start, waits.limit, self._now()) if waiting else ()

    async def _ask(
        self,
        session: aiohttp.ClientSession,
        pod: _ProbedPod,
        document: Mapping[str, Any],
        probes: tuple[HttpGet, ...],
    ) -> str:
        pod.has_timed_out = False
        try:
            for probe in probes:
                if problem := await _http_probe.ask(
                    session, _http_probe.probe_url(document, probe)
                ):
                    return problem
        except _http_probe.UnreachableEndpointError as error:
            return str(error)
        except TimeoutError:
            pod.has_timed_out = True
            return f"no answer in {_http_probe.TIMEOUT_SECONDS:.0f}s; check the NetworkPolicies"
        return ""

    async def _publish(self, pod: _ProbedPod) -> None:
        """Store the answer on the gate's request, where every webhook replica sees it."""
        for entry in self._core.view.requests_of(pod.key.namespace, pod.uid):
            request = entry.value
            if request.spec.requester != GATE_REQUESTER or not is_open(request):
                continue
            passed = time_from_annotation(request, PROBE_PASSED_ANNOTATION) or ZERO
            stored = request.metadata.annotations.get(PROBE_PROBLEM_ANNOTATION)
            if pod.problem != stored if pod.problem else pod.asked - passed >= _RENEWAL:
                annotations = {
                    PROBE_PASSED_ANNOTATION: None if pod.problem else format_time(pod.asked),
                    PROBE_PROBLEM_ANNOTATION: pod.problem or None,
                }
                patch = {"metadata": {"annotations": annotations}}
                await self._core.writer.merge(EVICTION_REQUESTS.name, entry.key, patch)


def _workload_of(pod: Entry[PodCacheEntry]) -> _Workload:
    return pod.key.namespace, pod.value.health.workload or f"Pod/{pod.key.name}"
