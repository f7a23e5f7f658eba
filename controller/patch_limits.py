"""Report the admission policies that should limit Usher's own permissions, and are missing."""

import asyncio
from typing import Final

import structlog
from prometheus_client import CollectorRegistry, Gauge

from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.installation.patch_limits import REMEDY, MissingPolicy, find_missing_policies
from cluster.process.metrics import MetricFactory
from controller.metrics import PREFIX

_CHECK_SECONDS: Final = 300.0
_RECHECK_SECONDS: Final = 30.0
"""The interval while a policy is missing, which is briefly so during an upgrade."""

_log = structlog.get_logger()


def missing_policies_gauge(registry: CollectorRegistry) -> Gauge:
    return MetricFactory(registry, PREFIX).gauge(
        "admission_policy_missing",
        "1 for each admission policy that should limit a permission of Usher, and does not.",
        "policy",
    )


class PatchLimitMonitor:
    def __init__(self, cluster: Cluster, prefix: str, registry: CollectorRegistry) -> None:
        self._cluster = cluster
        self._prefix = prefix
        self._gauge = missing_policies_gauge(registry)
        self._missing: list[MissingPolicy] = []

    async def run(self) -> None:
        """Check until cancelled. A check that fails leaves the last result in place."""
        while True:
            try:
                await self.check()
            except ClusterFailure as failure:
                _log.warning("cannot check Usher's admission policies", error=str(failure))
            await asyncio.sleep(_RECHECK_SECONDS if self._missing else _CHECK_SECONDS)

    async def check(self) -> None:
        """Check once. Raises ClusterFailure."""
        missing = await find_missing_policies(self._cluster, self._prefix)
        self._gauge.clear()
        for each in missing:
            self._gauge.labels(each.name).set(1)
            if each not in self._missing:
                _log.warning(f"an admission policy {each.message}", policy=each.name, remedy=REMEDY)
        self._missing = missing
