"""Translates field constraints to CEL rules (``x-kubernetes-validations``)."""

from collections.abc import Sequence
from dataclasses import dataclass

from msgspec.structs import FieldInfo

from cli.crd.type_hints import Schema, unwrap_annotation
from rules.constraints import (
    RESERVED_DOMAINS,
    Constraint,
    ExactlyOneMember,
    Immutable,
    NeverDecreases,
    NeverUnset,
    Required,
    SetOnce,
    UnreservedDomain,
)
from rules.field import ErrorType
from rules.model.api import Time


@dataclass(frozen=True, slots=True, kw_only=True)
class CelRule:
    """One ``x-kubernetes-validations`` entry.

    ``name`` is the rule id. It goes into the message, because a write that the CRD rejects never
    reaches the webhook.
    """

    name: str
    rule: str
    message: str
    field: str = ""
    """The child field to report the error on; "" for the rule's own node."""
    reason: ErrorType = ErrorType.INVALID
    optional_old: bool = False
    """Whether ``oldSelf`` is optional, so that the rule also runs on new nodes."""

    def render(self) -> Schema:
        return {
            "rule": " ".join(self.rule.split()),
            "message": f"{self.message} (rule {self.name})",
            "reason": str(self.reason),
            **({"fieldPath": f".{self.field}"} if self.field else {}),
            **({"optionalOldSelf": True} if self.optional_old else {}),
        }


def with_cel_rules(schema: Schema, rules: Sequence[CelRule]) -> Schema:
    """Return ``schema`` with ``rules`` prepended to its CEL rules."""
    if not rules:
        return schema
    key = "x-kubernetes-validations"
    return {**schema, key: [*(rule.render() for rule in rules), *schema.get(key, ())]}


def must_be_set(name: str) -> CelRule:
    """Build a CEL rule that requires the field ``name``, unless the old object lacks it too."""
    return CelRule(
        name=Required.rule,
        rule=f"has(self.{name}) || (oldSelf.hasValue() && !has(oldSelf.value().{name}))",
        message=f"{name} must be set",
        field=name,
        reason=ErrorType.REQUIRED,
        optional_old=True,
    )


def rules_of_field(limit: Constraint) -> Sequence[CelRule]:
    match limit:
        case Immutable():
            rule, message = "self == oldSelf", "field is immutable"
        case ExactlyOneMember():
            members = " + ".join(f"(has(self.{member}) ? 1 : 0)" for member in limit.members)
            message = f"must have exactly one of: {', '.join(limit.members)}"
            rule = f"{members} == 1"
        case UnreservedDomain():
            domains = "|".join(domain.replace(".", "[.]") for domain in RESERVED_DOMAINS)
            message = limit.help
            rule = f"!self.matches('^([^/]*[.])?({domains})/')"
        case _:
            return ()
    return (CelRule(name=limit.rule, rule=rule, message=message),)


def rules_of_parent(name: str, info: FieldInfo) -> Sequence[CelRule]:
    """The CEL rules to put on a field's parent, where they can detect the field's removal."""
    annotation, constraints = unwrap_annotation(info)
    new, old = self_and_old_self_expressions(name, time=annotation is Time)
    rules = []
    for constraint in constraints:
        match constraint:
            case SetOnce():
                rule = f"!has(oldSelf.{name}) || (has(self.{name}) && {new} == {old})"
                message = "may not be changed or removed once set"
            case NeverUnset():
                rule = f"!has(oldSelf.{name}) || has(self.{name})"
                message = "may not be removed once set"
            case NeverDecreases():
                rule = f"!has(oldSelf.{name}) || !has(self.{name}) || {new} >= {old}"
                message = "may not be decreased"
            case _:
                continue
        rules.append(CelRule(name=constraint.rule, rule=rule, message=message, field=name))
    return rules


def self_and_old_self_expressions(
    name: str, *, time: bool, new: str = "self", old: str = "oldSelf"
) -> tuple[str, str]:
    """CEL expressions for a field's new and old value; timestamps in whole seconds."""
    template = "int({})" if time else "{}"
    return template.format(f"{new}.{name}"), template.format(f"{old}.{name}")
