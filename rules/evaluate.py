"""Evaluates the rules for an admission request and collects all violations."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, Final

from msgspec import Struct

from rules import catalog
from rules.field import FieldError, Path
from rules.model.api import Eviction, Pod, PodSpec
from rules.model.changes import changed_fields
from rules.model.facts import NO_FACTS, USER_LOOKUP, Facts, Lookup
from rules.model.field_validation import ConstraintViolation, fields_of, validate_fields
from rules.model.lifecycle.reports import pair_responder_reports
from rules.model.lifecycle.states import state_transition
from rules.model.request import STATUS, Operation, Request, User, ValidatedObject
from rules.pod.responder_lists import responder_lists
from rules.rule import DEFAULT_RESPONSE_BUDGET, Advisory, Context, DenialReason, Enforcement, Rule
from rules.rule_parts.callers import classify_caller
from rules.rule_parts.grants import Grants, ResponderTable
from rules.rule_parts.installation import WITHOUT_CHART, Installation


@dataclass(frozen=True, slots=True)
class EnforcementPolicy:
    """The settings that decide whether a rule violation is denied, warned about or audited."""

    enforcement: Mapping[str, Enforcement] = field(default_factory=dict)
    """Overrides of the default enforcement, by guard id."""
    audit_only: bool = False
    """Admit every request, and only audit denials and warnings."""
    response_budget: int = DEFAULT_RESPONSE_BUDGET
    """The limit of the guard ``response-budget`` on a pod's number of responders."""
    controllers: AbstractSet[str] = frozenset()
    """User names to treat as controllers, in addition to Kubernetes' own."""
    break_glass: AbstractSet[str] = frozenset()
    """Groups whose guard violations are only audited."""
    installation: Installation = WITHOUT_CHART
    """The features and limits that decide what a responder policy can do."""
    namespace_enforcement: Mapping[str, Mapping[str, Enforcement]] = field(default_factory=dict)
    """Overrides of ``enforcement``, by guard id and then by namespace."""
    allowed_responders: ResponderTable = field(default_factory=dict)
    """The table of the guard ``allowed-responders``."""
    responder_grants: Grants = field(default_factory=Grants)
    """What that guard allows besides its table."""

    def enforcement_for(
        self, rule: Rule[Any], groups: Iterable[str] = (), namespace: str = ""
    ) -> Enforcement:
        if not rule.guard:
            return Enforcement.AUDIT if self.audit_only else Enforcement.DENY
        chosen = self.enforcement.get(rule.name, rule.enforcement)
        if by_namespace := self.namespace_enforcement.get(rule.name):
            chosen = by_namespace.get(namespace, chosen)
        lenient = self.audit_only or not self.break_glass.isdisjoint(groups)
        return Enforcement.AUDIT if lenient and chosen != Enforcement.OFF else chosen


class Violation(Struct, frozen=True, gc=False):
    rule: str
    error: FieldError
    enforcement: Enforcement
    outcome: DenialReason


class Verdict(Struct, frozen=True, gc=False):
    """An admission decision: denied if any violation has the enforcement DENY."""

    violations: tuple[Violation, ...] = ()
    unanswered: tuple[str, ...] = ()
    """The guards that were skipped because the cluster state they need is unavailable."""

    def violations_by_enforcement(self, enforcement: Enforcement) -> tuple[Violation, ...]:
        return tuple([v for v in self.violations if v.enforcement == enforcement])

    @property
    def denied(self) -> tuple[Violation, ...]:
        return self.violations_by_enforcement(Enforcement.DENY)

    @property
    def allowed(self) -> bool:
        return not self.denied


ADMITTED: Final = Verdict()

MAX_VIOLATIONS: Final = 1000
"""Evaluation stops at this many violations, so that one huge object cannot stall the webhook."""
_RULE_SLOTS: Final = {
    (Operation.CREATE, ""): "create",
    (Operation.UPDATE, ""): "update",
    (Operation.UPDATE, STATUS): "update_status",
    (Operation.DELETE, ""): "delete",
}
"""The field of a Rule that holds the check for each operation and subresource."""
_RESPONDERS: Final = next(each for each in fields_of(PodSpec) if each.name == "evictionResponders")


def evaluate(
    request: Request, policy: EnforcementPolicy = EnforcementPolicy(), facts: Facts = NO_FACTS
) -> Verdict:
    """Validate ``request``. Deterministic, and never raises.

    Rules cover the main resource and ``/status``. Other subresources are admitted.
    """
    return Validation(request, policy).verdict(facts)


class Validation:
    """Validates one request in two steps: list the cluster lookups it needs, then decide."""

    def __init__(self, request: Request, policy: EnforcementPolicy) -> None:
        self._request = request
        self._policy = policy
        self._user = request.user or User()
        self._checks: catalog.Checks = ()
        self._lookups_by_rule: dict[str, tuple[Lookup, ...]] = {}
        is_delete = request.operation == Operation.DELETE
        new, old = request.old_object if is_delete else request.object, request.old_object
        slot = _RULE_SLOTS.get((request.operation, request.subresource))
        if new is None or slot is None or (slot != "create" and old is None):
            return
        self._new, self._old = new, old
        changed: AbstractSet[str] = frozenset()
        if old is None or is_delete:
            self._checks = catalog.checks(type(new), slot)
        else:
            for part in catalog.top_level_fields_to_diff(type(new), slot):
                changed |= changed_fields(new, old, part)
            self._checks = catalog.checks_of_update(type(new), slot, changed)
        self._context = context = self._build_context(changed)
        for rule, _ in self._checks:
            if rule.asks and (lookups := tuple(rule.asks(new, old=old, context=context))):
                self._lookups_by_rule[rule.name] = lookups

    def _build_context(self, changed: AbstractSet[str]) -> Context:
        request, new, old = self._request, self._new, self._old
        context = Context(
            now=request.now,
            operation=request.operation,
            namespace=request.namespace,
            root=request.root,
            user=self._user,
            caller=classify_caller(self._user, self._policy.controllers),
            response_budget=self._policy.response_budget,
            allowed_responders=self._policy.allowed_responders,
            grants=self._policy.responder_grants,
            has_controller=request.has_controller,
            adds_responders=self._policy.installation.pod_policies,
            changed=changed,
        )
        is_status = request.subresource == STATUS
        if is_status and isinstance(new, Eviction) and isinstance(old, Eviction):
            context.progress = state_transition(new.status, old.status)
            context.reports = pair_responder_reports(new.status, old.status)
            context.changeable_reports = [each for each in context.reports if not each.locked]
        return context

    def needed_lookups(self) -> dict[Lookup, bool]:
        """Map each cluster lookup to whether it is mandatory, because its guard can deny."""
        needed: dict[Lookup, bool] = {}
        for name, lookups in self._lookups_by_rule.items():
            enforcement = self._enforcement(catalog.RULES[name])
            if enforcement == Enforcement.OFF:
                continue
            for lookup in lookups:
                if lookup != USER_LOOKUP:  # only the request can supply the user
                    required = enforcement == Enforcement.DENY
                    needed[lookup] = needed.get(lookup, False) or required
        return needed

    def verdict(self, facts: Facts = NO_FACTS) -> Verdict:
        skipped = [
            name
            for name, needed in self._lookups_by_rule.items()
            if not self._has_lookup_results(needed, facts)
        ]
        found = tuple(islice(self._violations(facts, skipped), MAX_VIOLATIONS))
        unanswered = tuple(
            [n for n in skipped if self._enforcement(catalog.RULES[n]) != Enforcement.OFF]
        )
        return Verdict(found, unanswered) if found or unanswered else ADMITTED

    def _violations(self, facts: Facts, skipped: Sequence[str]) -> Iterator[Violation]:
        if not self._checks:
            return
        new, old, context = self._new, self._old, self._context
        context.facts = facts
        for violation in _check_constraints(new, old, self._request):
            rule = catalog.RULES[violation.rule]
            yield Violation(rule.name, violation.error, self._enforcement(rule), rule.outcome)
        for rule, check in self._checks:
            if rule.name in skipped:
                continue
            for error in check(new, old=old, context=context):
                enforcement = self._enforcement(rule)
                if enforcement == Enforcement.DENY and isinstance(error, Advisory):
                    enforcement = Enforcement.WARN
                if enforcement != Enforcement.OFF:
                    yield Violation(rule.name, error, enforcement, rule.outcome)

    def _has_lookup_results(self, lookups: Iterable[Lookup], facts: Facts) -> bool:
        return all(
            lookup in facts.answers or (lookup == USER_LOOKUP and self._request.user is not None)
            for lookup in lookups
        )

    def _enforcement(self, rule: Rule[Any]) -> Enforcement:
        return self._policy.enforcement_for(rule, self._user.groups, self._request.namespace)


def validates_deletion(kind: type[ValidatedObject]) -> bool:
    return bool(catalog.checks(kind, "delete"))


def _check_constraints(
    new: ValidatedObject, old: ValidatedObject | None, request: Request
) -> Iterator[ConstraintViolation]:
    """Validate the fields that the write changes. A deletion changes none."""
    updating = request.operation == Operation.UPDATE
    if isinstance(new, Pod):
        return _check_pod_constraints(new, old, request.root, updating=updating)
    part = "status" if request.subresource == STATUS else "spec"
    stored = getattr(old, part) if old is not None else None
    return validate_fields(Path(part), getattr(new, part), stored, updating=updating)


def _check_pod_constraints(
    new: Pod, old: Any, root: Path, *, updating: bool
) -> Iterator[ConstraintViolation]:
    for declared, stored in zip(
        responder_lists(new, root), responder_lists(old, root), strict=True
    ):
        if declared.responders != stored.responders:
            yield from _RESPONDERS.validate(
                declared.path, declared.responders, stored.responders, updating=updating
            )
