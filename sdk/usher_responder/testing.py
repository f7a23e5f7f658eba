"""In-memory Evictions, for testing responders without a cluster.

::

    def test_a_replica_is_promoted() -> None:
        evictions = FakeEvictions()
        eviction = evictions.add(fail_over, pod="db-0")
        asyncio.run(evictions.take_turn(fail_over, eviction))
        assert eviction.outcome == "completed"

If Usher is installed, its admission rules validate every report.
"""

import asyncio
import json
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from copy import deepcopy
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any, Final
from uuid import uuid4

from usher_responder._apply import encode_apply
from usher_responder._responder import Responder
from usher_responder._turn import Turn
from usher_responder.evictions import (
    ClusterError,
    ConflictError,
    Event,
    Listing,
    MissingError,
    RejectedError,
)
from usher_responder.protocol import (
    GROUP,
    VERSION,
    Document,
    Pod,
    PodDetails,
    format_time,
    pod_of,
    responder_status,
)

try:
    from rules.evaluate import evaluate
    from rules.model.api import Eviction as _Eviction
    from rules.model.decode import decode_model
    from rules.model.request import STATUS, Operation, Request
except ImportError:  # Usher is not installed: reports are not validated
    evaluate = None  # type: ignore[assignment]

_EVICTOR: Final = {"name": "imperative-eviction.k8s.io/evictor", "priority": 100}


@dataclass
class FakeEviction:
    """An in-memory Eviction and the status updates that its responder has written."""

    responder: str
    document: Document
    outcome: str = ""
    """The result of the handler's latest attempt: "completed", "given up" or "failed"."""
    reports: list[Document] = field(default_factory=list)
    """Every entry that was written, in order."""

    @property
    def messages(self) -> list[str]:
        """The status messages that were written, in order. Quick reports replace each other."""
        return [report["message"] for report in self.reports]


class FakeEvictions:
    """An in-memory cluster. ``clock`` returns its current time."""

    def __init__(self, clock: Any = lambda: datetime.now(UTC)) -> None:  # noqa: TID251 - the default clock
        self._clock = clock
        self._stored: dict[tuple[str, str], FakeEviction] = {}
        self._watches: list[asyncio.Queue[Event]] = []
        self._version = 0
        self.pods: dict[Pod, PodDetails] = {}
        """The results of ``Turn.get_pod``. Remove an entry to simulate a deleted pod."""
        self.trouble: ClusterError | None = None
        """While set, every request raises this error, as if the API server were unavailable."""

    def now(self) -> datetime:
        """Return the fake cluster's time."""
        instant: datetime = self._clock()
        return instant

    def add(
        self,
        responder: Responder,
        *,
        pod: str = "db-0",
        namespace: str = "default",
        uid: str = "",
        ip: str | None = None,
        labels: dict[str, str] | None = None,
        node: str | None = None,
    ) -> FakeEviction:
        """Create a pod and an Eviction in which ``responder`` is Active."""
        names = [responder.name, _EVICTOR["name"]]
        self._version += 1
        now, name = format_time(self.now()), f"pod-{self._version}-{pod}"
        document = {
            "apiVersion": f"{GROUP}/{VERSION}",
            "kind": "Eviction",
            "metadata": {
                "name": name,
                "namespace": namespace,
                "uid": str(uuid4()),
                "creationTimestamp": now,
                "resourceVersion": str(self._version),
                "generation": 1,
                "labels": dict.fromkeys(names, "responder"),
            },
            "spec": {"target": {"pod": {"name": pod, "uid": uid or str(uuid4())}}},
            "status": {
                "observedGeneration": 1,
                "conditions": [],
                "targetResponders": [
                    {"name": responder.name, "priority": 10_000, "state": "Active"},
                    {**_EVICTOR, "state": "Inactive"},
                ],
                "responders": [{"name": names[0], "startTime": now}, {"name": names[1]}],
            },
        }
        self.pods[pod_of(document)] = PodDetails(ip, labels or {}, node)
        eviction = self._stored[namespace, name] = FakeEviction(responder.name, document)
        self._broadcast(Event(deepcopy(document)))
        return eviction

    async def take_turn(self, responder: Responder, eviction: FakeEviction) -> None:
        """Call the handler once, without retries, and record the outcome."""
        await Turn(self, responder.name, deepcopy(eviction.document)).run(responder.work)

    def record_outcome(self, namespace: str, name: str, outcome: str) -> None:
        """Set the Eviction's ``outcome``. Used by the SDK."""
        if eviction := self._stored.get((namespace, name)):
            eviction.outcome = outcome

    def end(self, eviction: FakeEviction, state: str) -> None:
        """End the turn as ``Canceled`` or ``Interrupted``, as the controller would."""
        status = eviction.document["status"]
        status["targetResponders"][0]["state"] = state
        if state == "Canceled":
            self._set_canceled_condition(eviction)
        self._publish_change(eviction)

    def withdraw(self, eviction: FakeEviction) -> None:
        """Withdraw the last EvictionRequest, during the responder's turn or after it."""
        status = eviction.document["status"]
        is_completed = "completionTime" in status["responders"][0]
        status["targetResponders"][0]["state"] = "Completed" if is_completed else "Canceled"
        self._set_canceled_condition(eviction)
        self._publish_change(eviction)

    def _set_canceled_condition(self, eviction: FakeEviction) -> None:
        condition = {
            "type": "Failed",
            "status": "True",
            "reason": "CanceledDueToNoRequesters",
            "message": "",
            "lastTransitionTime": format_time(self.now()),
        }
        eviction.document["status"]["conditions"] = [condition]

    def delete(self, eviction: FakeEviction) -> None:
        """Delete the Eviction, as the garbage collector would."""
        metadata = eviction.document["metadata"]
        del self._stored[metadata["namespace"], metadata["name"]]
        self._broadcast(Event(deepcopy(eviction.document), is_deleted=True))

    async def get_pod(self, pod: Pod) -> PodDetails:
        """Return a fake pod's details from :attr:`pods`. Raises MissingError if it is absent."""
        await self._simulate_request()
        if pod not in self.pods:
            raise MissingError(pod.name)
        return self.pods[pod]

    async def get(self, namespace: str, name: str) -> Document:
        """Return a copy of one Eviction."""
        await self._simulate_request()
        if (namespace, name) not in self._stored:
            raise MissingError(name)
        return deepcopy(self._stored[namespace, name].document)

    async def report(self, eviction: Document, report: Document) -> None:
        """Validate ``report`` and store it as the responder's entry in ``status.responders``."""
        await self._simulate_request()
        metadata = eviction["metadata"]
        stored = self._stored.get((metadata["namespace"], metadata["name"]))
        if stored is None:
            raise MissingError(metadata["name"])
        if stored.document["metadata"]["resourceVersion"] != metadata["resourceVersion"]:
            raise ConflictError("the object has been modified")
        report = json.loads(encode_apply(report))  # as a cluster receives it
        changed = deepcopy(stored.document)
        entry = responder_status(changed, stored.responder)
        start = entry["startTime"]
        entry.clear()
        entry.update(report, startTime=start)
        if evaluate is not None:
            self._validate(stored.document, changed)
        stored.document = changed
        stored.reports.append(report)
        self._publish_change(stored)

    @asynccontextmanager
    async def follow(
        self, responder: str, *, read: Callable[[Document], Any]
    ) -> AsyncGenerator[Listing]:
        """List and watch the responder's Evictions. The list has what ``read`` returns for each."""
        await self._simulate_request()
        watch: asyncio.Queue[Event] = asyncio.Queue()
        self._watches.append(watch)
        stored = [each.document for each in self._stored.values() if each.responder == responder]
        try:
            yield Listing([read(each) for each in deepcopy(stored)], self._events(watch))
        finally:
            self._watches.remove(watch)

    async def _events(self, watch: asyncio.Queue[Event]) -> AsyncGenerator[Event]:
        while True:
            event = await watch.get()
            if self.trouble:
                raise self.trouble
            yield event

    async def _simulate_request(self) -> None:
        await asyncio.sleep(0)
        if self.trouble:
            raise self.trouble

    def _publish_change(self, eviction: FakeEviction) -> None:
        self._version += 1
        eviction.document["metadata"]["resourceVersion"] = str(self._version)
        self._broadcast(Event(deepcopy(eviction.document)))

    def _broadcast(self, event: Event) -> None:
        for watch in self._watches:
            watch.put_nowait(event)

    def _validate(self, old: Document, new: Document) -> None:
        request = Request(
            Operation.UPDATE,
            self.now(),
            decode_model(_Eviction, new),
            decode_model(_Eviction, old),
            subresource=STATUS,
            name=new["metadata"]["name"],
            namespace=new["metadata"]["namespace"],
        )
        if denied := evaluate(request).denied:
            raise RejectedError("; ".join(f"{v.error.field}: {v.error.message}" for v in denied))
