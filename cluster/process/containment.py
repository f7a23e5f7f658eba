"""Keeps an unexpected error with the object, loop or collector that caused it."""

from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Final

import structlog
from cachetools import LRUCache
from prometheus_client import CollectorRegistry
from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cluster.backoff import backoff_delays, jittered, retry
from drain.objects.key import Key

_MAX_REPORTED: Final = 16_384
_FIRST_RESTART_SECONDS: Final = 1.0
_MAX_RESTART_SECONDS: Final = 60.0

_log = structlog.get_logger()


class FailureLog:
    """Logs each type of error once for each step and object, however often it recurs."""

    def __init__(self) -> None:
        self._reported: LRUCache[tuple[str, Key, type], None] = LRUCache(_MAX_REPORTED)

    def report(self, step: str, error: Exception, key: Key | None = None) -> None:
        occurrence = step, key or Key("", ""), type(error)
        if occurrence not in self._reported:
            self._reported[occurrence] = None
            subject = {"namespace": key.namespace, "name": key.name} if key else {}
            _log.error("internal error", step=step, **subject, exc_info=error)


async def restart_on_error(run: Callable[[], Awaitable[None]]) -> None:
    """Await ``run()``, and start it again with backoff until it returns or is cancelled."""
    await retry(
        run,
        on=Exception,  # the process has other work
        backoff=backoff_delays(_FIRST_RESTART_SECONDS, _MAX_RESTART_SECONDS),
        delay=lambda _, wait: jittered(wait),
        report=partial(FailureLog().report, getattr(run, "__qualname__", "run a background task")),
    )


class ContainedRegistry(CollectorRegistry):
    """A registry whose scrape still has the other metrics when one collector fails."""

    def __init__(self) -> None:
        super().__init__()
        self._registered: list[Collector] = []
        self._failures = FailureLog()

    def register(self, collector: Collector) -> None:
        super().register(collector)
        self._registered.append(collector)

    def unregister(self, collector: Collector) -> None:
        super().unregister(collector)
        self._registered.remove(collector)

    def collect(self) -> Iterator[Metric]:
        for collector in self._registered:
            try:
                yield from collector.collect()
            except Exception as error:  # noqa: BLE001 - the alerts need the other metrics
                self._failures.report(f"collect the metrics of {type(collector).__name__}", error)
