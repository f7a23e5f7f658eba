"""Lists objects in pages that are bounded both in length and in bytes."""

import json
from collections.abc import Awaitable, Callable
from http import HTTPStatus
from typing import Any, Final

import aiohttp
from kubernetes_asyncio import client

from usher_responder.protocol import Document

_MAX_PAGE_ITEMS: Final = 100
_MAX_PAGE_BYTES: Final = 2 * 2**20
"""Only a page with a single object may be larger."""
_SHRINK_FACTOR: Final = 8


async def list_in_pages(
    request_page: Callable[..., Awaitable[aiohttp.ClientResponse]], read: Callable[[Document], Any]
) -> tuple[list[Any], str]:
    """Return what ``read`` keeps of each object, and the list's resource version.

    The API server limits a page only by its length, so an oversized page is dropped unread and
    requested again with a lower limit. An expired continue token fails the whole list, like any
    other error: part of a list must not pass for all of it. Raises the client library's errors.
    """
    items: list[Any] = []
    position: dict[str, str] = {}
    limit = _MAX_PAGE_ITEMS
    while True:
        response = await request_page(limit=limit, **position)
        body = await _read_body(response, is_bounded=limit > 1)
        if body is None:
            limit = max(limit // _SHRINK_FACTOR, 1)
            continue
        metadata = _read_page(body, read, items)
        if not metadata.get("continue"):
            return items, metadata["resourceVersion"]
        position = {"_continue": metadata["continue"]}
        if len(body) < _MAX_PAGE_BYTES // 2:
            limit = min(limit * 2, _MAX_PAGE_ITEMS)


def _read_page(body: bytearray, read: Callable[[Document], Any], items: list[Any]) -> Document:
    """Add the page's objects to ``items``, and return its metadata."""
    page = json.loads(body)
    if not (isinstance(page, dict) and page.keys() >= {"items", "metadata"}):
        raise ValueError("the response is not a list")
    items.extend(map(read, page["items"] or ()))
    metadata: Document = page["metadata"]
    return metadata


async def _read_body(response: aiohttp.ClientResponse, *, is_bounded: bool) -> bytearray | None:
    """Return the body of a successful response, or None if it exceeds the bound."""
    async with response:
        if response.status != HTTPStatus.OK:
            error = client.ApiException(status=response.status, reason=response.reason)
            error.body = await response.read()
            raise error
        body = bytearray()
        while chunk := await response.content.readany():
            body += chunk
            if is_bounded and len(body) > _MAX_PAGE_BYTES:
                response.close()
                return None
        return body
