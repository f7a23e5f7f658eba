"""Reads how many replicas a Deployment should have."""

import structlog

from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.resources import DEPLOYMENTS

_log = structlog.get_logger()


async def read_replicas(cluster: Cluster, namespace: str, workload: str) -> int | None:
    """Return None if the workload, given as ``Kind/name``, is no Deployment or cannot be read."""
    kind, _, name = workload.partition("/")
    if kind != "Deployment":
        return None
    try:
        deployment = await cluster.get(DEPLOYMENTS, Key(namespace, name))
    except ClusterFailure as failure:  # the permission comes with surge
        _log.debug("cannot read the Deployment of a held pod", name=name, error=str(failure))
        return None
    return int(deployment["spec"]["replicas"])
