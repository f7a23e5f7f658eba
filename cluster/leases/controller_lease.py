"""Controller state in Lease annotations: ``usher pause``, the last clock jump and rate limits.

The leader writes the Lease every few seconds anyway, and a former leader cannot overwrite it.
"""

import asyncio
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from time import monotonic
from typing import Final, NamedTuple, Protocol

from cluster.client import Cluster, Document
from cluster.event import ObjectReference, object_reference
from cluster.failures import ClusterFailure
from cluster.leases.leader_election import ElectionTimings, LeaderElector
from cluster.leases.memory import LeaseMemory
from cluster.leases.times import parse_lease_time, renew_time
from drain.objects.key import Key
from rules.text.times import format_time

RATE_LIMITS_ANNOTATION: Final = "usher.dev/node-health-budgets"
"""The annotation with node health's per-zone token buckets."""

STEADY_SINCE: Final = "usher.dev/time-steady-since"
"""The annotation with the time of the last known jump of the API server's clock (RFC 3339)."""

PAUSED: Final = "usher.dev/paused"
"""The annotation that ``usher pause`` sets. Its value is the reason, which may be empty."""

PAUSED_TIME: Final = "usher.dev/paused-time"
"""The annotation with the start of the pause (RFC 3339)."""


def with_annotation(lease: Document, name: str, value: str | None) -> Document:
    """Return ``lease`` with an annotation set. None keeps the existing value."""
    if value is None:
        return lease
    metadata = lease["metadata"]
    annotations = {**(metadata.get("annotations") or {}), name: value}
    return {**lease, "metadata": {**metadata, "annotations": annotations}}


def annotation(lease: Document | None, name: str) -> str:
    """Return an annotation of ``lease``, or "" if it is not set."""
    metadata = lease["metadata"] if lease is not None else {}
    return str((metadata.get("annotations") or {}).get(name, ""))


class Pause(NamedTuple):
    """The reason and start time of ``usher pause``, which stops reconciliation and evictions."""

    reason: str
    since: datetime | None


def read_pause_state(lease: Document) -> Pause | None:
    if PAUSED not in (lease["metadata"].get("annotations") or {}):
        return None
    return Pause(annotation(lease, PAUSED), parse_lease_time(annotation(lease, PAUSED_TIME)))


class LeaderRole(Protocol):
    """The controller's interface to leader election, which may be disabled."""

    @property
    def beat(self) -> float:
        """The time of the last election attempt on the monotonic clock, for /livez."""

    def leads(self) -> bool:
        """Whether this replica is currently the leader, and so may write to the cluster."""

    @property
    def pause(self) -> Pause | None:
        """The reason and start time of ``usher pause``, or None if not paused."""

    async def until(self, *, paused: bool) -> None:
        """Wait until the controller is paused, or until it is resumed."""

    async def acquire(self) -> None:
        """Wait until this replica is the leader."""

    async def hold(self) -> None:
        """Keep the leadership, and return when it is lost."""

    @property
    def takeovers(self) -> int:
        """How often this replica has taken over the Lease, whose state another may have changed."""

    @property
    def inherited(self) -> str:
        """The node health rate limits that the previous leader saved in the Lease, or ""."""

    @property
    def reference(self) -> ObjectReference | None:
        """An object reference to the held Lease, for Events."""

    @property
    def margin(self) -> timedelta:
        """The renew deadline: how long the leader may keep writing after renewing the Lease."""

    async def keep(self) -> None:
        """Save the controller's state in the Lease for the next leader. Raises ClusterFailure."""

    async def release(self) -> None:
        """Give up the leadership."""


class UnelectedLeader:
    """Leadership without an election: always the leader, never paused, with no stored state."""

    pause: Final = None
    takeovers: Final = 0
    inherited: Final = ""
    reference: Final = None
    margin: Final = timedelta()

    @property
    def beat(self) -> float:
        return monotonic()

    def leads(self) -> bool:
        return True

    async def until(self, *, paused: bool) -> None:
        if paused:
            await self.hold()

    async def acquire(self) -> None:
        """Return at once: the only replica is always the leader."""

    async def hold(self) -> None:
        await asyncio.get_running_loop().create_future()

    async def keep(self) -> None:
        """Do nothing: there is no Lease to store state in."""

    async def release(self) -> None:
        """Do nothing: there is no Lease to release."""


class ControllerElector(LeaderElector):
    """A leader elector that also keeps the controller's state in the Lease's annotations."""

    def __init__(
        self,
        cluster: Cluster,
        key: Key,
        identity: str,
        terms: ElectionTimings,
        changed: Callable[[bool], None],
        *,
        annotations: Callable[[], Mapping[str, str]],
        settings: Mapping[str, str],
    ) -> None:
        """Create an elector that sets ``annotations()`` when it renews or releases the Lease.

        An annotation that it omits keeps its stored value. ``settings`` are annotations that the
        elector also sets when it acquires the Lease.
        """
        super().__init__(cluster, key, identity, terms, changed)
        self._annotations = annotations
        self._settings = settings
        self._pause_changes = asyncio.Event()
        self._memory = LeaseMemory()
        self.takeovers = 0
        self.pause: Pause | None = None
        """The pause as of the last renewal."""

    async def until(self, *, paused: bool) -> None:
        while (self.pause is not None) is not paused:
            await self._pause_changes.wait()

    @property
    def inherited(self) -> str:
        return annotation(self.held_lease, RATE_LIMITS_ANNOTATION)

    @property
    def reference(self) -> ObjectReference | None:
        if self.held_lease is None:
            return None
        uid = self.held_lease["metadata"].get("uid", "")
        return object_reference("coordination.k8s.io/v1", "Lease", self.key, uid)

    @property
    def margin(self) -> timedelta:
        return timedelta(seconds=self.timings.renew)

    async def keep(self) -> None:
        if not await self.try_renew():
            raise ClusterFailure("cannot update the Lease; state for the next leader was not saved")

    def after_read(self, lease: Document) -> Document:
        """Put back a pause that was lost because the Lease was deleted or etcd was restored."""
        annotations = self._memory.observe(lease)["metadata"].get("annotations") or {}
        for name in (PAUSED, PAUSED_TIME):
            lease = with_annotation(lease, name, annotations.get(name))
        return lease

    def before_takeover(self, lease: Document) -> None:
        """Read from the previous leader's Lease when the API server's clock last jumped."""
        self.takeovers += 1
        since = parse_lease_time(annotation(lease, STEADY_SINCE))
        self.cluster.time.restore_last_clock_jump(renew_time(lease), since)

    def before_write(self, lease: Document, *, is_leader: bool) -> Document:
        for name, setting in self._settings.items():
            lease = with_annotation(lease, name, setting)
        # A candidate has no state yet, and must not overwrite the previous leader's.
        if is_leader:
            for name, value in self._annotations().items():
                lease = with_annotation(lease, name, value)
        since = self.cluster.time.last_clock_jump
        return with_annotation(lease, STEADY_SINCE, format_time(since) if since else None)

    def after_write(self, lease: Document) -> None:
        self._memory.observe(lease)
        if (pause := read_pause_state(lease)) != self.pause:
            self.pause = pause
            self._pause_changes.set()
            self._pause_changes = asyncio.Event()
