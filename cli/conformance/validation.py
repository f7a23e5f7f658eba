"""Validates a responder's writes against the admission rules and field ownership."""

from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Any, Final, NamedTuple

from msgspec import field

from cli.conformance.requirements import ProtocolRequirement, ProtocolViolation
from rules.evaluate import evaluate
from rules.model.api import ApiType, Eviction, Time
from rules.model.decode import Encoded, decode
from rules.model.request import STATUS, Operation, Request, User

REQUIREMENTS_BY_RULE: Final[Mapping[str, ProtocolRequirement]] = {
    "controller-fields": ProtocolRequirement.OWN_ENTRY,
    "active-reports": ProtocolRequirement.OWN_ENTRY,
    "heartbeat-times": ProtocolRequirement.HEARTBEAT,
    "heartbeat-spacing": ProtocolRequirement.HEARTBEAT,
    "expected-completion-times": ProtocolRequirement.ESTIMATE,
    "completion-times": ProtocolRequirement.COMPLETION,
}
"""The documented requirement for each rule id. Other rules map to ``OWN_ENTRY``."""


class _ManagedFieldsEntry(ApiType):
    manager: str = ""
    operation: str = ""
    time: Time | None = None
    fields: dict[str, Any] = field(name="fieldsV1", default_factory=dict)


class _Metadata(ApiType):
    managed_fields: tuple[_ManagedFieldsEntry, ...] = ()


class _ObjectWithManagedFields(ApiType):
    metadata: _Metadata = _Metadata()


class EvictionRevision(NamedTuple):
    """An Eviction as it was after one write."""

    eviction: Eviction
    managers: tuple[_ManagedFieldsEntry, ...]

    @classmethod
    def read(cls, document: Encoded) -> EvictionRevision:
        """Decode an Eviction and its managedFields. Raises DecodeError."""
        return cls(
            decode(Eviction, document),
            decode(_ObjectWithManagedFields, document).metadata.managed_fields,
        )

    @property
    def time(self) -> datetime | None:
        """When the API server stored this revision, or None if managedFields were cleared.

        The time of arrival is no substitute: a watch event can be delayed.
        """
        return max(filter(None, [manager.time for manager in self.managers]), default=None)


def find_protocol_violations(
    responder: str, before: EvictionRevision, after: EvictionRevision, controller: str
) -> Iterator[ProtocolViolation]:
    """Yield the responder's protocol violations in one update of an Eviction.

    ``controller`` is the field manager that must own every ``startTime``.
    """
    stored = {report.name: report for report in before.eviction.status.responders}
    for report in after.eviction.status.responders:
        if report.name != responder and report != stored.get(report.name):
            yield ProtocolViolation(
                ProtocolRequirement.OWN_ENTRY, f"a write changed the entry of {report.name}"
            )
    for manager in after.managers:
        if manager.manager != controller and _manages_start_time_field(manager, responder):
            found = f"the field manager '{manager.manager}' applies startTime"
            yield ProtocolViolation(ProtocolRequirement.START_TIME, found)
    if after.time is None:
        return
    request = Request(
        Operation.UPDATE,
        after.time,
        after.eviction,
        before.eviction,
        subresource=STATUS,
        user=User(responder),
    )
    for violation in evaluate(request).violations:
        requirement = REQUIREMENTS_BY_RULE.get(violation.rule, ProtocolRequirement.OWN_ENTRY)
        yield ProtocolViolation(requirement, f"{violation.error.field}: {violation.error.message}")


def _manages_start_time_field(manager: _ManagedFieldsEntry, responder: str) -> bool:
    reports = manager.fields.get("f:status", {}).get("f:responders", {})
    entry = reports.get(f'k:{{"name":"{responder}"}}', {})
    return manager.operation == "Apply" and "f:startTime" in entry
