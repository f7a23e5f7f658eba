"""Read the Leases of Usher's controllers, as far as the user's permissions allow."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from cli.connection.running_controller.choice import (
    FoundLeases,
    is_controller_lease,
    registered_lease,
)
from cluster.client import Cluster, Document
from cluster.failures import ClusterFailure, Forbidden
from cluster.reads import get_or_none, if_permitted
from cluster.resources import LEASES, VALIDATING_CONFIGURATIONS
from cluster.responses.listing import as_document
from drain.objects.key import Key
from rules.text.texts import printable

_NOT_OF_NODES: Final = "metadata.namespace!=kube-node-lease"
_MAX_REREADS: Final = 20
"""A cluster has few controllers, but a tenant can create any number of Leases that look alike."""


async def search_leases(cluster: Cluster, expected: Sequence[Key]) -> FoundLeases:
    """Read the Leases ``expected`` and look for others. Raises ClusterFailure.

    Only ``get`` on one Lease is required. ``expected`` is what ``LeaseOptions.leases`` returns.
    """
    denials: list[Forbidden] = []
    documents = await _get_leases(cluster, expected, denials)
    listed: dict[Key, Document] = {}
    list_error = ""
    list_failure: ClusterFailure | None = None
    try:
        listed = await _list_controller_leases(cluster)
    except Forbidden as denied:
        list_error, list_failure = denied.explanation, denied
    except ClusterFailure as failure:  # the search must not keep anyone from pausing
        list_error, list_failure = printable(f"cannot list Leases: {failure}"), failure
    # The list comes from a cache, which may lack a pause that has just been stored.
    others = [key for key in listed if key not in documents]
    current = await _get_leases(cluster, others[:_MAX_REREADS], [])
    documents = listed | current | documents
    found = FoundLeases(
        expected, documents, cluster.time.now(), list_error=list_error, list_failure=list_failure
    )
    if len(found.leaders) != 1:
        registered = await _list_registered_leases(cluster)
        unread = (key for key in registered if key.namespace and key not in documents)
        documents = documents | await _get_leases(cluster, unread, [])
        found = replace(found, documents=documents, registered=registered)
    is_missing = found.named not in documents if found.named else not documents
    if is_missing and denials and list_error:
        raise denials[0]
    return found


async def refresh_leases(cluster: Cluster, previous: FoundLeases) -> FoundLeases:
    """Repeat a search. While its only leader keeps working, this takes one request."""
    leaders = previous.leaders
    if len(leaders) == 1:
        current = await _get_leases(cluster, [leaders[0].lease], [])
        documents = {**previous.documents, **current}
        found = replace(previous, documents=documents, now=cluster.time.now())
        if current and any(leader.pause is None for leader in found.leaders):
            return found
    return await search_leases(cluster, previous.expected)


async def _get_leases(
    cluster: Cluster, keys: Iterable[Key], denials: list[Forbidden]
) -> dict[Key, Document]:
    found = {key: await if_permitted(get_or_none(cluster, LEASES, key), denials) for key in keys}
    return {key: lease for key, lease in found.items() if lease is not None}


async def _list_controller_leases(cluster: Cluster) -> dict[Key, Document]:
    """List from the API server's cache, and without the Lease that each node has."""
    documents = {}
    leases = cluster.list(LEASES, as_document, fields=_NOT_OF_NODES, is_cache_enough=True)
    async for lease in leases:
        metadata = lease["metadata"]
        if is_controller_lease(metadata):
            documents[Key(metadata["namespace"], metadata["name"])] = lease
    return documents


async def _list_registered_leases(cluster: Cluster) -> list[Key]:
    """Few users may list webhook configurations, because they contain the gate secret."""
    try:
        configurations = await cluster.list(VALIDATING_CONFIGURATIONS, as_document)
    except ClusterFailure:
        return []
    return [key for each in configurations if (key := registered_lease(each))]


async def find_lease(cluster: Cluster, keys: Sequence[Key]) -> tuple[Key, Document]:
    """Fetch the Lease of the controller that runs. Raises InputError or ClusterFailure.

    One key in ``keys`` names the controller's Lease. Several keys are only places to look first.
    """
    found = await search_leases(cluster, keys)
    key = found.choose().lease
    return key, found.documents[key]
