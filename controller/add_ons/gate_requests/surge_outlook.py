"""Reads whether surge could replace a pod, before other responders take it out of service."""

from typing import NamedTuple

import structlog

from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.resources import DEPLOYMENTS
from controller.workloads.claims import ClaimReader
from drain.disruption.surge import SurgeFacts, find_opt_out, find_surge_obstacle
from drain.disruption.workload_protection import opts_in_to_surge
from drain.objects.key import Key
from drain.objects.pod import Pod
from drain.objects.workload import Workload
from rules.model.decode import decode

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
            deployment = decode(
                Workload, await self._cluster.get(DEPLOYMENTS, Key(namespace, name))
            )
            spec = deployment.spec
            # Several ready replicas already share their volumes.
            pod = spec.template.as_pod() if spec.replicas <= 1 else Pod()
            names = sorted(set(pod.claims))
            claims = [await self._claims.read(Key(namespace, each)) for each in names]
        except ClusterFailure as failure:  # the permissions come with surge
            _log.debug("cannot tell whether a Deployment can surge", name=name, error=str(failure))
            return SurgeOutlook()
        is_allowed = opts_in_to_surge(pod.metadata.labels)
        facts = SurgeFacts(
            name,
            is_paused=spec.paused,
            strategy=spec.strategy.type,
            max_surge=spec.strategy.rolling_update.max_surge,
            claims=claims,
            written_volumes=() if is_allowed else sorted(pod.spec.written_volumes),
            opt_out=find_opt_out(deployment.metadata, spec.template.metadata),
        )
        obstacle = find_surge_obstacle(facts)
        return SurgeOutlook(spec.replicas, obstacle.message if obstacle else "")
