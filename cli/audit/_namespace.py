"""Tells a mistyped namespace from an empty one."""

from contextlib import suppress

from cluster._reads import if_permitted
from cluster.client import Cluster
from cluster.failures import ClusterFailure, NotFound
from cluster.key import Key
from cluster.resources import NAMESPACES


async def is_namespace_missing(cluster: Cluster, namespace: str) -> bool:
    """Whether the API server says that there is no such namespace. False if it does not say.

    A list in a missing namespace is merely empty. Roles grant ``get`` or ``list`` on namespaces,
    and the audit requires neither.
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
