"""Build the status from a ``kubectl get`` dump."""

from collections.abc import Collection, Sequence
from datetime import datetime
from typing import Final

from cli.manifests.dumps import has_kubernetes_kind, warn_of_unseen_namespace
from cli.manifests.snapshots import read_snapshot
from cli.manifests.sources import Source
from cli.status.overview import Overview, PartialPod, pod_evictions, summarize_pod
from cli.status.selecting import NODE, split_pods_and_nodes
from cli.status.summary import HELD_PODS
from cli.terminal.exits import InputError
from cluster.files.content import MAX_DUMP_BYTES
from controller.eviction.planning.snapshot import Snapshot
from drain.hold.clock import is_silent
from drain.hold.decoding import in_current_format
from drain.objects.key import Key
from rules.model.api import ApiType
from rules.model.hold_record import EvictionHold
from rules.text.texts import printable

_NO_HOLDS: Final = (
    f"{HELD_PODS}: the dump has no EvictionHolds; there are none, or "
    "'kubectl get' did not ask for evictionholds"
)
_OLD_HOLDS: Final = (
    f"{HELD_PODS}: the dump has EvictionHolds whose last call was hours ago; if the dump itself is "
    "old, pass its time with --now"
)


class _Dumped(ApiType):
    pods: tuple[PartialPod, ...] = ()
    eviction_holds: tuple[EvictionHold, ...] = ()


def overview_of_dump(
    source: Source, names: Sequence[str], namespace: str, now: datetime
) -> Overview:
    """Return the status at ``now`` of the evictions in a kubectl dump. Raises InputError.

    ``names`` are pods or nodes. Empty ``names`` or an empty ``namespace`` select all.
    """
    with source.raise_as_input_error():
        data = source.read(MAX_DUMP_BYTES)
        dump = read_snapshot(source.name, data)
        snapshot, dumped = dump.decode(Snapshot), dump.decode(_Dumped)
    if not dump.lists and not has_kubernetes_kind(source.name, data):
        problem = "holds no Kubernetes object; did the command that wrote it fail?"
        raise InputError(printable(f"{source.name}: {problem}"))
    keys = [Key(pod.metadata.namespace, pod.metadata.name) for pod in snapshot.pods]
    pods = dict(zip(keys, map(summarize_pod, dumped.pods), strict=True))
    namespaces = {key.namespace for key in keys}
    namespaces.update(each.metadata.namespace for each in snapshot.evictions)
    namespaces.update(each.metadata.namespace for each in snapshot.eviction_requests)
    if namespace and namespace not in namespaces:
        warn_of_unseen_namespace(namespace)
    known_nodes = {pod.node for pod in pods.values()}
    nodes = {name for name in names if name.startswith(NODE) or name in known_nodes}
    pod_filter = split_pods_and_nodes(names, nodes, namespace)
    if missing := next((pod for pod in pod_filter.pods if not _dump_has_pod(pod, pods)), None):
        raise InputError(f"{source.name}: there is no node and no pod '{missing.name}'")
    holds = [in_current_format(each, now) for each in dumped.eviction_holds]
    found = pod_evictions(pods, snapshot.evictions, snapshot.eviction_requests, holds, now)
    in_namespace = (each for each in found if namespace in ("", each.pod.namespace))
    unknown = ["controller state: a dump does not include the Lease"]
    if not holds:
        unknown.append(_NO_HOLDS)
    if has_old_holds := any(each.is_waiting and is_silent(each, now) for each in holds):
        unknown.append(_OLD_HOLDS)
    return Overview(
        now=now,
        leadership=None,
        evictions=list(filter(pod_filter.matches, in_namespace)),
        present=frozenset(pod.uid for pod in pods.values()),
        unknown=tuple(unknown),
        lacks_holds=has_old_holds,
        selection=pod_filter,
    )


def _dump_has_pod(pod: Key, pods: Collection[Key]) -> bool:
    return pod in pods or (not pod.namespace and any(key.name == pod.name for key in pods))
