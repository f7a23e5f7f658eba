"""Resolve command-line arguments to nodes and pods."""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import NamedTuple

from cli.connection.namespaces import reject_missing_namespace
from cli.connection.unreadable import skip_and_report
from cli.terminal.exits import InputError
from cluster.client import Cluster, Document
from cluster.failures import Rejected
from cluster.reads import get_or_none
from cluster.resources import NODES, PODS, Resource
from cluster.responses.listing import as_document
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.text.texts import printable


class Targets(NamedTuple):
    """The nodes to drain, or the pods to evict."""

    nodes: tuple[str, ...]
    """The nodes to drain, or the pods' nodes, with "" for an unscheduled pod."""
    pods: frozenset[str] | None = None
    """The pods' UIDs; None when whole nodes are drained."""


async def find_nodes(cluster: Cluster, names: Sequence[str], selector: str) -> Targets:
    """Find nodes by ``NAME``, ``node/NAME`` or label selector. Raises InputError."""
    if not selector:
        names = [re.sub(r"^(?:no|nodes?)/", "", name) for name in names]
        for name in names:
            await _get_node_or_pod(cluster, NODES, Key("", name))
        return Targets(tuple(dict.fromkeys(names)))
    nodes = cluster.list(NODES, as_document, selector=selector, is_metadata_enough=True)
    with _translate_selector_error(selector):
        found = [node["metadata"]["name"] async for node in nodes]
    if not found:
        raise InputError(f"no node matches the selector '{selector}'")
    return Targets(tuple(found))


async def find_pods(cluster: Cluster, namespace: str, names: Sequence[str]) -> Targets:
    """Find pods by ``NAME`` or ``pod/NAME``. Raises InputError."""
    names = [re.sub(r"^(?:po|pods?)/", "", name) for name in names]
    found = [await _get_node_or_pod(cluster, PODS, Key(namespace, name)) for name in names]
    nodes = dict.fromkeys(pod["spec"].get("nodeName", "") for pod in found)
    return Targets(tuple(nodes), frozenset(pod["metadata"]["uid"] for pod in found))


async def list_pods(
    cluster: Cluster, nodes: Iterable[str], selector: str, namespace: str = ""
) -> list[Pod]:
    """List the pods on ``nodes`` that match the label ``selector``. Raises InputError."""
    pods: list[Pod] = []
    list_selected = partial(cluster.list, PODS, Pod, namespace, selector)
    with _translate_selector_error(selector):
        for node in nodes:
            fields = f"spec.nodeName={node}"
            pods += await list_selected(fields=fields, on_unreadable=skip_and_report)
    return pods


@contextmanager
def _translate_selector_error(selector: str) -> Iterator[None]:
    try:
        yield
    except Rejected as refused:
        raise InputError(printable(f"invalid label selector '{selector}': {refused}")) from None


async def _get_node_or_pod(cluster: Cluster, resource: Resource, key: Key) -> Document:
    if not key.name:  # an unset shell variable, whose URL would be that of the whole list
        raise InputError(f"a {resource.name[:-1]} name must not be empty")
    if (found := await get_or_none(cluster, resource, key)) is None:
        await reject_missing_namespace(cluster, key.namespace)
        where = f" in namespace '{key.namespace}'" if key.namespace else ""
        raise InputError(f"there is no {resource.name[:-1]} '{key.name}'{where}")
    return found
