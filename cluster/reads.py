"""Reads that tolerate a missing object or permission."""

from collections.abc import Awaitable
from typing import Any

from cluster.client import Cluster, Document
from cluster.failures import Forbidden, NotFound, Unauthenticated
from cluster.resources import Resource
from drain.objects.key import Key


async def get_or_none(
    cluster: Cluster, resource: Resource, key: Key, **options: Any
) -> Document | None:
    """Like :meth:`Cluster.get`, but return None if the object does not exist."""
    try:
        return await cluster.get(resource, key, **options)
    except NotFound:
        return None


async def if_permitted[T](read: Awaitable[T], denials: list[Forbidden]) -> T | None:
    """Return the result of ``read``, or add its missing permission to ``denials``."""
    try:
        return await read
    except Unauthenticated:
        raise
    except Forbidden as denied:
        denials.append(denied)
        return None
