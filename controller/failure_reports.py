"""Show why the controller cannot proceed with a pod, in the places where its users wait.

The pod gets an Event, and its open EvictionRequests get a condition. The gate's denials,
``usher drain`` and ``usher status`` quote that condition.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from time import monotonic
from typing import Final

from cluster.caches.store import Change, Entry
from cluster.event import Event, pod_reference
from cluster.failures import (
    ClusterFailure,
    Forbidden,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    TooManyRequestsCause,
)
from cluster.key import PodId
from cluster.resources import EVICTION_REQUESTS
from cluster.responses.missing_permissions import is_refusal_new
from controller.add_on_base import AddOn, AddOnContext
from controller.eviction.caches import MAX_REQUESTS
from controller.eviction.planning.writes import status_write
from controller.eviction.routing import WorkItem, target_uid
from drain.objects.key import Key
from rules.model.api import EvictionRequest, PodReference
from rules.model.lifecycle.controller_failure import (
    FAILURE_CONDITION,
    controller_failure,
    with_controller_failure,
)
from rules.model.lifecycle.request_metadata import is_done, is_queued, wants_eviction
from rules.model.request import STATUS
from rules.text.texts import printable, truncate
from rules.text.times import format_time

_WORK_ITEM_KIND: Final = "failure-report"
_MANAGER: Final = "usher-controller-failures"
"""The condition has a field manager of its own, so that other status writes keep it."""
_PATIENCE_SECONDS: Final = 15.0
"""How long a failure that may be temporary lasts before it is reported."""
_REFRESH_SECONDS: Final = 60.0
"""How long a message is kept. Each write of it causes a retry, whose message may differ again."""
_MAX_MESSAGE: Final = 600


@dataclass
class _FailingItem:
    since: float
    """On the monotonic clock: its first failure, or the last report."""
    reason: str = ""
    message: str = ""
    """Empty until it is reported."""
    pods: tuple[PodId, ...] = ()
    """The pods that wait for it."""


class FailureReporter(AddOn):
    def __init__(self, core: AddOnContext, pods_of: Callable[[WorkItem], Iterable[str]]) -> None:
        """``pods_of`` returns the UIDs of the pods that wait for an item without a target."""
        self._core = core
        self._pods_of = pods_of
        self._items: dict[WorkItem, _FailingItem] = {}
        self._by_pod: dict[PodId, dict[WorkItem, _FailingItem]] = {}
        self.handlers = {_WORK_ITEM_KIND: self._update_requests}

    async def run(self) -> None:
        """Remove the previous leader's conditions. A failure that lasts is reported again."""
        self.stop()  # items may have failed during a pause
        for entry in self._core.view.requests:
            self._enqueue_request(entry)

    def stop(self) -> None:
        self._items.clear()
        self._by_pod.clear()

    def request_changed(self, change: Change[EvictionRequest]) -> None:
        if change.new is not None:
            self._enqueue_request(change.new)

    def note_result(self, item: WorkItem, failure: ClusterFailure | None) -> None:
        """Take note that ``item`` has failed, or with None, that it needs no retry."""
        if failure is None:
            if failing := self._items.pop(item, None):
                self._retract(item, failing)
        elif item.work != _WORK_ITEM_KIND and _is_rejection(failure):
            failing = self._items.setdefault(item, _FailingItem(monotonic()))
            if _is_report_due(failing, failure):
                self._retract(item, failing)
                self._report(item, failure)

    def _report(self, item: WorkItem, failure: ClusterFailure) -> None:
        uids = (item.target,) if item.target else self._pods_of(item)
        failing = self._items[item] = _FailingItem(
            monotonic(),
            type(failure).__name__,
            truncate(printable(failure.explanation), _MAX_MESSAGE),
            tuple(PodId(item.namespace, uid) for uid in set(uids)),
        )
        message = with_controller_failure("The eviction waits", failing.message)
        event = Event("EvictionControllerError", message, is_warning=True)
        for pod in failing.pods:
            self._by_pod.setdefault(pod, {})[item] = failing
            self._enqueue(pod)
            for entry in self._core.view.pods.find("uid", pod):
                reference = pod_reference(pod.namespace, PodReference(entry.key.name, entry.uid))
                self._core.record(event, [reference])

    def _retract(self, item: WorkItem, failing: _FailingItem) -> None:
        for pod in failing.pods:
            del self._by_pod[pod][item]
            if not self._by_pod[pod]:
                del self._by_pod[pod]
            self._enqueue(pod)

    def _enqueue_request(self, entry: Entry[EvictionRequest]) -> None:
        if isinstance(entry.kept, EvictionRequest):  # a request that has ended is compressed
            pod = PodId(entry.key.namespace, target_uid(entry.kept))
            if pod in self._by_pod or controller_failure([entry.kept]):
                self._enqueue(pod)

    def _enqueue(self, pod: PodId) -> None:
        self._core.enqueue(WorkItem(_WORK_ITEM_KIND, Key(pod.namespace, pod.uid), pod.uid), 0)

    async def _update_requests(self, item: WorkItem) -> None:
        """Add or remove the condition of a pod's requests. Raises ClusterFailure."""
        failing = next(
            iter(self._by_pod.get(PodId(item.namespace, item.target), {}).values()), None
        )
        for entry in self._core.view.requests_of(item.namespace, item.target, MAX_REQUESTS):
            request = entry.value
            is_open = (wants_eviction(request) or is_queued(request)) and not is_done(request)
            wanted = failing if is_open else None
            if controller_failure([request]) != (wanted.message if wanted else ""):
                await self._write(entry.key, wanted)

    async def _write(self, key: Key, failing: _FailingItem | None) -> None:
        core, conditions = self._core, []
        if failing is not None:
            conditions.append(
                {
                    "type": FAILURE_CONDITION,
                    "status": "True",
                    "lastTransitionTime": format_time(core.cluster.time.now()),
                    "reason": failing.reason,
                    "message": failing.message,
                }
            )
        write = status_write(EVICTION_REQUESTS.name, key, {"conditions": conditions})
        with suppress(NotFound), core.writer.write_as_leader(write.resource, STATUS):
            stored = await core.cluster.apply(
                EVICTION_REQUESTS, key, write.apply, subresource=STATUS, manager=_MANAGER
            )
            core.learn[write.resource](stored)


def _is_rejection(failure: ClusterFailure) -> bool:
    """Whether the API server has answered, with neither a conflict nor its own overload."""
    if isinstance(failure, TooManyRequests):
        return failure.source is not TooManyRequestsCause.SERVER
    return isinstance(failure, Rejected | Forbidden | NotFound | ServerFailure)


def _is_report_due(failing: _FailingItem, failure: ClusterFailure) -> bool:
    age = monotonic() - failing.since
    if failing.message:
        return age >= _REFRESH_SECONDS
    is_denied = isinstance(failure, Rejected | Forbidden) and not is_refusal_new(failure)
    return is_denied or age >= _PATIENCE_SECONDS
