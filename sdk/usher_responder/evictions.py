"""The interface through which the SDK reads, watches and updates Evictions."""

from collections.abc import AsyncGenerator, Callable
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from time import monotonic
from typing import Any, Final, NamedTuple, Protocol, runtime_checkable

from usher_responder.protocol import Document, Pod, PodDetails

REQUEST_SECONDS: Final = 30


class ClusterError(Exception):
    """A request to the API server failed. A retry may succeed."""


class MissingError(ClusterError):
    """The object does not exist."""


class ConflictError(ClusterError):
    """Another write has changed or created the object since it was read."""


class RejectedError(ClusterError):
    """The API server or an admission rule has judged the request, and refused it."""


class ForbiddenError(RejectedError):
    """The API server denied the request with 403 Forbidden."""


class UndecidedForbiddenError(ForbiddenError):
    """A 403 that may come from a starting API server, and so proves no missing permission."""


class Event(NamedTuple):
    """A watch event for one Eviction."""

    eviction: Document
    is_deleted: bool = False


class Listing(NamedTuple):
    """A responder's current Evictions, and the watch events that follow them."""

    evictions: list[Document]
    events: AsyncGenerator[Event]


class Evictions(Protocol):
    """Access to a cluster's Evictions. All methods but ``now`` can raise ClusterError."""

    def now(self) -> datetime:
        """Return the API server's time, against which status timestamps are validated."""

    async def get(self, namespace: str, name: str) -> Document:
        """Fetch one Eviction."""

    async def report(self, eviction: Document, report: Document) -> None:
        """Write ``report`` to ``status.responders``, unless ``eviction`` is out of date."""

    def follow(self, responder: str, *, read: Callable[[Document], Any]) -> Any:
        """List and watch a responder's Evictions, as an async context manager of a Listing.

        The list has ``read(eviction)`` in place of each Eviction, so that an implementation need
        not hold all of them in memory at once.
        """


@runtime_checkable
class PodReader(Protocol):
    """Fetches pods for ``Turn.get_pod``. Optional for implementations of :class:`Evictions`."""

    async def get_pod(self, pod: Pod) -> PodDetails:
        """Fetch a pod. Raises MissingError if no pod has its name and UID."""


@runtime_checkable
class OutcomeRecorder(Protocol):
    """Learns how a handler's attempts end. Optional for implementations of :class:`Evictions`."""

    def record_outcome(self, namespace: str, name: str, outcome: str) -> None:
        """Note the outcome of the latest attempt for this Eviction."""


class ServerTime:
    """Tracks the API server's clock. Uses the local clock until the first response."""

    def __init__(self) -> None:
        self._server_time = datetime.now(UTC)  # noqa: TID251 - until the first response
        self._received_at = monotonic()

    def learn(self, date: str | None) -> None:
        """Set the clock from the ``Date`` header of a response that just arrived."""
        if date:
            self._server_time, self._received_at = parsedate_to_datetime(date), monotonic()

    def now(self) -> datetime:
        """Return the API server's estimated time."""
        return self._server_time + timedelta(seconds=monotonic() - self._received_at)
