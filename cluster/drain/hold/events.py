"""The Events of a hold. The gate and the controller emit all of them through this class."""

from collections.abc import Callable, Iterable

from cluster.event import Event, ObjectReference
from cluster.recorder import Record
from drain.hold.limits import WaitDecision
from rules.text.times import format_time


class HoldEvents:
    def __init__(self, record: Record, count_expiry: Callable[[], None] = lambda: None) -> None:
        self._record = record
        self._count_expiry = count_expiry

    def held(self, message: str, pod: ObjectReference) -> None:
        self._record(Event("EvictionHeld", message), [pod])

    def admitted(self, message: str, pod: ObjectReference) -> None:
        self._record(Event("EvictionAdmitted", message), [pod])

    def responders_skipped(self, names: Iterable[str], pod: ObjectReference) -> None:
        message = (
            f"The pod is evicted without its responders ({', '.join(names)}), because its Eviction "
            "does not list them. Kubernetes' own controller reads only spec.evictionResponders."
        )
        self._record(Event("RespondersSkipped", message, is_warning=True), [pod])

    def gate_error(self, message: str, pod: ObjectReference) -> None:
        self._record(Event("EvictionGateError", message, is_warning=True), [pod])

    def withdrawn(self, reason: str, objects: Iterable[ObjectReference]) -> None:
        self._record(withdrawn_event(reason), objects)

    def wait_expired(self, decision: WaitDecision, objects: Iterable[ObjectReference]) -> None:
        self._count_expiry()
        message = f"The pod is no longer protected: Usher {decision.message}."
        if (clock := decision.expired_clock) and clock.start_time:
            starter = f" by {clock.started_by}" if clock.started_by else ""
            message += (
                f" The atMost timeout was started at {format_time(clock.start_time)}{starter}."
            )
        self._record(Event("EvictionWaitExpired", message, is_warning=True), objects)

    def wait_skipped(self, decision: WaitDecision, objects: Iterable[ObjectReference]) -> None:
        message = f"The pod is evicted despite its policy, because {decision.message}."
        self._record(Event("EvictionWaitSkipped", message, is_warning=True), objects)


def withdrawn_event(reason: str) -> Event:
    return Event("EvictionWithdrawn", f"The eviction was withdrawn: {reason}.")
