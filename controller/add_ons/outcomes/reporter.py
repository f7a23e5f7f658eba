"""Report one pod's outcome as a log line, a metric and, if it went unprepared, an Event."""

from collections.abc import Sequence
from typing import Final, NamedTuple

import structlog
from prometheus_client import CollectorRegistry

from cluster.event import Event, pod_reference
from cluster.process.metrics import MetricFactory, NamespaceCounter
from cluster.recorder import Record
from controller.metrics import PREFIX
from drain.outcome.decision import Outcome, decide_outcome
from drain.outcome.departure import Departure
from drain.outcome.turns import ended_turns
from rules.model.api import PodReference

_LOG_EVENT: Final = "pod left"
"""The manual's recipe searches for it."""

_log = structlog.get_logger()


class DepartedPod(NamedTuple):
    namespace: str
    reference: PodReference
    node: str
    asked_by: Sequence[str]
    """The user who last called ``pods/eviction``, and the requesters."""


def outcomes_counter(registry: CollectorRegistry) -> NamespaceCounter:
    subject = "Pods with a hold or an Eviction that have left: prepared, unprepared or not-replaced"
    return NamespaceCounter(MetricFactory(registry, PREFIX), "pod_outcomes", subject, "outcome")


class OutcomeReporter:
    def __init__(self, registry: CollectorRegistry, record: Record) -> None:
        self._counter = outcomes_counter(registry)
        self._record = record

    def report(self, pod: DepartedPod, departure: Departure) -> None:
        verdict, turns = decide_outcome(departure), ended_turns(departure)
        is_unprepared = verdict.outcome is Outcome.UNPREPARED
        self._counter.count(pod.namespace, verdict.outcome)
        log = _log.warning if is_unprepared else _log.info
        log(
            _LOG_EVENT,
            namespace=pod.namespace,
            pod=pod.reference.name,
            pod_uid=pod.reference.uid,
            node=pod.node,
            asked_by=list(pod.asked_by),
            held=departure.hold is not None or bool(turns),
            waited_seconds=int(departure.waited.total_seconds()),
            outcome=verdict.outcome.value,
            reason=verdict.reason,
            responders=[
                {
                    "name": turn.responder,
                    "result": turn.end.value,
                    "seconds": int(turn.took.total_seconds()),
                    "message": turn.message,
                }
                for turn in turns
            ],
        )
        if is_unprepared:
            message = f"The pod has left unprepared: {verdict.reason}"
            event = Event("LeftUnprepared", message, is_warning=True)
            self._record(event, [pod_reference(pod.namespace, pod.reference)])
