"""Read a cluster's nodes, pods, EvictionRequests, PDBs and rate limit state for ``usher nodes``."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any, Final

from cli.connection.clients import connect, explain_failure, run
from cli.connection.running_controller.search import search_leases
from cli.nodes.reading import ClusterState, ClusterStateBuilder
from cli.terminal.exits import ClusterError, InputError
from cli.terminal.log_lines import echo_inert
from cli.terminal.progress import progress_counter
from cluster.client import Cluster, Document
from cluster.connection.kubeconfig import Kubeconfig
from cluster.failures import Forbidden, NotFound
from cluster.leases.controller_lease import RATE_LIMITS_ANNOTATION, read_pause_state
from cluster.resources import DISRUPTION_BUDGETS, EVICTION_REQUESTS, NODES, PODS, Resource
from cluster.responses.listing import as_document
from controller.add_ons.node_health.planning.token_bucket import StoredBuckets
from drain.objects.key import Key
from rules.model.api import API_VERSION
from rules.model.decode import DecodeError, decode_model, load
from rules.text.texts import printable

_DOCS_PAGE: Final = "docs/node-health.md"
"""The page with the RBAC role for this command."""


def read_live_cluster(
    kubeconfig: Kubeconfig | None, requester: str, leases: Sequence[Key]
) -> tuple[ClusterState, datetime]:
    """List nodes, pods, PDBs and requests, and read rate limits from the controller's Lease.

    Also return the API server's time. Missing optional data is reported on standard error.
    Raises InputError or ClusterError.
    """
    return run(_read_cluster(kubeconfig, requester, leases), page=_DOCS_PAGE)


async def _read_cluster(
    kubeconfig: Kubeconfig | None, requester: str, leases: Sequence[Key]
) -> tuple[ClusterState, datetime]:
    builder = ClusterStateBuilder(requester)
    async with connect(kubeconfig, "usher-nodes") as cluster:
        await _for_each_object(cluster, NODES, builder.add_node)
        if not builder.nodes:
            raise ClusterError("the cluster has no nodes: there is nothing to show")
        await _for_each_object(cluster, PODS, builder.add_pod)
        try:
            await _for_each_object(cluster, EVICTION_REQUESTS, builder.add_request)
        except NotFound:
            _warn(
                f"the API {API_VERSION} is not served, so there are no eviction requests; "
                "install it with: usher crds | kubectl apply --server-side -f -"
            )
        try:
            await _for_each_object(cluster, DISRUPTION_BUDGETS, builder.add_pdb)
            builder.mark_pdbs_listed()
        except Forbidden as denied:
            _warn(f"cannot check PodDisruptionBudgets: {explain_failure(denied, page=_DOCS_PAGE)}")
        lease = await _read_lease(cluster, leases)
        state = builder.build_from_cluster(_rate_limit_state(lease) if lease else None)
        is_paused = lease is not None and read_pause_state(lease) is not None
        return replace(state, is_paused=is_paused), cluster.time.now()


async def _for_each_object(
    cluster: Cluster, resource: Resource, add: Callable[[Any], None]
) -> None:
    """List ``resource`` page by page to limit memory use, and call ``add`` on each object."""
    with progress_counter(f"reading {resource.name}") as count:
        async for item in cluster.list(resource, as_document):
            try:
                add(item)
            except DecodeError as error:
                name = item.get("metadata", {}).get("name")
                raise ClusterError(printable(f"{resource.name} '{name}': {error}")) from None
            count(advance=1)


async def _read_lease(cluster: Cluster, leases: Sequence[Key]) -> Document | None:
    """Return the controller's Lease, or None with a warning."""
    try:
        found = await search_leases(cluster, leases)
        key = found.choose().lease
    except InputError as error:
        _warn(f"rate limit state is unknown: {error.message}, if one runs")
        return None
    except Forbidden as denied:
        _warn(f"rate limit state is unknown: {explain_failure(denied, page=_DOCS_PAGE)}")
        _warn("cannot check whether Usher is paused")
        return None
    for doubt in found.doubts():
        _warn(f"Unknown: {doubt}")
    return found.documents[key]


def _rate_limit_state(lease: Document) -> StoredBuckets | None:
    """Return the zones' rate limit state, or None with a warning."""
    metadata = lease["metadata"]
    name = f"{metadata['namespace']}/{metadata['name']}"
    stored = (metadata.get("annotations") or {}).get(RATE_LIMITS_ANNOTATION)
    if stored is None:
        _warn(f"the Lease {name} has no rate limit state: is --node-health enabled?")
        return None
    try:
        return decode_model(StoredBuckets, load(stored.encode()))
    except DecodeError as error:
        _warn(printable(f"cannot read the rate limit state in the Lease {name}: {error}"))
        return None


def _warn(message: str) -> None:
    echo_inert(message, err=True)
