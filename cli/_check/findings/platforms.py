"""The holds that can outlast the time for which a node's platform waits by default."""

from collections.abc import Iterator, Sequence
from datetime import timedelta
from typing import Final, NamedTuple

from cli._check.forecast import Forecast
from cli._check.nodes import QueueTime, queue_times
from cli._check.platform_drains import node_drains
from cli._check.platforms import Platform
from cli._finding import Findings, Occurrence
from cli.preflight._availability import keeps_available
from rules._hold.limits import longest_wait
from rules.times import format_duration

_MINUTE: Final = timedelta(minutes=1)
_MARGIN: Final = _MINUTE
"""For the platform's first call, and for its retry after the hold."""
_DRAIN_FIRST: Final = "drain the nodes with 'usher drain' before the upgrade"
FINDINGS: Final = Findings()


class _HeldQueue(NamedTuple):
    times: QueueTime
    platform: Platform
    limit: timedelta

    @property
    def room(self) -> timedelta:
        """The longest hold after which each of the pods still stops in time."""
        grace = max(self.times.grace, *(each.grace for each in self.times.pods))
        return self.limit - _MARGIN - grace

    @property
    def waits_too_long(self) -> bool:
        return any(each.wait and each.wait > self.room for each in self.times.pods)

    @property
    def may_never_finish(self) -> bool:
        """Whether the platform gives up before the ``atMost`` of ``keepAvailable`` has passed."""
        waits = (each.result.wait for each in self.times.pods if not each.result.wait.after)
        return self.platform.gives_up and any(
            longest_wait(filter(keeps_available, wait.policies), wait.limit) >= self.limit
            for wait in waits
        )

    @property
    def consequence(self) -> str:
        return (
            f"longer than {self.platform.name} waits for a node by default. After "
            f"{format_duration(self.limit)}, {self.platform.at_limit}"
        )


def _held_queues(forecast: Forecast) -> Iterator[_HeldQueue]:
    for _, platform, groups in node_drains(forecast):
        if platform is not None and platform.limit is not None:
            held = (each for pods in groups for each in pods if each.wait or each.turns)
            yield from (_HeldQueue(each, platform, platform.limit) for each in queue_times(held))


@FINDINGS.note("platform-limit")
def _long_holds(forecast: Forecast) -> Iterator[Occurrence]:
    """A hold can outlast the time for which the node's platform waits by default."""
    if forecast.limit is not None:  # it replaces the default
        return
    queues = list(_held_queues(forecast))
    wait_limit = _safe_wait_limit(queues)
    for queue in queues:
        if queue.waits_too_long:
            message = f"can be held for {queue.consequence}"
            if queue.may_never_finish:
                message += (
                    ". An uncordon resets the clock of keepAvailable, so a replacement that never "
                    "becomes ready can fail every attempt"
                )
            remedy = f"{_DRAIN_FIRST}, or {_shorter_hold(queue, wait_limit)}"
        elif queue.times.hold > queue.room:
            message = f"can be held by slow or silent responders for {queue.consequence}"
            remedy = f"time one pod with 'usher evict', or {_DRAIN_FIRST}"
        else:
            continue
        yield from (Occurrence(each.subject, message, remedy) for each in queue.times.pods)


def _safe_wait_limit(queues: Sequence[_HeldQueue]) -> timedelta:
    """Return one value for the cluster, in whole minutes, for all pods that it can help."""
    rooms = (each.room for each in queues if each.waits_too_long and each.room >= _MINUTE)
    return min(rooms, default=timedelta()) // _MINUTE * _MINUTE


def _shorter_hold(queue: _HeldQueue, wait_limit: timedelta) -> str:
    if queue.room < _MINUTE:
        return "lower its terminationGracePeriodSeconds, which leaves no time for a hold"
    value = format_duration(wait_limit)
    return (
        f"lower wait.atMost to {value} and set controller.waitLimit={value}, which shortens the "
        "holds of every drain. If you have raised the platform's limit, pass it as --limit"
    )
