"""List all that will or may keep a drain from finishing. No I/O.

Both the verdict of ``usher check`` and the preflight of ``usher drain`` are made from this list.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.pods import PodForecast
from drain.objects.pod import Pod


class Hang(NamedTuple):
    subject: str
    """A workload, a pod, a node or a webhook, as findings name it."""
    is_certain: bool
    pods: Sequence[Pod]
    """The drained pods that it concerns."""
    eviction: PodForecast | None = None
    """Set if the subject is a workload. Each of its pods then has a hang of its own."""


def find_hangs(forecast: Forecast) -> Iterator[Hang]:
    """Yield the hangs of workloads, then those of nodes and stuck pods, then those of webhooks."""
    hanging = (each for each in forecast.evictions if _can_hang(each, forecast))
    for each in sorted(hanging, key=lambda each: each.subject):
        yield Hang(each.subject, each.outcome is Outcome.BLOCKED, [each.pod], each)
    for stop in forecast.stops:
        yield Hang(stop.subject, stop.outcome is Outcome.BLOCKED, stop.pods)
    for deadlock in forecast.deadlocks:
        yield Hang(deadlock.webhook, is_certain=False, pods=deadlock.pods)
    for webhook in (each for each in forecast.webhooks if not each.is_general):
        yield Hang(webhook.subject, is_certain=False, pods=webhook.pods)


def is_moved_by_operator(each: PodForecast, forecast: Forecast) -> bool:
    """Whether the drain waits for an operator, and nothing is known to keep that from acting."""
    is_waiting = each.outcome is Outcome.MAY_BLOCK and each.waits_for_operator
    return is_waiting and each.pod.key not in forecast.switchovers


def _can_hang(each: PodForecast, forecast: Forecast) -> bool:
    can_block = each.outcome in (Outcome.MAY_BLOCK, Outcome.BLOCKED)
    return can_block and not is_moved_by_operator(each, forecast)
