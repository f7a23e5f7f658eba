"""Reads how many pods a workload's owner wants, from the ``scale`` subresource."""

from collections.abc import Iterable
from typing import Final, NamedTuple

from cluster.client import Cluster
from cluster.reads import get_or_none
from cluster.resources import DEPLOYMENTS, REPLICA_SETS, Resource
from drain.objects.key import Key

_ROLLOUT: Final = "Rollout"
_RESOURCES: Final = {
    "Deployment": DEPLOYMENTS,
    "ReplicaSet": REPLICA_SETS,
    "StatefulSet": Resource("apps", "v1", "statefulsets"),
    _ROLLOUT: REPLICA_SETS,
}
_MAX_REPLICA_SETS: Final = 10
"""Each costs a read, and a tenant can give every pod another hash."""
_RANDOM_SUFFIX_LENGTH: Final = 5
"""The API server appends these characters to a pod's ``generateName``, which it may shorten."""


class Scale(NamedTuple):
    wanted: int
    existing: int


def has_scale(workload: str) -> bool:
    return workload.partition("/")[0] in _RESOURCES


def scaled_objects(workload: str, templates: Iterable[str], evicted: Iterable[str]) -> list[str]:
    """Name the objects whose sizes add up to the workload's, or none if they are unknown.

    An Argo Rollout wants the sum of its ReplicaSets, as for a PDB. Its pods name those by the
    hashes of their ``templates``. Of the pods that were ``evicted`` under an earlier leader, only
    the names are left, and a long name lacks a part of the hash.
    """
    kind, _, name = workload.partition("/")
    if kind != _ROLLOUT:
        return [name] if kind in _RESOURCES else []
    names = {f"{name}-{each}" for each in templates}
    for prefix in (pod[:-_RANDOM_SUFFIX_LENGTH] for pod in evicted):
        if any(f"{each}-".startswith(prefix) for each in names):
            continue
        if not prefix.endswith("-"):
            return []
        names.add(prefix.removesuffix("-"))
    return sorted(names) if len(names) <= _MAX_REPLICA_SETS else []


async def read_scale(cluster: Cluster, workload: Key, names: Iterable[str]) -> Scale | None:
    """Return None if the pods have no owner that Usher can ask. Raises ClusterFailure.

    A missing owner does not mean zero, because an orphaned ReplicaSet still replaces its pods.
    An owner without pods is another one with the same name, such as an operator's predecessor.
    """
    wanted = existing = 0
    for name in names:
        resource = _RESOURCES[workload.name.partition("/")[0]]
        key = Key(workload.namespace, name)
        scale = await get_or_none(cluster, resource, key, subresource="scale") or {}
        wanted += scale.get("spec", {}).get("replicas", 0)  # zero is omitted
        existing += scale.get("status", {}).get("replicas", 0)
    return Scale(wanted, existing) if existing else None
