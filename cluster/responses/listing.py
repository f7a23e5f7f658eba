"""The result of :meth:`cluster.client.Cluster.list`, which decodes one page at a time."""

from collections.abc import AsyncGenerator, AsyncIterator, Callable, Generator, Iterator
from contextlib import aclosing
from functools import partial
from typing import Any, NamedTuple

from msgspec import Raw

from cluster.resources import Resource
from cluster.responses import decoding
from rules.model.decode import DecodeError, decode

type Model[T] = type[T] | Callable[[Raw], T]
"""The type of a list's items, or a function that decodes an item or raises DecodeError."""
type OnUnreadable = Callable[[Resource, Raw, DecodeError], None]
"""Called for an item that cannot be decoded. If it returns, the list goes on without the item."""


class ListQuery(NamedTuple):
    resource: Resource
    namespace: str = ""
    selector: str = ""
    fields: str = ""
    is_metadata_enough: bool = False
    is_cache_enough: bool = False


class Page(NamedTuple):
    items: list[Raw]
    version: str


def as_document(item: Raw) -> dict[str, Any]:
    """Decode an item to a plain JSON object. Raises ServerFailure."""
    return decoding.decode(dict, item)


def as_json(item: Raw) -> Raw:
    """Leave an item undecoded. Unlike the original, a copy does not keep its page in memory."""
    return item.copy()


def fail_list(_resource: Resource, _item: Raw, error: DecodeError) -> None:
    """Fail the whole list, because an unreadable object is unknown, not absent."""
    raise error


class Listing[T]:
    """Await it for all items, or iterate over it to hold only one page. Use it once."""

    def __init__(
        self,
        resource: Resource,
        pages: AsyncGenerator[Page],
        model: Model[T],
        on_unreadable: OnUnreadable,
    ) -> None:
        self._resource = resource
        self._pages = pages
        self._decode: Callable[[Raw], T] = (
            partial(decode, model) if isinstance(model, type) else model
        )
        self._on_unreadable = on_unreadable
        self.version = ""
        """The resource version from which a watch can start, once the iteration has ended."""

    async def __aiter__(self) -> AsyncIterator[T]:
        async for page in self._pages:
            self.version = page.version
            for value in self._decode_page(page):
                yield value
            del page  # or it would stay in memory while the next one arrives

    def __await__(self) -> Generator[Any, None, tuple[T, ...]]:
        return self._collect().__await__()

    async def first_page(self) -> tuple[T, ...]:
        """Return the items of the first page, and request no other."""
        async with aclosing(self._pages):
            return tuple(self._decode_page(await anext(self._pages)))

    async def _collect(self) -> tuple[T, ...]:
        return tuple([each async for each in self])

    def _decode_page(self, page: Page) -> Iterator[T]:
        for item in page.items:
            try:
                value = self._decode(item)
            except DecodeError as error:
                self._on_unreadable(self._resource, item, error)
            else:
                yield value
