"""Tell a mistyped namespace from an empty one. A list in a missing namespace is merely empty."""

from typing import Any

import click

from cli.command_line.namespace_names import describe_missing_namespace
from cli.terminal.exits import InputError
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.reads import get_or_none, if_permitted
from cluster.resources import NAMESPACES, PODS
from cluster.responses.listing import Listing, as_json
from drain.objects.key import Key


async def reject_missing_namespace(cluster: Cluster, namespace: str) -> None:
    """Raise InputError if the user can see that there is no such namespace. "" stands for all."""
    if namespace and await _find_namespace(cluster, namespace, []) is False:
        raise InputError(describe_missing_namespace(namespace))


async def confirm_namespace(cluster: Cluster, namespace: str, *, quiet: bool = False) -> None:
    """Like :func:`reject_missing_namespace`, but warn if the user's permissions leave a doubt."""
    if not namespace:
        return
    denials: list[Forbidden] = []
    exists = await _find_namespace(cluster, namespace, denials)
    if exists is False:
        raise InputError(describe_missing_namespace(namespace))
    if exists or quiet:
        return
    pods = cluster.list(PODS, as_json, namespace, is_metadata_enough=True)
    if not await if_permitted(_has_items(pods), denials):
        doubt = f"cannot tell whether the namespace '{namespace}' exists"
        click.echo(f"Warning: {doubt} without the permission to {denials[0].permission}", err=True)


async def _find_namespace(
    cluster: Cluster, namespace: str, denials: list[Forbidden]
) -> bool | None:
    """Return whether it exists, or None if the user may neither get nor list namespaces."""

    async def can_get() -> bool:
        return await get_or_none(cluster, NAMESPACES, Key("", namespace)) is not None

    if (exists := await if_permitted(can_get(), denials)) is not None:
        return exists
    found = cluster.list(NAMESPACES, as_json, fields=f"metadata.name={namespace}")
    return await if_permitted(_has_items(found), denials)


async def _has_items(listing: Listing[Any]) -> bool:
    async for _ in listing:
        return True
    return False
