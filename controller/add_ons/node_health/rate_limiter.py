"""Keeps the zones' token buckets across plans, writes and leader changes.

A bucket does not refill while a request for the previous node is in flight. The rate limit
therefore holds at the API server, however slow the requests are.
"""

from collections import Counter
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from time import monotonic

import msgspec
import structlog

from controller.add_ons.node_health.planning.outage import Outage
from controller.add_ons.node_health.planning.token_bucket import (
    CAPACITY,
    StoredBuckets,
    ZoneBucket,
    from_lease_state,
    lease_state_json,
    to_lease_state,
)
from controller.add_ons.node_health.planning.zones import Zone
from rules.model.decode import DecodeError, decode_model, load

_log = structlog.get_logger()


class ZoneRateLimiter:
    def __init__(self, now: Callable[[], datetime], margin: timedelta) -> None:
        """Create the rate limiters. ``now`` returns the API server's time.

        ``margin`` is how long the leader may keep writing after it last stored the buckets.
        """
        self.now = now
        self._renew_deadline = margin
        self.restore("")

    def restore(self, inherited: str) -> None:
        """Load the zones' token buckets from the Lease annotation. Start empty if it is invalid."""
        self._buckets: dict[Zone, ZoneBucket] = {}
        self.outage: Outage | None = None
        """The last total outage, as far as it is known."""
        self._updated_at: float | None = None
        self._in_flight: Counter[Zone] = Counter()
        self._inherited = inherited
        try:
            state = decode_model(StoredBuckets, load((inherited or "{}").encode()))
        except DecodeError as error:
            _log.warning(
                "invalid zone rate limits in the Lease; starting with empty buckets",
                error=str(error),
            )
        else:
            self._buckets, self.outage = from_lease_state(state), state.outage

    def buckets_before_refill(self, now: datetime) -> dict[Zone, ZoneBucket]:
        return self._empty_buckets_of_busy_zones(self._buckets, now)

    @property
    def time_since_update(self) -> timedelta:
        """The monotonic time since the token buckets were updated, or ``timedelta.max``."""
        if self._updated_at is None:
            return timedelta.max
        return timedelta(seconds=monotonic() - self._updated_at)

    def update(self, token_buckets: Mapping[Zone, ZoneBucket], outage: Outage | None) -> None:
        """Replace the zones' token buckets and the record of the last cluster-wide outage."""
        self._buckets, self._updated_at = dict(token_buckets), monotonic()
        self.outage = outage

    def refund_token(self, zone: Zone, node: str) -> None:
        """Refund the rate limit token of a node whose planned eviction was cancelled."""
        bucket = self._buckets[zone]
        turns = {name: time for name, time in bucket.turns.items() if name != node}
        self._buckets[zone] = replace(bucket, tokens=CAPACITY, turns=turns)

    def begin_request(self, zone: Zone) -> None:
        """Count a request as in flight, which stops the zone's bucket from refilling."""
        self._in_flight[zone] += 1

    def end_request(self, zone: Zone, *, has_arrived: bool) -> None:
        """Stop counting a write as in flight. ``has_arrived`` means it may have been applied."""
        if has_arrived:
            self.update(self.current_buckets(), self.outage)
            if zone in self._buckets:
                self._buckets[zone] = replace(self._buckets[zone], tokens=0.0)
        self._in_flight[zone] -= 1

    def current_buckets(self) -> dict[Zone, ZoneBucket]:
        """Return the zones' token buckets, refilled up to now at their current rates."""
        now, elapsed = self.now(), self.time_since_update
        buckets = {
            zone: bucket.refill(bucket.rate, now, elapsed) for zone, bucket in self._buckets.items()
        }
        return self._empty_buckets_of_busy_zones(buckets, now)

    def serialize(self) -> str:
        """Encode the token buckets for the Lease, delaying the refill if writes are in flight."""
        if self._updated_at is None:
            return self._inherited
        later = self.now() + self._renew_deadline
        buckets = self._empty_buckets_of_busy_zones(self.current_buckets(), later)
        return msgspec.json.encode(lease_state_json(to_lease_state(buckets, self.outage))).decode()

    def _empty_buckets_of_busy_zones(
        self, buckets: Mapping[Zone, ZoneBucket], now: datetime
    ) -> dict[Zone, ZoneBucket]:
        """Empty the buckets of the zones that have requests in flight."""
        return {
            zone: replace(bucket, time=now, tokens=0.0) if self._in_flight[zone] > 0 else bucket
            for zone, bucket in buckets.items()
        }
