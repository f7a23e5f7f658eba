"""List the objects that a command can decode, and name the others.

A tenant can store values that no model accepts. Such an object must not end a command for everyone,
and must not pass for absent either.
"""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Any, Final, NamedTuple

from cli.terminal.log_lines import echo_inert
from cluster.caches.store import decode_metadata
from cluster.client import Cluster
from cluster.resources import Resource
from rules.model.api import ApiType
from rules.model.decode import DecodeError, Encoded, decode
from rules.text.texts import printable


class UnreadableObject(NamedTuple):
    resource: Resource
    namespace: str
    name: str
    uid: str
    error: str

    @property
    def subject(self) -> str:
        return "/".join(filter(None, (self.namespace, str(self.resource), self.name)))

    def __str__(self) -> str:
        return printable(f"{self.subject} cannot be read: {self.error}")


def try_read[T](
    resource: Resource, read: Callable[[Encoded], T], document: Encoded
) -> T | UnreadableObject:
    try:
        return read(document)
    except DecodeError as error:
        return _describe(resource, document, error)


def _describe(resource: Resource, document: Encoded, error: DecodeError) -> UnreadableObject:
    found = decode_metadata(document)
    return UnreadableObject(resource, found.namespace, found.name, found.uid, str(error))


def _warn(unreadable: UnreadableObject) -> None:
    echo_inert(f"Unknown: {unreadable}", err=True)


_report: Final[ContextVar[Callable[[UnreadableObject], None]]] = ContextVar("report", default=_warn)


@contextmanager
def collect_unreadable() -> Iterator[list[UnreadableObject]]:
    """Collect what the lists in this block skip. Otherwise, they print a warning."""
    found: list[UnreadableObject] = []
    token = _report.set(found.append)
    try:
        yield found
    finally:
        _report.reset(token)


def report_unreadable(resource: Resource, document: Encoded, error: DecodeError) -> None:
    """Let a list go on without this object, and name it: see :func:`collect_unreadable`."""
    _report.get()(_describe(resource, document, error))


async def read_each[T](
    cluster: Cluster,
    resource: Resource,
    read: Callable[[Encoded], T],
    namespace: str = "",
    **options: Any,
) -> AsyncIterator[T]:
    """Yield what ``read`` returns for each listed object, unless it raises DecodeError."""
    listing = cluster.list(resource, read, namespace, on_unreadable=report_unreadable, **options)
    async for each in listing:
        yield each


async def list_readable[ModelT: ApiType](
    cluster: Cluster, resource: Resource, model: type[ModelT], namespace: str = "", **options: Any
) -> tuple[ModelT, ...]:
    """Decode what :meth:`Cluster.list` lists with these ``options``."""
    listed = read_each(cluster, resource, partial(decode, model), namespace, **options)
    return tuple([each async for each in listed])
