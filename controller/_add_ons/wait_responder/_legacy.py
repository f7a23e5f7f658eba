"""Released interfaces of the wait responder, as adapters. Usher itself does not use them."""

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta
from types import MappingProxyType
from typing import Final, NamedTuple

from prometheus_client import Counter

from cluster._admission.lookups import LookupClient
from cluster._caches.policy_cache import PolicyCache
from cluster._drain.hold.nodes import NodeReader
from cluster.client import Cluster
from cluster.key import Key
from rules._drain.hold import limits
from rules._drain.hold.record import Clocks
from rules._drain.wait import condition
from rules.facts import PodToEvictLookup
from rules.policies import AnyPolicy

CACHE_SECONDS: Final = 30


class WaitingPod(NamedTuple):
    created: datetime
    labels: Mapping[str, str]
    policies: Sequence[AnyPolicy]
    is_node_ready: bool = True
    annotations: Mapping[str, str] = MappingProxyType({})
    start_time: datetime | None = None
    probe_problem: str = condition.NOT_PROBED


class WaitDecision(NamedTuple):
    message: str
    until: datetime | None = None

    @property
    def is_limit(self) -> bool:
        return False


def decide_wait(
    pod: WaitingPod | None, start: datetime, cap: timedelta, now: datetime
) -> WaitDecision:
    if pod is None:
        return WaitDecision("the pod is not running")
    if not pod.is_node_ready:
        return WaitDecision("the pod's node is not ready")
    waiting = condition.WaitingPod(
        pod.created, pod.labels, pod.policies, pod.annotations, pod.start_time, pod.probe_problem
    )
    return WaitDecision(*limits.decide_wait(waiting, Clocks(start, start), cap, now)[:2])


def hold_pod_until_timeout(
    reason: str, start: datetime, limit: timedelta, now: datetime
) -> WaitDecision:
    return WaitDecision(*limits.hold_to_limit(reason, start, limit, now)[:2])


class RunningPod(NamedTuple):
    namespace: str
    node: str
    created: datetime
    labels: Mapping[str, str]


class WaitPolicyReader:
    """Reads pods and their wait policies on demand."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._reset()

    def _reset(self) -> None:
        # A cache that is not running lists directly.
        self._policies = PolicyCache(self._cluster, Counter("unused", "", registry=None))
        self._nodes = NodeReader(self._cluster)

    async def get_running_pod(self, key: Key, uid: str) -> RunningPod | None:
        lookup = PodToEvictLookup(*key)
        pod = await LookupClient(self._cluster).get_pod_to_evict(lookup, is_cache_enough=False)
        if pod is None or pod.pod.uid != uid or not pod.is_running:
            return None
        return RunningPod(key.namespace, pod.node, pod.created, pod.labels)

    async def pod_with_policies(self, pod: RunningPod, *, refresh: bool) -> WaitingPod:
        if refresh:
            self._reset()
        policies = (await self._policies.read_wait_policies(pod.namespace)).selecting(pod.labels)
        node = await self._nodes.get(pod.node, self._cluster.time.now())
        is_ready = not (node.not_ready_since or node.lost)
        return WaitingPod(pod.created, pod.labels, list(policies), is_ready)
