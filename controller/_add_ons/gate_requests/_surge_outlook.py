"""Reads whether surge could replace a pod, before other responders take it out of service."""

from collections.abc import Iterator
from typing import NamedTuple

import structlog

from cluster.client import Cluster, Document
from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.resources import DEPLOYMENTS
from controller._add_ons.claims import ClaimReader
from rules._drain.disruption.surge import SurgeFacts, find_surge_obstacle

_log = structlog.get_logger()


class SurgeOutlook(NamedTuple):
    replicas: int | None = None
    """None if the workload is no Deployment, or if a read has failed."""
    obstacle: str = ""
    """Why surge starts no replacement, even if all replicas are ready."""


class SurgeOutlookReader:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._claims = ClaimReader(cluster)

    async def read(self, namespace: str, workload: str) -> SurgeOutlook:
        """``workload`` is given as ``Kind/name``."""
        kind, _, name = workload.partition("/")
        if kind != "Deployment":
            return SurgeOutlook()
        try:
            spec = (await self._cluster.get(DEPLOYMENTS, Key(namespace, name)))["spec"]
            # Several ready replicas already share their claims.
            doubtful = _claim_names(spec) if spec["replicas"] <= 1 else ()
            claims = [await self._claims.read(Key(namespace, each)) for each in doubtful]
        except ClusterFailure as failure:  # the permissions come with surge
            _log.debug("cannot tell whether a Deployment can surge", name=name, error=str(failure))
            return SurgeOutlook()
        strategy = spec.get("strategy", {})
        facts = SurgeFacts(
            name,
            is_paused=spec.get("paused", False),
            strategy=strategy.get("type", "RollingUpdate"),
            max_surge=strategy.get("rollingUpdate", {}).get("maxSurge", "25%"),
            claims=claims,
        )
        obstacle = find_surge_obstacle(facts)
        return SurgeOutlook(spec["replicas"], obstacle.message if obstacle else "")


def _claim_names(deployment_spec: Document) -> Iterator[str]:
    pod_spec = deployment_spec.get("template", {}).get("spec", {})
    for volume in pod_spec.get("volumes", ()):
        if source := volume.get("persistentVolumeClaim"):
            yield source["claimName"]
