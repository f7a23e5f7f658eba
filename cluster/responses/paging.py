"""Bounds a page of a list in bytes. The API bounds it only by the number of objects.

The client stops reading a page that is too large, and asks for it again with fewer objects.
"""

from collections.abc import Mapping
from typing import Final

import aiohttp

from cluster.failures import ServerFailure

MAX_PAGE_BYTES: Final = 8 * 2**20
"""Enough for 500 pods of 16 kB. A page with a single object may be larger."""
_SHRINK_FACTOR: Final = 4


class PageTooLarge(ServerFailure):
    """A page of a list exceeds :data:`MAX_PAGE_BYTES`."""


def is_divisible(query: Mapping[str, str] | None) -> bool:
    """Whether a request asks for a page that could have fewer objects."""
    return query is not None and int(query.get("limit", "1")) > 1


async def read_page(response: aiohttp.ClientResponse) -> bytes:
    """Return the response's body. Raises PageTooLarge."""
    chunks, size = [], 0
    while chunk := await response.content.readany():
        size += len(chunk)
        if size > MAX_PAGE_BYTES:
            response.close()
            raise PageTooLarge(f"a page of a list exceeds {MAX_PAGE_BYTES} bytes")
        chunks.append(chunk)
    return b"".join(chunks)


def smaller_limit(limit: int) -> int:
    """Return how many objects to ask for after a page was too large."""
    return max(limit // _SHRINK_FACTOR, 1)


def next_limit(limit: int, page_bytes: int) -> int:
    """Return how many objects to ask for next: twice as many if they would fit easily."""
    return limit * 2 if page_bytes * 3 <= MAX_PAGE_BYTES else limit
