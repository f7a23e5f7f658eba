"""Name the objects that a command cannot decode, so that it can go on with the others.

A tenant can store values that no model accepts. Such an object must not end a command for everyone,
and must not pass for absent either.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final, NamedTuple

from cli.terminal.log_lines import echo_inert
from cluster.caches.store import decode_metadata
from cluster.resources import Resource
from rules.model.decode import DecodeError, Encoded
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


def skip_and_report(resource: Resource, document: Encoded, error: DecodeError) -> None:
    """Let a list go on without this object, and name it: see :func:`collect_unreadable`."""
    _report.get()(_describe(resource, document, error))
