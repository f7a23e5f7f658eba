"""A zone's rate limiter: a token bucket, and the order in which nodes get its tokens.

The bucket holds one token. It starts empty for a new zone and for a leader without stored state,
and it is emptied while evictions are stopped, so a stop is never followed by a burst.
"""

import math
import sys
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Annotated, Final, NamedTuple

from msgspec import Meta, to_builtins

from controller.add_ons.node_health.planning.outage import Outage
from controller.add_ons.node_health.planning.zones import Zone
from rules.model.api import ApiType, Time
from rules.text.times import format_time

CAPACITY: Final = 1.0
"""The bucket's size. One token evicts one node."""
_TOLERANCE: Final = 1e-9
"""The allowance for floating-point error, in tokens."""
_STEPS_PER_TOKEN: Final = 1_000_000
"""Steps per token in the stored form."""
_SECOND: Final = timedelta(seconds=1)
CLOCK_ERROR: Final = 2 * _SECOND
"""How far two leaders' estimates of the API server's time can differ. The Date header has whole
seconds, and responses take time."""
_MILLISECONDS: Final = 1000
"""Waits are rounded up to milliseconds, so that the token is available when they end."""
_LONGEST_WAIT: Final = 365 * 24 * 3600.0
"""The limit of a wait in seconds. Rates near zero would overflow a timedelta."""


class WaitingNode(NamedTuple):
    """A node whose pods are due for eviction."""

    since: datetime
    """When the node's first pod became due."""
    node: str


@dataclass(frozen=True, slots=True)
class ZoneBucket:
    time: datetime
    """When :attr:`tokens` was last updated."""
    tokens: float = 0.0
    """From 0 to :data:`CAPACITY`."""
    rate: float = 0.0
    """Nodes per second, in force since :attr:`time`."""
    turns: Mapping[str, datetime] = field(default_factory=dict)
    """When each node that is waiting again last got a token."""

    def refill(self, rate: float, now: datetime, elapsed: timedelta = timedelta.max) -> ZoneBucket:
        """Refill the bucket up to ``now`` and switch it to ``rate``.

        The time of a rate change is unknown, so the refill uses the lower rate. A backward clock
        jump adds nothing, and a forward jump is capped by the monotonic time ``elapsed``.
        """
        if rate <= 0:
            return replace(self, time=now, tokens=0.0, rate=0.0)
        seconds = max(min(now - self.time, elapsed) / _SECOND, 0.0)
        earned = self.tokens + min(self.rate, rate) * seconds
        return replace(self, time=now, tokens=min(earned, CAPACITY), rate=rate)

    @property
    def has_token(self) -> bool:
        """Whether a node may be evicted now."""
        return self.rate > 0 and self.tokens >= CAPACITY - _TOLERANCE

    @property
    def time_until_token(self) -> timedelta | None:
        """The time until the next token, or None while evictions are stopped."""
        if self.rate <= 0:
            return None
        if self.has_token:
            return timedelta()
        seconds = min((CAPACITY - self.tokens) / self.rate, _LONGEST_WAIT)
        return timedelta(milliseconds=math.ceil(seconds * _MILLISECONDS))

    def spend_token(self, node: str) -> ZoneBucket:
        """Return the bucket after ``node`` took its token."""
        return replace(self, tokens=0.0, turns={**self.turns, node: self.time})

    def sort_nodes_by_wait(self, waiting: Iterable[WaitingNode]) -> list[WaitingNode]:
        """Sort the nodes by how long they have waited.

        A node that already got a token goes to the back, so that permanently rejected requests
        cannot starve other nodes.
        """

        def sort_key(item: WaitingNode) -> tuple[datetime, bool, datetime, WaitingNode]:
            turn = self.turns.get(item.node)
            last = turn or item.since
            return max(item.since, last), turn is not None, last, item

        return sorted(waiting, key=sort_key)

    def prune_history(self, waiting: Collection[WaitingNode]) -> ZoneBucket:
        """Forget when nodes last got a token, except for those that are still ``waiting``."""
        if not self.turns:
            return self
        names = {item.node for item in waiting}
        turns = {node: time for node, time in self.turns.items() if node in names}
        return replace(self, turns=turns)


class StoredBucket(ApiType):
    """A zone's token bucket as stored in the Lease, without the order of its waiting nodes."""

    time: Time
    region: str = ""
    zone: str = ""
    tokens: Annotated[float, Meta(ge=0, le=CAPACITY)] = 0.0
    rate: Annotated[float, Meta(ge=0, le=sys.float_info.max)] = 0.0


class StoredBuckets(ApiType):
    """The rate limiter state in the Lease.

    It must be stored before a token's requests are sent, and after a zone or rate changes: the next
    leader assumes that the stored rates have applied ever since.
    """

    zones: tuple[StoredBucket, ...] = ()
    outage: Outage | None = None
    """The last total outage; to be stored when it begins and when it ends."""


def to_lease_state(
    token_buckets: Mapping[Zone, ZoneBucket], outage: Outage | None
) -> StoredBuckets:
    """Convert the zones' token buckets for the Lease, rounding towards fewer tokens."""
    return StoredBuckets(
        outage=outage,
        zones=tuple(
            StoredBucket(
                region=zone.region,
                zone=zone.name,
                time=_round_up_to_second(bucket.time),
                tokens=math.floor(bucket.tokens * _STEPS_PER_TOKEN) / _STEPS_PER_TOKEN,
                rate=bucket.rate,
            )
            for zone, bucket in sorted(token_buckets.items())
        ),
    )


def from_lease_state(state: StoredBuckets) -> dict[Zone, ZoneBucket]:
    """Rebuild the zones' token buckets from the Lease, delaying their refill for clock skew."""
    return {
        Zone(item.region, item.zone): ZoneBucket(item.time + CLOCK_ERROR, item.tokens, item.rate)
        for item in state.zones
    }


def lease_state_json(state: StoredBuckets) -> dict[str, object]:
    document: dict[str, object] = {"zones": [to_builtins(zone) for zone in state.zones]}
    if (outage := state.outage) is not None:
        seen = format_time(_round_up_to_second(outage.seen))
        document["outage"] = {"seen": seen, "isOver": outage.is_over}
    return document


def _round_up_to_second(time: datetime) -> datetime:
    """Round a time up to the API's whole seconds, so that a stored bucket gains no tokens."""
    whole = time.replace(microsecond=0)
    return whole if whole == time else whole + _SECOND
