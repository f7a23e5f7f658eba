"""Runs the controller's real loop on a fake API server, in accelerated time."""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from cluster.caches.store import build_cache_entry
from cluster.event import Event, ObjectReference
from controller.eviction.caches import InformerCaches, read_eviction, read_pod, read_request
from controller.eviction.loop import Handler, WorkerLoop
from controller.eviction.plan import EVICTOR as EVICTOR_WORK
from controller.eviction.plan import ReconcileKind
from controller.eviction.planning.writes import EVICTION_REQUESTS, EVICTIONS
from controller.eviction.routing import ChangeRouter, WorkItem
from controller.eviction.verification import AssumptionVerifier
from controller.metrics import Metrics
from controller.work_queue import WorkQueue
from tests.builders.controller_parts import add_on_context, build_evictor, build_reconciler, ignore
from tests.fakes.failing_api_server import Model
from tests.patience import PATIENCE

TICK: Final = 0.002
"""Seconds in which the model's time goes on by :data:`SPAN`."""
SPAN: Final = timedelta(milliseconds=500)


class FastQueue(WorkQueue[WorkItem]):
    """Its delays pass as fast as the model's time."""

    def add(self, item: WorkItem, delay: float = 0.0) -> None:
        super().add(item, delay * TICK / SPAN.total_seconds())


class Controller:
    """The controller's real components, with a watch that delivers every change at once."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self.view = view = InformerCaches()
        self._queue = FastQueue()
        self._router = ChangeRouter(view)
        learn = {
            "pods": lambda _: None,
            EVICTIONS: self._learn_eviction,
            EVICTION_REQUESTS: self._learn_request,
        }
        cluster: Any = model
        self.metrics = metrics = Metrics()
        self.events: list[str] = []

        def record(event: Event, _: Iterable[ObjectReference]) -> None:
            self.events.append(f"{event.level.name} {event.reason}")

        def now() -> datetime:
            return model.store.now

        core = add_on_context(cluster, view=view, learn=learn, record=record, metrics=metrics)
        self.writer = core.writer
        verifier = AssumptionVerifier(cluster, view, learn, lambda: None)
        reconciler = build_reconciler(core, verifier, now)
        handlers: dict[str, Handler] = dict.fromkeys(ReconcileKind, reconciler.run)
        handlers[EVICTOR_WORK] = build_evictor(core, verifier, now).run
        self.loop = WorkerLoop(self._queue, handlers, metrics, on_result=ignore)

    def _learn_eviction(self, document: Mapping[str, Any]) -> None:
        self._notify(
            self._router.route_eviction,
            self.view.evictions.cache_response(
                build_cache_entry(document, read_eviction(document))
            ),
        )

    def _learn_request(self, document: Mapping[str, Any]) -> None:
        self._notify(
            self._router.route_request,
            self.view.requests.cache_response(build_cache_entry(document, read_request(document))),
        )

    def _notify(self, route: Callable[[Any], Iterator[WorkItem]], changes: list[Any]) -> None:
        for change in changes:
            for item in route(change):
                self._queue.add(item)

    def watch(self) -> None:
        """Deliver everything that is stored now."""
        store, version = self._model.store, self._model.store.version
        self._notify(
            self._router.route_pod,
            self.view.pods.replace(
                [build_cache_entry(pod, read_pod(pod)) for pod in store.pods.values()], version
            ),
        )
        for resource, known, read, route in (
            (EVICTIONS, self.view.evictions, read_eviction, self._router.route_eviction),
            (EVICTION_REQUESTS, self.view.requests, read_request, self._router.route_request),
        ):
            documents = [self._model.document(resource, name) for name in store.stored[resource]]
            any_store: Any = known
            entries = [build_cache_entry(document, read(document)) for document in documents]
            self._notify(route, any_store.replace(entries, version))


async def run_until(
    controller: Controller, model: Model, done: Callable[[], bool], passes: timedelta = SPAN
) -> None:
    """Work, watch and let time pass, ``passes`` with each tick, until ``done``."""
    task = asyncio.create_task(controller.loop.run(3))
    try:
        async with asyncio.timeout(PATIENCE):
            while not done():
                controller.watch()
                await asyncio.sleep(TICK)
                assert not task.done(), task.exception()
                model.store.now += passes
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
