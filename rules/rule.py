"""The Rule type, and the context that its checks receive."""

from collections.abc import Iterator, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import Any, Final, Protocol

from msgspec import Struct

from rules.field import FieldError, Path
from rules.model.facts import NO_FACTS, Facts, Lookup
from rules.model.lifecycle.reports import ResponderReport
from rules.model.lifecycle.states import StateTransition
from rules.model.request import Operation, User
from rules.rule_parts.callers import Caller
from rules.rule_parts.grants import Grants, ResponderTable

DEFAULT_RESPONSE_BUDGET: Final = 5
"""Five unresponsive responders delay a drain by 100 minutes, which fits a two-hour window."""


class Enforcement(StrEnum):
    """The action to take when a rule is violated."""

    DENY = "deny"
    WARN = "warn"
    AUDIT = "audit"
    OFF = "off"


class DenialReason(StrEnum):
    """The reason of a denial, as in ``metav1.Status``."""

    INVALID = "Invalid"
    """The object is invalid for any user: HTTP 422. See :mod:`rules.admission.denial_reason`."""
    FORBIDDEN = "Forbidden"
    """The user lacks permission, or the write contradicts the cluster's state: HTTP 403."""


class Advisory(FieldError, frozen=True, gc=False):  # noqa: N818 - not an exception
    """A guard's finding that never denies: in the mode ``deny``, it is a warning."""

    @property
    def message(self) -> str:
        return self.detail


class Context(Struct, gc=False):
    """What a rule knows besides the new and old object: the time, user and cluster state."""

    now: datetime
    operation: Operation
    namespace: str
    root: Path
    """The field path of the validated part; see :class:`rules.model.request.Request`."""
    user: User
    caller: Caller
    response_budget: int
    """The limit of the guard ``response-budget`` on a pod's number of responders."""
    allowed_responders: ResponderTable
    """The table of the guard ``allowed-responders``."""
    grants: Grants
    """What that guard allows besides its table."""
    has_controller: bool
    """Whether the workload that has the pod template has a controller."""
    adds_responders: bool
    """Whether policies add their responders to new pods."""
    changed: AbstractSet[str]
    """The fields that an update changes, see :mod:`rules.model.changes`."""
    progress: StateTransition | None = None
    """The state transition of an Eviction's status write; None if its lists are malformed."""
    reports: Sequence[ResponderReport] = ()
    """The reports in a status write of an Eviction."""
    changeable_reports: Sequence[ResponderReport] = ()
    """The reports that this write is allowed to change."""
    facts: Facts = NO_FACTS
    """The results of the rule's lookups; empty during ``asks``."""


class Check[ModelT](Protocol):
    """A generator of field errors, one for each way in which a write breaks a rule."""

    def __call__(self, new: ModelT, *, old: Any, context: Context) -> Iterator[FieldError]:
        """Validate a write. ``old`` is None on CREATE and equals ``new`` on DELETE."""
        ...


class RuleLookups[ModelT](Protocol):
    def __call__(self, new: ModelT, *, old: Any, context: Context) -> Iterator[Lookup]: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule[ModelT]:
    """An admission rule, with one optional check per operation.

    ``create`` and ``update`` validate the main resource and ignore ``status``. ``update_status``
    validates ``/status`` and ignores ``spec`` and most metadata. A rule without checks describes a
    field constraint, which :mod:`rules.model.field_validation` applies.
    """

    name: str
    doc: str
    """The requirement, reason and source that ``usher explain`` prints."""
    reads: tuple[str, ...] = ()
    """The field paths that the rule reads, each including its nested fields."""
    judges: tuple[str, ...] = ()
    """The field paths whose change triggers the rule on update. Defaults to ``reads``."""
    standing: bool = False
    """Whether the rule runs on every update, because Kubernetes validates unchanged values too."""
    create: Check[ModelT] | None = None
    update: Check[ModelT] | None = None
    update_status: Check[ModelT] | None = None
    delete: Check[ModelT] | None = None
    asks: RuleLookups[ModelT] | None = None
    """Lists the lookups that must succeed before the checks run."""
    guard: bool = False
    """Whether this is a guard, whose enforcement is configurable."""
    enforcement: Enforcement = Enforcement.DENY
    """The default enforcement."""
    outcome: DenialReason = DenialReason.INVALID

    def is_affected_by(self, changed: AbstractSet[str]) -> bool:
        """Whether the rule must run for an update that changes these fields."""
        return self.standing or not changed.isdisjoint(self.judges or self.reads)
