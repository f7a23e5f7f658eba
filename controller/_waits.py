"""Tells the controller's reconcilers whether a policy's ``wait`` holds a pod."""

from collections.abc import Callable
from datetime import datetime, timedelta

from cluster._policy_cache import PolicyCache
from cluster._wait_reader import WaitReader
from cluster.client import Cluster
from cluster.failures import ClusterFailure, Forbidden
from cluster.key import Key
from cluster.lookups import LookupClient
from controller.eviction.caches import InformerCaches
from rules._holds import (
    WAIT_START_ANNOTATION,
    has_disruption_started,
    is_in_wait_phase,
    wait_start_time,
)
from rules._wait import (
    DEFAULT_WAIT_LIMIT,
    NOT_HELD,
    PROBES_OFF,
    WaitDecision,
    WaitingPod,
    hold_to_limit,
    waiting_pod,
)
from rules.api import Eviction, EvictionRequest
from rules.current_eviction import has_ended, relevant_eviction
from rules.decode import DecodeError
from rules.facts import PodToEvict, PodToEvictLookup
from rules.request_metadata import QUEUED_ANNOTATION, time_from_annotation, wants_eviction


class WaitChecker:
    """Runs the wait planner on the controller's caches. The wait add-on configures it."""

    limit: timedelta
    probe_problem: Callable[[str], str]
    """Returns, for a pod's UID, why its ``until.httpGet`` is not met."""
    count_expiry: Callable[[], None]

    def __init__(self, cluster: Cluster, view: InformerCaches, policies: PolicyCache) -> None:
        self._cluster = cluster
        self._view = view
        self._policies = policies
        self._reader = WaitReader(cluster)
        self.limit = DEFAULT_WAIT_LIMIT
        self.probe_problem = lambda _: PROBES_OFF
        self.count_expiry = lambda: None

    async def selects(self, key: Key) -> bool:
        """Whether a wait policy selects the cached pod. May raise ClusterFailure or DecodeError."""
        try:
            policies = await self._policies.read_wait_policies(key.namespace)
        except Forbidden:  # the informer has logged it; evictions must go on
            return False
        entry = self._view.pods.get(key) if policies else None
        return entry is not None and bool(policies.selecting(dict(entry.value.labels)))

    async def check(self, key: Key, uid: str) -> WaitDecision:
        """Decide on an uncached read of the pod. If that fails, the pod is held."""
        try:
            if not await self.selects(key):
                return NOT_HELD
            return await self.decide(key, await self.read_pod(key, uid))
        except (ClusterFailure, DecodeError) as error:
            return self.hold_after_error(key, uid, error)

    async def check_since(self, key: Key, uid: str, since: datetime) -> WaitDecision:
        """Decide for a pod that nobody asked to evict, and store nothing.

        ``atMost`` counts from ``since``, unless the pod has a clock of its own.
        """
        decision = await self.check(key, uid)
        has_clock = any(is_open(each.value) for each in self._view.requests_of(key.namespace, uid))
        if has_clock or not (decision.holds and decision.start and decision.limit):
            return decision
        limit = since + (decision.limit - decision.start)
        if self._cluster.time.now() < limit:
            return decision
        return WaitDecision("stopped waiting at the policy's limit", None, since, limit)

    async def read_pod(self, key: Key, uid: str) -> PodToEvict | None:
        """Read the pod uncached; None if it is gone. May raise ClusterFailure or DecodeError."""
        lookup = PodToEvictLookup(*key)
        pod = await LookupClient(self._cluster).get_pod_to_evict(lookup, is_cache_enough=False)
        return pod if pod is not None and pod.pod.uid == uid else None

    async def decide(self, key: Key, pod: PodToEvict | None) -> WaitDecision:
        """Decide on this copy of the pod. May raise ClusterFailure or DecodeError."""
        uid, node = (pod.pod.uid, pod.node) if pod else ("", "")
        if self.has_disruption_started(key.namespace, uid):
            return WaitDecision("a responder that may take the pod out of service has started")
        waiting, start = await self.with_policies(key, pod), self.start_time(key.namespace, uid)
        return await self._reader.decide(waiting, node, start, self.limit, self._cluster.time.now())

    async def with_policies(self, key: Key, pod: PodToEvict | None) -> WaitingPod | None:
        if pod is None:
            return None
        policies = await self._policies.read_wait_policies(key.namespace)
        return waiting_pod(pod, policies.selecting(pod.labels), self.probe_problem(pod.pod.uid))

    def hold_after_error(self, key: Key, uid: str, error: Exception) -> WaitDecision:
        reason = f"cannot read the pod's wait conditions: {error}"
        start = self.start_time(key.namespace, uid)
        return hold_to_limit(reason, start, self.limit, self._cluster.time.now())

    def start_time(self, namespace: str, uid: str) -> datetime:
        requests = (entry.value for entry in self._view.requests_of(namespace, uid))
        stored = (
            time_from_annotation(each, WAIT_START_ANNOTATION) for each in filter(is_open, requests)
        )
        now = self._cluster.time.now().replace(microsecond=0)
        return wait_start_time(stored, self.unfinished_eviction(namespace, uid), now)

    def has_disruption_started(self, namespace: str, uid: str) -> bool:
        eviction = self.unfinished_eviction(namespace, uid)
        return eviction is not None and has_disruption_started(eviction)

    def unfinished_eviction(self, namespace: str, uid: str) -> Eviction | None:
        eviction = relevant_eviction(each.value for each in self._view.evictions_of(namespace, uid))
        return eviction if eviction is not None and not has_ended(eviction) else None


def is_open(request: EvictionRequest) -> bool:
    """Whether the request is active, queued for a slot or in its wait phase."""
    is_queued = QUEUED_ANNOTATION in request.metadata.annotations
    return wants_eviction(request) or is_queued or is_in_wait_phase(request)
