"""The output of the planners: server-side apply documents and a requeue delay.

Each document lists every field that the controller owns, because an apply removes omitted ones.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any, Final

from drain.objects.key import Key
from rules.model.api import (
    API_VERSION,
    Condition,
    ConditionStatus,
    EvictionRequest,
    EvictionStatus,
    Intent,
    PodReference,
    ResponderStatus,
    TargetResponder,
)
from rules.model.request import STATUS
from rules.text.times import format_time

EVICTIONS: Final = "evictions"
EVICTION_REQUESTS: Final = "evictionrequests"
EVICTION_REQUEST_KIND: Final = "EvictionRequest"
_KINDS: Final = {EVICTIONS: "Eviction", EVICTION_REQUESTS: EVICTION_REQUEST_KIND}


@dataclass(frozen=True, slots=True)
class Write:
    """One forced server-side apply."""

    resource: str
    """:data:`EVICTIONS` or :data:`EVICTION_REQUESTS`, of ``lifecycle.k8s.io/v1alpha1``."""
    key: Key
    apply: Mapping[str, Any]
    """The document to apply, as JSON values."""
    subresource: str = ""
    """``status``, or "" for the object itself, which is created if it does not exist."""

    @property
    def terminal_condition_reason(self) -> str | None:
        """The reason of the condition that this write sets to True, if any."""
        conditions = self.apply.get("status", {}).get("conditions", ())
        return next((c["reason"] for c in conditions if c["status"] == ConditionStatus.TRUE), None)

    @property
    def sets_terminal_condition(self) -> bool:
        """Whether this write sets the TargetEvicted or Failed condition to True."""
        return self.terminal_condition_reason is not None


@dataclass(frozen=True, slots=True)
class Plan:
    """The writes for one object, and when to reconcile it again."""

    writes: tuple[Write, ...] = ()
    """Sent in this order. It is safe to stop halfway and plan again."""
    requeue_after: timedelta | None = None
    """When to plan again if nothing changes. None waits for a change."""
    terminal_time: datetime | None = None
    """When the pod stopped or is due to stop, for the next snapshot's ``terminal_times``. If it is
    lost, the last responder gets its completion grace again.
    """

    def drop_writes_to_resource(self, resource: str) -> Plan:
        return replace(self, writes=tuple(w for w in self.writes if w.resource != resource))

    def cap_requeue_delay(self, delay: timedelta) -> Plan:
        return replace(self, requeue_after=min(delay, self.requeue_after or delay))


def eviction_status_write(key: Key, status: EvictionStatus) -> Write:
    """Build an Eviction status write. In ``responders`` it sets only name and startTime."""
    document: dict[str, Any] = {
        "conditions": [_condition_json(condition) for condition in status.conditions],
        "observedGeneration": status.observed_generation,
    }
    if status.requesters:
        document["requesters"] = [
            {"name": each.name, "intent": str(each.intent)} for each in status.requesters
        ]
    if status.target_responders:
        document["targetResponders"] = [
            _target_responder_json(target) for target in status.target_responders
        ]
        document["responders"] = [_responder_status_json(report) for report in status.responders]
    return status_write(EVICTIONS, key, document)


def request_status_write(key: Key, conditions: Iterable[Condition], generation: int) -> Write:
    document = {
        "conditions": [_condition_json(condition) for condition in conditions],
        "observedGeneration": generation,
    }
    return status_write(EVICTION_REQUESTS, key, document)


def eviction_write(
    key: Key,
    pod: PodReference,
    labels: Mapping[str, str],
    owners: Iterable[Mapping[str, Any]],
) -> Write:
    """Build the write of an Eviction's spec, labels and owner references."""
    metadata: dict[str, Any] = {}
    if labels:
        metadata["labels"] = {name: str(role) for name, role in labels.items()}
    if listed := list(owners):
        metadata["ownerReferences"] = listed
    spec = {"target": {"pod": {"name": pod.name, "uid": pod.uid}}}
    return Write(EVICTIONS, key, _build_manifest(EVICTIONS, key, metadata, spec=spec))


def request_write(
    key: Key, pod: PodReference, requester: str, intent: Intent, version: str = ""
) -> Write:
    """Create or update an EvictionRequest. ``version`` is a resourceVersion precondition."""
    metadata = {"resourceVersion": version} if version else {}
    spec = {
        "target": {"pod": {"name": pod.name, "uid": pod.uid}},
        "requester": requester,
        "intent": str(intent),
    }
    document = _build_manifest(EVICTION_REQUESTS, key, metadata, spec=spec)
    return Write(EVICTION_REQUESTS, key, document)


def owner_reference(request: EvictionRequest) -> dict[str, Any]:
    """Build an owner reference, so that an Eviction is garbage collected with its last request."""
    return request_reference(request.metadata.name, request.metadata.uid)


def request_reference(name: str, uid: str) -> dict[str, Any]:
    return {
        "apiVersion": API_VERSION,
        "kind": EVICTION_REQUEST_KIND,
        "name": name,
        "uid": uid,
    }


def status_write(resource: str, key: Key, status: Mapping[str, Any]) -> Write:
    return Write(resource, key, _build_manifest(resource, key, {}, status=status), STATUS)


def _build_manifest(
    resource: str, key: Key, metadata: Mapping[str, Any], **parts: Mapping[str, Any]
) -> dict[str, Any]:
    metadata = {"name": key.name, "namespace": key.namespace, **metadata}
    return {"apiVersion": API_VERSION, "kind": _KINDS[resource], "metadata": metadata, **parts}


def _condition_json(condition: Condition) -> dict[str, Any]:
    document = {"type": str(condition.type), "status": str(condition.status)}
    if condition.last_transition_time is not None:
        document["lastTransitionTime"] = format_time(condition.last_transition_time)
    return document | {"reason": condition.reason, "message": condition.message}


def _target_responder_json(target: TargetResponder) -> dict[str, Any]:
    priority = {"priority": target.priority} if target.priority is not None else {}
    return {"name": target.name, **priority, "state": str(target.state)}


def _responder_status_json(report: ResponderStatus) -> dict[str, Any]:
    start = {"startTime": format_time(report.start_time)} if report.start_time else {}
    return {"name": report.name, **start}
