"""Field constraints, such as Required, Immutable and MaxItems.

Models declare them in annotations: ``priority: Annotated[int | None, Maximum(100_000)]``.
:mod:`rules.model.field_validation` applies them to changed values; :mod:`cli.crd` builds
their schema. Each class is also a rule: ``rule`` is its id, and ``usher explain`` prints its
docstring.

Source: the ``+k8s:`` markers of ``k8s.io/api/lifecycle/v1alpha1/types.go`` and the validators
behind them in apimachinery ``pkg/api/validate``, Kubernetes 1.37.2.
"""

from typing import Final

from rules.constraints.base import Constraint
from rules.constraints.immutability import Immutable, NeverDecreases, NeverUnset, SetOnce
from rules.constraints.list_lengths import MaxItems
from rules.constraints.priority_range import Maximum, Minimum
from rules.constraints.reserved_band import (
    RESERVED_DOMAINS,
    RESERVED_PRIORITY_DETAIL,
    RESERVED_PRIORITY_END,
    UnreservedDomain,
    UnreservedPriority,
)
from rules.constraints.strings import DnsSubdomain, Format, MaxLength, OneOf, PrefixedKey, Uuid
from rules.constraints.structure import ExactlyOneMember, Required, Unique, duplicate_indexes

__all__ = [
    "CONSTRAINTS",
    "RESERVED_DOMAINS",
    "RESERVED_PRIORITY_DETAIL",
    "RESERVED_PRIORITY_END",
    "Constraint",
    "DnsSubdomain",
    "ExactlyOneMember",
    "Format",
    "Immutable",
    "MaxItems",
    "MaxLength",
    "Maximum",
    "Minimum",
    "NeverDecreases",
    "NeverUnset",
    "OneOf",
    "PrefixedKey",
    "Required",
    "SetOnce",
    "Unique",
    "UnreservedDomain",
    "UnreservedPriority",
    "Uuid",
    "duplicate_indexes",
]

CONSTRAINTS: Final[tuple[type[Constraint], ...]] = (
    Required,
    Immutable,
    SetOnce,
    NeverUnset,
    NeverDecreases,
    Minimum,
    Maximum,
    MaxItems,
    MaxLength,
    Unique,
    OneOf,
    ExactlyOneMember,
    PrefixedKey,
    DnsSubdomain,
    Uuid,
    UnreservedDomain,
    UnreservedPriority,
)
"""All constraints, in the order of the rule reference."""
