"""The two common ways to read objects. Both raise ClusterFailure."""

from typing import Any, TypeVar

from cluster.client import Cluster, Document
from cluster.failures import NotFound
from cluster.key import Key
from cluster.resources import Resource
from rules.api import ApiType
from rules.decode import decode

_ModelT = TypeVar("_ModelT", bound=ApiType)


async def get_or_none(
    cluster: Cluster, resource: Resource, key: Key, **options: bool
) -> Document | None:
    """Like :meth:`Cluster.get`, but return None if the object does not exist."""
    try:
        return await cluster.get(resource, key, **options)
    except NotFound:
        return None


async def list_decoded(
    cluster: Cluster, resource: Resource, model: type[_ModelT], namespace: str = "", **options: Any
) -> tuple[_ModelT, ...]:
    """Decode all that :meth:`Cluster.encoded_pages` lists with these ``options``."""
    pages = cluster.encoded_pages(resource, namespace, **options)
    return tuple([decode(model, item) async for page in pages for item in page.items])
