"""The fake of ``Cluster.list``. It replaces only the requests, so the decoding is Usher's own."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterable
from itertools import batched
from typing import Any, NamedTuple

import msgspec
from msgspec import Raw

from cluster.client import PAGE_SIZE, Cluster
from cluster.responses.listing import ListQuery, Page


class Listed(NamedTuple):
    """What an API server answers to a list."""

    items: Iterable[Any]
    """Documents or their JSON. An iterator is read one page at a time."""
    version: str = "1"


class FakeLists:
    """Gives a fake client the method ``list``. A subclass defines :meth:`answer_list`."""

    list = Cluster.list
    page_size = PAGE_SIZE

    async def answer_list(self, query: ListQuery) -> Listed:
        raise NotImplementedError

    async def _list_pages(self, query: ListQuery) -> AsyncGenerator[Page]:
        items, version = await self.answer_list(query)
        is_empty = True
        for page in batched(map(_encode, items), self.page_size, strict=False):
            if not is_empty:
                await asyncio.sleep(0)  # each further page is another request
            is_empty = False
            yield Page(list(page), version)
        if is_empty:
            yield Page([], version)


def fake_list(items_of: Callable[[ListQuery], Iterable[Any]]) -> Any:
    """Return a ``list`` method for a client that is no class, such as a SimpleNamespace."""

    class Lists(FakeLists):
        async def answer_list(self, query: ListQuery) -> Listed:
            return Listed(items_of(query))

    return Lists().list


def _encode(item: Any) -> Raw:
    return Raw(item if isinstance(item, bytes | Raw) else msgspec.json.encode(item))
