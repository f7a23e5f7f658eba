"""The nodes whose drain can take longer than ``--limit``. What blocks one is reported elsewhere."""

from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Final

from cli._check.forecast import Forecast
from cli._check.nodes import QueueTime, queue_times
from cli._check.platform_drains import node_drains
from cli._finding import Findings, Occurrence
from rules.times import format_duration

FINDINGS: Final = Findings()


def _queues(forecast: Forecast) -> Iterator[tuple[str, QueueTime, timedelta]]:
    """Yield each node's queues with the limit, if there is one."""
    if forecast.limit is not None:
        for name, _, groups in node_drains(forecast):
            queues = (each for pods in groups for each in queue_times(pods))
            yield from ((f"Node/{name}", each, forecast.limit) for each in queues)


def _waits_and_grace(queue: QueueTime) -> timedelta:
    return queue.slowest.wait + queue.grace


def _holds_and_grace(queue: QueueTime) -> timedelta:
    return queue.hold + queue.grace


def _excess_of_groups(
    forecast: Forecast, duration: Callable[[QueueTime], timedelta]
) -> Iterator[tuple[str, str]]:
    """Describe each node whose groups fit the limit one by one, but not one after the other."""
    if forecast.limit is None:
        return
    for name, platform, groups in node_drains(forecast):
        found = (max(queue_times(pods), key=duration, default=None) for pods in groups)
        slowest = [each for each in found if each is not None and duration(each)]
        total = sum(map(duration, slowest), timedelta())
        if platform and total > forecast.limit >= max(map(duration, slowest)):
            order = ", then ".join(each.slowest.subject for each in slowest)
            message = (
                f"can take {format_duration(total)}, which exceeds the limit of "
                f"{format_duration(forecast.limit)}, because {platform.name} evicts {order}"
            )
            yield f"Node/{name}", message


@FINDINGS.problem("over-limit")
def _long_waits(forecast: Forecast) -> Iterator[Occurrence]:
    """A node's waits and grace periods exceed --limit."""
    for node, queue, limit in _queues(forecast):
        if (total := _waits_and_grace(queue)) <= limit:
            continue
        parts = {"wait.atMost": queue.slowest.wait, "terminationGracePeriodSeconds": queue.grace}
        fields = [field for field, span in parts.items() if span > total - limit] or parts
        setting = f"its {' or '.join(fields)}"
        if (awaited := queue.slowest.result.wait.after) and "wait.atMost" in fields:
            setting = f"the wait.atMost of pod {awaited}"
        yield Occurrence(
            node,
            f"can take {format_duration(total)} for {queue.slowest.subject}, which exceeds the "
            f"limit of {format_duration(limit)}",
            f"lower {setting}, or drain the node before the upgrade",
        )
    for node, message in _excess_of_groups(forecast, _waits_and_grace):
        yield Occurrence(
            node,
            message,
            "lower their wait.atMost or terminationGracePeriodSeconds, or drain the node before "
            "the upgrade",
        )


@FINDINGS.note("responder-timeout")
def _long_turns(forecast: Forecast) -> Iterator[Occurrence]:
    """A node exceeds --limit only if a responder is slow or silent."""
    for node, queue, limit in _queues(forecast):
        if _waits_and_grace(queue) <= limit < _holds_and_grace(queue):
            yield Occurrence(
                node,
                f"exceeds the limit of {format_duration(limit)} only if the responders of "
                f"{queue.slowest.subject} are slow or silent",
                "time one pod with 'usher evict'",
            )
    over_limit = dict(_excess_of_groups(forecast, _waits_and_grace))
    for node, message in _excess_of_groups(forecast, _holds_and_grace):
        if node not in over_limit:
            yield Occurrence(
                node,
                f"{message}, but only if responders are slow or silent",
                "time one pod with 'usher evict'",
            )
