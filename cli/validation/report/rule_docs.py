"""Builds the documentation of rules, mutations and checks, for SARIF and ``usher explain``.

The text comes from docstrings and the API models. A docstring starts with the requirement or the
change. Lines that start with ``Why:``, ``Source:``, ``Admitted:``, ``Refused:``, ``Before:``,
``After:`` or ``Example:`` begin sections. An example is indented YAML and is shown verbatim.
"""

import dataclasses
import inspect
import re
import textwrap
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from msgspec import Struct

from cli.validation.report.checks import CHECKS
from rules.catalog import EVICTION, EVICTION_REQUEST, NAMESPACED_POLICY, POD, POLICY, RULES
from rules.constraints import Constraint
from rules.field import Path
from rules.model.api import ApiType, Eviction, EvictionRequest, Pod
from rules.model.field_validation import fields_of
from rules.model.policies import ClusterResponderPolicy, ResponderPolicy
from rules.mutate import MUTATIONS
from rules.rule import Rule
from rules.rule_parts.mutation import Mutation

_SECTION: Final = re.compile(
    r"^(Why|Source|Admitted|Refused|Before|After|Example):[ ]*", re.MULTILINE
)
_KINDS: Final[tuple[tuple[str, type[ApiType], tuple[Rule[Any], ...]], ...]] = (
    ("EvictionRequest", EvictionRequest, EVICTION_REQUEST),
    ("Eviction", Eviction, EVICTION),
    ("Pod and pod templates", Pod, POD),
    ("ResponderPolicy", ResponderPolicy, NAMESPACED_POLICY),
    ("ClusterResponderPolicy", ClusterResponderPolicy, POLICY),
)
_OPERATIONS: Final = {
    "create": "CREATE",
    "update": "UPDATE",
    "update_status": "UPDATE of status",
    "delete": "DELETE",
}


class RuleDoc(Struct, frozen=True, rename="camel"):
    """The documentation of one rule, mutation, file check or preflight check."""

    name: str
    requirement: str
    """The requirement or change, in one or two sentences."""
    details: str
    """Further explanation. May be empty."""
    why: str
    source: str
    admitted: str
    """An example that is admitted."""
    refused: str
    """An example that is denied."""
    before: str
    """An example of a mutation's input."""
    after: str
    """The mutation's output for that example."""
    example: str
    """A denial message as a comment, followed by YAML that avoids it. May be empty."""
    tier: str
    """``built-in``, ``guard``, ``mutation``, ``check`` or ``reason``."""
    enforcement: str
    """A rule's default enforcement or a drain reason's effects. Empty for mutations."""
    applies: tuple[str, ...]
    """The kinds and operations that the entry applies to."""
    fields: tuple[str, ...]
    """The fields that declare this constraint. Empty for other entries."""


type _Documented = Rule[Any] | Mutation[Any]


@cache
def validation_docs() -> dict[str, RuleDoc]:
    """Return the documentation of every rule, mutation and check by name, in display order."""
    found = [
        _build_rule_doc(rule, "guard" if rule.guard else "built-in") for rule in RULES.values()
    ]
    found.sort(key=lambda entry: entry.tier == "guard")
    found += [_build_rule_doc(mutation, "mutation") for mutation in MUTATIONS.values()]
    found += [_build_rule_doc(check, "check") for check in CHECKS.values()]
    return {entry.name: entry for entry in found}


def _build_rule_doc(rule: _Documented, tier: str) -> RuleDoc:
    declared = [found for found in _field_constraints() if found.limit.rule == rule.name]
    return parse_rule_doc(
        rule.name,
        rule.doc,
        tier=tier,
        enforcement="" if isinstance(rule, Mutation) else rule.enforcement,
        applies=tuple(_describe_rule_scope(rule, tier, declared)),
        fields=tuple(found.text for found in declared),
    )


def parse_rule_doc(
    name: str,
    doc: str,
    *,
    tier: str,
    enforcement: str,
    applies: tuple[str, ...],
    fields: tuple[str, ...] = (),
) -> RuleDoc:
    # The introduction, followed by alternating section names and texts.
    parts = _SECTION.split(inspect.cleandoc(doc))
    requirement, _, details = parts[0].strip().partition("\n\n")
    texts = dict(zip(parts[1::2], parts[2::2], strict=True))
    example = textwrap.dedent(texts.pop("Example", "")).strip()
    sections = {title: _collapse_whitespace(text) for title, text in texts.items()}
    return RuleDoc(
        name=name,
        requirement=_collapse_whitespace(requirement),
        details=details.replace("``", "`").strip(),
        why=sections.get("Why", ""),
        source=sections.get("Source", ""),
        admitted=sections.get("Admitted", ""),
        refused=sections.get("Refused", ""),
        before=sections.get("Before", ""),
        after=sections.get("After", ""),
        example=example,
        tier=tier,
        enforcement=enforcement,
        applies=applies,
        fields=fields,
    )


def _collapse_whitespace(text: str) -> str:
    return " ".join(text.replace("``", "`").split())


@dataclass(frozen=True, slots=True)
class _FieldConstraint:
    kind: str
    path: Path
    limit: Constraint

    @property
    def text(self) -> str:
        values = dataclasses.astuple(self.limit)  # type: ignore[call-overload]
        shown = ", ".join(
            ", ".join(value) if isinstance(value, tuple) else str(value) for value in values
        )
        return f"{self.kind}: {self.path}" + (f" ({shown})" if shown else "")


@cache
def _field_constraints() -> tuple[_FieldConstraint, ...]:
    return tuple(
        _FieldConstraint(kind, path, limit)
        for kind, model, _ in _KINDS
        for path, limit in _model_constraints(model, Path())
    )


def _model_constraints(model: type[ApiType], root: Path) -> Iterator[tuple[Path, Constraint]]:
    for field in fields_of(model):
        path = root.child(field.name)
        for limit in (*field.decisive, *field.others):
            yield path, limit
        if field.model is not None:
            yield from _model_constraints(field.model, Path(f"{path}[]") if field.is_list else path)


def _describe_rule_scope(
    rule: _Documented, tier: str, declared: list[_FieldConstraint]
) -> Iterator[str]:
    if isinstance(rule, Mutation):
        part = f" of {rule.subresource}" if rule.subresource else ""
        yield f"{rule.kind.__name__}: {rule.operation}{part}"
    elif tier == "check":
        yield "files"
    else:
        yield from _kinds_and_operations(rule, declared)


def _kinds_and_operations(rule: Rule[Any], declared: list[_FieldConstraint]) -> Iterator[str]:
    for kind, _, rules in _KINDS:
        operations = [
            operation
            for slot, operation in _OPERATIONS.items()
            if rule in rules and getattr(rule, slot) is not None
        ]
        paths = [found.path for found in declared if found.kind == kind]
        if any(path.startswith("spec") for path in paths):
            operations += ["CREATE", "UPDATE"]
        if any(path.startswith("status") for path in paths):
            operations.append("UPDATE of status")
        if operations:
            yield f"{kind}: {', '.join(operations)}"
