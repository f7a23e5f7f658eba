"""Tells a mistyped namespace from an empty one."""

from contextlib import suppress

import click

from cluster._reads import if_permitted
from cluster.client import Cluster
from cluster.failures import ClusterFailure, NotFound
from cluster.key import Key
from cluster.resources import NAMESPACES
from rules._text.texts import printable


def describe_missing_namespace(namespace: str) -> str:
    return printable(f"there is no namespace '{namespace}'")


async def warn_if_namespace_is_missing(cluster: Cluster, namespace: str) -> None:
    """Explain an empty result. An empty ``namespace`` stands for all."""
    if namespace and await is_namespace_missing(cluster, namespace):
        click.echo(f"Warning: {describe_missing_namespace(namespace)}", err=True)


async def is_namespace_missing(cluster: Cluster, namespace: str) -> bool:
    """Whether the API server says that there is no such namespace. False if it does not say.

    A list in a missing namespace is merely empty. Roles grant ``get`` or ``list`` on namespaces,
    and not every command requires one of them.
    """
    with suppress(ClusterFailure):
        try:
            if await if_permitted(cluster.get(NAMESPACES, Key("", namespace)), []) is not None:
                return False
        except NotFound:
            return True
        pages = cluster.encoded_pages(NAMESPACES, fields=f"metadata.name={namespace}")
        return not [item async for page in pages for item in page.items]
    return False
