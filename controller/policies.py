"""Reports in each policy's status how many pods it selects.

The count is informational: no eviction depends on it, and failures are only logged.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import contextmanager
from typing import Final, TypeAlias

import structlog

from cluster.backoff import jittered
from cluster.client import Cluster, Document
from cluster.failures import ClusterFailure, Forbidden, NotFound
from cluster.key import Key
from cluster.resources import CLUSTER_POLICIES, NAMESPACES, POLICIES, Resource
from cluster.store import Store
from controller.add_on import AddOn
from controller.eviction.caches import PodCacheEntry
from controller.eviction.ownership import MANAGER
from rules.decode import DecodeError, decode_model
from rules.policies import LabelSelector, selector_matches

COUNT_SECONDS: Final = 60.0
"""The interval between counts."""

_BATCH_SIZE: Final = 5000
"""How many pods to count before yielding to the event loop, a few milliseconds of work."""
_EVERYTHING: Final = LabelSelector()
Labels: TypeAlias = Mapping[str, str]
_PodCounts: TypeAlias = Counter[tuple[str, tuple[tuple[str, str], ...]]]

_log = structlog.get_logger()


class PolicyReconciler(AddOn):
    """Updates the status of ResponderPolicies and ClusterResponderPolicies."""

    def __init__(self, cluster: Cluster, pods: Store[PodCacheEntry]) -> None:
        self._cluster = cluster
        self._pods = pods
        self._last_errors: list[str] = []

    async def run(self) -> None:
        """Update each policy's ``status.matchedPods`` periodically, until cancelled."""
        while True:
            try:
                await self.update_pod_counts()
            except Exception:  # noqa: BLE001 - an informational count must not stop the leader
                _log.exception("cannot update policy status")
            await asyncio.sleep(jittered(COUNT_SECONDS))

    async def update_pod_counts(self) -> None:
        """Update every policy's status, and log the failures."""
        errors: list[str] = []
        policies: list[tuple[Resource, Document]] = []
        for resource in (POLICIES, CLUSTER_POLICIES):
            with _collect_api_errors(errors):
                policies += [(resource, each) async for each in self._list_objects(resource)]
        if policies:
            await self._update_statuses(policies, errors)
        if errors and errors != self._last_errors:
            _log.warning("cannot update policy status", errors=errors)
        self._last_errors = errors

    async def _update_statuses(
        self, policies: list[tuple[Resource, Document]], errors: list[str]
    ) -> None:
        pod_counts = await self._pod_counts()
        namespaces: dict[str, Labels] = {}
        with _collect_api_errors(errors):
            if any(_selects_namespaces(policy) for _, policy in policies):
                async for each in self._list_objects(NAMESPACES):
                    namespaces[each["metadata"]["name"]] = each["metadata"].get("labels") or {}
        for resource, policy in policies:
            if _selects_namespaces(policy) and not namespaces:
                continue  # listing the namespaces failed
            with _collect_api_errors(errors):
                matched = _matched_pod_count(policy, pod_counts, namespaces)
                await self._write_status(resource, policy, matched)

    async def _pod_counts(self) -> _PodCounts:
        """Count the cached pods by namespace and label set."""
        pod_counts: _PodCounts = Counter()
        for number, entry in enumerate(self._pods):
            pod_counts[entry.key.namespace, entry.value.labels] += 1
            if number % _BATCH_SIZE == 0:
                await asyncio.sleep(0)
        return pod_counts

    async def _write_status(self, resource: Resource, policy: Document, matched: int) -> None:
        metadata = policy["metadata"]
        status = {"observedGeneration": metadata["generation"], "matchedPods": matched}
        if policy.get("status") == status:
            return
        key = Key(metadata.get("namespace", ""), metadata["name"])
        document = {
            "apiVersion": policy["apiVersion"],
            "kind": policy["kind"],
            "metadata": {"name": key.name},
            "status": status,
        }
        await self._cluster.apply(resource, key, document, subresource="status", manager=MANAGER)

    async def _list_objects(self, resource: Resource) -> AsyncIterator[Document]:
        async for page in self._cluster.pages(resource):
            for item in page.items:
                yield item


def _matched_pod_count(
    policy: Document, pod_counts: _PodCounts, namespaces: Mapping[str, Labels]
) -> int:
    policy_namespace = policy["metadata"].get("namespace", "")
    pod_selector = _decode_selector(policy, "podSelector")
    ns_selector = _decode_selector(policy, "namespaceSelector")
    return sum(
        count
        for (namespace, labels), count in pod_counts.items()
        if policy_namespace in ("", namespace)
        and (
            ns_selector == _EVERYTHING
            or selector_matches(ns_selector, namespaces.get(namespace, {}))
        )
        and selector_matches(pod_selector, dict(labels))
    )


def _selects_namespaces(policy: Document) -> bool:
    return bool((policy.get("spec") or {}).get("namespaceSelector"))


def _decode_selector(policy: Document, name: str) -> LabelSelector:
    return decode_model(LabelSelector, (policy.get("spec") or {}).get(name) or {})


@contextmanager
def _collect_api_errors(errors: list[str]) -> Iterator[None]:
    """Collect failures other than NotFound in ``errors`` and continue."""
    try:
        yield
    except NotFound:
        pass  # the kind is not installed, or the policy has just been deleted
    except Forbidden as failure:
        errors.append(f"{failure} ({failure.explanation})")
    except (ClusterFailure, DecodeError) as failure:
        errors.append(str(failure))
