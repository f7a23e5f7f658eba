"""Keeps the coverage policy, which lists the namespaces whose pods have a user's responder.

While Usher is down, the chart's admission policy denies evictions in those namespaces. See
:mod:`rules.policy.coverage`.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from time import monotonic
from typing import Final

import msgspec
import structlog
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.caches.store import Change, Entry
from cluster.failures import NotFound
from cluster.process.metrics import MAX_SERIES, OTHER_NAMESPACES
from cluster.resources import CLUSTER_POLICIES
from controller.add_on_base import AddOn, AddOnContext
from controller.eviction.caches import PodCacheEntry, responder_names
from controller.eviction.ownership import MANAGER
from controller.eviction.routing import WorkItem
from controller.metrics import PREFIX
from drain.objects.key import Key
from rules.model.policies import (
    POLICY_API_VERSION,
    SURGE_RESPONDER,
    WAIT_RESPONDER,
    ClusterResponderPolicy,
    ClusterResponderPolicySpec,
    LabelSelector,
    selector_matches,
)
from rules.policy.coverage import (
    FAIL_CLOSED_LABEL,
    coverage_spec,
    covers,
    is_lifted,
    is_managed_by_gke,
    listed_namespaces,
)
from rules.policy.stored import decode_policy

KEEP_SECONDS: Final = 300.0
"""How long a namespace stays listed after its last pod with a responder."""
_BATCH_SECONDS: Final = 0.5
"""The delay before a write, so that a burst of changes shares one."""
_WORK_ITEM_KIND: Final = "coverage"
_BUILT_IN_RESPONDERS: Final = frozenset({SURGE_RESPONDER, WAIT_RESPONDER})
_WITHOUT_OTHER_FIELDS: Final = {
    "spec": {
        "podSelector": {"matchLabels": None},
        "namespaceSelector": {"matchLabels": None},
        "responders": None,
        "wait": None,
    }
}
"""A merge patch for the fields that someone else has added, which an apply leaves in place."""

_log = structlog.get_logger()


@dataclass(frozen=True)
class CoverageSettings:
    policy_name: str
    is_enabled: bool = True
    """If not, the leader only deletes the policy."""
    gated_namespaces: LabelSelector | None = None
    """The gate's namespace selector. None selects all."""


class CoverageAddOn(AddOn):
    work_while_paused = frozenset({_WORK_ITEM_KIND})

    def __init__(self, settings: CoverageSettings, core: AddOnContext) -> None:
        self._settings = settings
        self._installation = core.installation
        self._core = core
        self._informer = core.policies.cluster_policies
        self._key = Key("", settings.policy_name)
        self._pods: Counter[str] = Counter()
        """The number of pods with a user's responder, in each namespace that has one."""
        self._is_leading = False
        self._expiries: dict[str, float] = {}
        """On the leader, when each namespace without such a pod leaves the policy."""
        self.handlers = {_WORK_ITEM_KIND: self._reconcile}
        core.policies.coverage_listeners.append(self._enqueue)
        core.metrics.registry.register(LiftedNamespaceCollector(self._lifted_namespaces))

    async def run(self) -> None:
        """Take over the stored list, so that a leader change causes no write."""
        await self._informer.synced.wait()
        if self._settings.is_enabled and (stored := self._informer.store.get(self._key)):
            unused = listed_namespaces(stored.value.policy) - self._pods.keys()
            self._expiries = dict.fromkeys(unused, monotonic() + KEEP_SECONDS)
        self._is_leading = True
        try:
            self._enqueue()
            await asyncio.Event().wait()
        finally:
            self._is_leading, self._expiries = False, {}

    async def run_while_paused(self) -> None:
        await self.run()

    def pod_changed(self, change: Change[PodCacheEntry]) -> None:
        was_counted, is_counted = map(self._needs_coverage, change)
        if was_counted == is_counted:
            return
        namespace = next(entry.key.namespace for entry in change if entry)
        self._pods[namespace] += 1 if is_counted else -1
        if self._pods[namespace] <= 0:
            del self._pods[namespace]
            if self._is_leading:
                self._expiries[namespace] = monotonic() + KEEP_SECONDS
            self._enqueue()
        elif is_counted and self._pods[namespace] == 1:
            self._expiries.pop(namespace, None)
            self._enqueue()

    def _needs_coverage(self, pod: Entry[PodCacheEntry] | None) -> bool:
        if pod is None or not self._settings.is_enabled or self._is_excluded(pod.key.namespace):
            return False
        names = responder_names(pod.value)
        return names is not None and not names <= _BUILT_IN_RESPONDERS

    def _is_excluded(self, namespace: str) -> bool:
        return namespace in self._installation.excluded_namespaces or is_managed_by_gke(namespace)

    def _enqueue(self) -> None:
        self._core.enqueue(WorkItem(_WORK_ITEM_KIND, self._key, ""), _BATCH_SECONDS)

    async def _reconcile(self, _item: WorkItem) -> timedelta | None:
        if not self._is_leading:
            return None
        self._drop_expired_namespaces()
        stored = self._informer.store.get(self._key)
        if namespaces := self._pods.keys() | self._expiries.keys():
            spec = coverage_spec(namespaces)
            if stored is None or stored.value.policy.spec != spec:
                await self._apply(spec)
                _log.info("updated the coverage policy", namespaces=len(namespaces))
        elif stored is not None:
            with suppress(NotFound), self._core.writer.write_as_leader(CLUSTER_POLICIES.name):
                await self._core.cluster.delete(CLUSTER_POLICIES, self._key, stored.uid)
                _log.info("deleted the coverage policy")
        if not self._expiries:
            return None
        return timedelta(seconds=max(min(self._expiries.values()) - monotonic(), _BATCH_SECONDS))

    def _drop_expired_namespaces(self) -> None:
        now = monotonic()
        if self._core.stale_cache_reason() is None:
            self._expiries = {name: time for name, time in self._expiries.items() if time > now}
        else:  # the cache may lack their new pods
            self._expiries = dict.fromkeys(self._expiries, now + KEEP_SECONDS)

    async def _apply(self, spec: ClusterResponderPolicySpec) -> None:
        cluster, writer = self._core.cluster, self._core.writer
        document = {
            "apiVersion": POLICY_API_VERSION,
            "kind": ClusterResponderPolicy.__name__,
            "metadata": {"name": self._key.name},
            "spec": msgspec.to_builtins(spec),
        }
        with writer.write_as_leader(CLUSTER_POLICIES.name):
            stored = await cluster.apply(CLUSTER_POLICIES, self._key, document, manager=MANAGER)
        if decode_policy(ClusterResponderPolicy, stored).spec != spec:
            with writer.write_as_leader(CLUSTER_POLICIES.name):
                stored = await cluster.merge(CLUSTER_POLICIES, self._key, _WITHOUT_OTHER_FIELDS)
        self._informer.cache_response(stored)

    def _lifted_namespaces(self) -> Iterator[str]:
        """Yield the namespaces that only their label keeps from being covered."""
        if not (self._is_leading and self._settings.is_enabled):
            return
        cache, has_waits = self._core.policies, bool(self._installation.wait_limit)
        for entry in cache.namespaces.store:
            name, labels = entry.key.name, entry.value
            if not is_lifted(labels) or self._is_excluded(name):
                continue
            if not selector_matches(self._settings.gated_namespaces, labels):
                continue
            policies = cache.watched_policies(name).all + cache.watched_policies("").all
            is_listed = name in self._pods or name in self._expiries
            if is_listed or any(
                covers(each, name, labels, has_waits=has_waits) for each in policies
            ):
                yield name


class LiftedNamespaceCollector(Collector):
    def __init__(self, namespaces: Callable[[], Iterable[str]]) -> None:
        self._namespaces = namespaces

    def collect(self) -> Iterator[Metric]:
        gauge = GaugeMetricFamily(
            f"{PREFIX}outage_protection_lifted",
            f"1 for each namespace that has the label {FAIL_CLOSED_LABEL}=false, and would"
            f" otherwise be protected. After {MAX_SERIES:,} series, further namespaces count as"
            f" {OTHER_NAMESPACES}; from the leader.",
            labels=("resource_namespace",),
        )
        namespaces = sorted(self._namespaces())
        for name in namespaces[:MAX_SERIES]:
            gauge.add_metric((name,), 1)
        if others := namespaces[MAX_SERIES:]:
            gauge.add_metric((OTHER_NAMESPACES,), len(others))
        yield gauge
