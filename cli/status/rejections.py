"""Find the held pods that have no record, because another admission rule rejects it.

Only the gate's Events show them. Such a rule may reject Events too, so finding none proves nothing.
"""

from collections.abc import Collection, Iterable, Iterator
from datetime import datetime
from typing import Final

from cli.connection.unreadable import skip_and_report
from cli.status.summary import HELD_PODS
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.resources import EVENTS
from cluster.responses.denials import is_from_other_rule
from rules.model.api import ApiType, Time
from rules.text.texts import printable
from rules.text.times import ZERO, format_time

_GATE_ERRORS: Final = "reason=EvictionGateError"


class _InvolvedPod(ApiType):
    namespace: str = ""
    uid: str = ""


class GateError(ApiType):
    involved_object: _InvolvedPod = _InvolvedPod()
    message: str = ""
    last_timestamp: Time | None = None

    @property
    def time(self) -> datetime:
        return self.last_timestamp or ZERO


async def list_rejections(cluster: Cluster, namespace: str) -> list[GateError]:
    """Return the Events about rejected records, or none if they cannot be listed."""
    try:
        events = await cluster.list(
            EVENTS, GateError, namespace, fields=_GATE_ERRORS, on_unreadable=skip_and_report
        )
    except ClusterFailure:
        return []
    return [each for each in events if is_from_other_rule(each.message)]


def describe_rejections(
    events: Iterable[GateError], unrecorded: Collection[tuple[str, str]]
) -> Iterator[str]:
    """Quote each namespace's latest Event about the ``unrecorded`` pods, by namespace and UID."""
    latest = {
        event.involved_object.namespace: event
        for event in sorted(events, key=lambda event: event.time)
        if (event.involved_object.namespace, event.involved_object.uid) in unrecorded
    }
    for namespace, event in sorted(latest.items()):
        yield printable(
            f"{HELD_PODS} in namespace {namespace}: at {format_time(event.time)}, the gate "
            f"reported: {event.message}"
        )
