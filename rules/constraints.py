"""Field constraints, such as Required, Immutable and MaxItems.

Models declare them in annotations: ``priority: Annotated[int | None, Maximum(100_000)]``.
:mod:`rules.field_validation` applies them to changed values; :mod:`rules.crd` builds their schema.
Each class is also a rule: ``rule`` is its id, and ``usher explain`` prints its docstring.

Source: the ``+k8s:`` markers of ``k8s.io/api/lifecycle/v1alpha1/types.go`` and the validators
behind them in apimachinery ``pkg/api/validate``, Kubernetes 1.37.2.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, Final

from rules import formats
from rules.field import (
    FieldError,
    Path,
    duplicate,
    format_value,
    invalid,
    not_supported,
    required,
    too_long,
    too_many,
)

RESERVED_DOMAINS: Final = ("k8s.io", "kubernetes.io")
"""Domains reserved for Kubernetes, including subdomains (v1alpha1/validation.go)."""
_RESERVED_PATTERNS: Final = ", ".join(f"*.{name}" for name in RESERVED_DOMAINS)

RESERVED_PRIORITY_END: Final = 1000
"""The lowest priority above the reserved band of 0 to 999 (types.go, ``priority``)."""

RESERVED_PRIORITY_DETAIL: Final = (
    f"must be at least {RESERVED_PRIORITY_END}; priorities 0-{RESERVED_PRIORITY_END - 1} are "
    "Kubernetes' own, and only 'imperative-eviction.k8s.io/evictor' has one"
)


class Constraint(ABC):
    """A constraint on one field, checked only when the value changes.

    ``value`` and ``old`` are the new and the stored value, or None if unset. ``old`` is also None
    on CREATE and for a new list item.
    """

    rule: ClassVar[str]
    """The rule id in logs, metrics and docs."""
    decisive: ClassVar[bool] = False
    """Whether a failure skips the field's other constraints."""

    @abstractmethod
    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        """Yield an error for each way in which ``value`` violates this constraint."""


@dataclass(frozen=True, slots=True)
class Required(Constraint):
    """A required field must be present and must not be empty.

    Why: without these fields an object names no target, no requester or no state.
    Source: ``+k8s:required`` in v1alpha1/types.go.
    """

    rule = "required-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if value is None or value == "":
            yield required(path)


@dataclass(frozen=True, slots=True)
class Immutable(Constraint):
    """An immutable field may not change after the object was created.

    Why: an eviction is about one pod, and a request belongs to one requester, for its whole life.
    To evict another pod create another EvictionRequest.
    Source: ``+k8s:immutable`` in v1alpha1/types.go.
    """

    rule = "immutable-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if updating:
            yield invalid(path, value, "field is immutable")


@dataclass(frozen=True, slots=True)
class SetOnce(Constraint):
    """A set-once field may not be changed or removed after it is set.

    Why: other clients act on a responder's priority, start time and completion time.
    Source: ``+k8s:update=NoModify`` and ``+k8s:update=NoUnset`` in v1alpha1/types.go.
    """

    rule = "set-once-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if old is not None:
            yield invalid(
                path, value, f"may not be changed or removed once set (is {format_value(old)})"
            )


@dataclass(frozen=True, slots=True)
class NeverUnset(Constraint):
    """``observedGeneration`` may not be removed once it is set.

    Why: without it, requesters cannot tell a stale status from a current one.
    Source: ``+k8s:update=NoUnset`` in v1alpha1/types.go.
    """

    rule = "kept-fields"
    decisive = True

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if old is not None and value is None:
            yield invalid(path, value, f"may not be removed once set (is {format_value(old)})")


@dataclass(frozen=True, slots=True)
class NeverDecreases(Constraint):
    """``observedGeneration`` may not decrease.

    Why: a lower generation would mean that a stale status replaces a newer one.
    Source: ``+k8s:monotonic`` in v1alpha1/types.go.
    """

    rule = "growing-fields"

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if old is not None and value < old:
            yield invalid(path, value, f"may not be decreased from {old}")


@dataclass(frozen=True, slots=True)
class Minimum(Constraint):
    """A number must not be below its minimum.

    Why: generations count from 1 and priorities from 0.
    Source: ``+k8s:minimum`` in v1alpha1/types.go.
    """

    rule = "minimum-values"
    limit: int

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if value < self.limit:
            yield invalid(path, value, f"must be greater than or equal to {self.limit}")


@dataclass(frozen=True, slots=True)
class Maximum(Constraint):
    """A number must not be above its maximum.

    Why: priorities end at 100000, so that every party knows the whole scale.
    Source: ``+k8s:maximum`` in v1alpha1/types.go.
    """

    rule = "maximum-values"
    limit: int

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if value > self.limit:
            yield invalid(path, value, f"must be less than or equal to {self.limit}")


@dataclass(frozen=True, slots=True)
class MaxItems(Constraint):
    """A list must not have more items than its limit.

    Why: every party reads whole objects; the limits keep them small. When ``requesters`` overflows,
    drop those with intent 'Withdrawn' first.
    Source: ``+k8s:maxItems`` in v1alpha1/types.go.
    """

    rule = "max-items"
    decisive = True
    limit: int

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if len(value) > self.limit:
            yield too_many(path, len(value), self.limit)


@dataclass(frozen=True, slots=True)
class MaxLength(Constraint):
    """A string must not exceed its maximum length in Unicode code points.

    Why: messages are sent with every watch event.
    Source: ``+k8s:maxLength`` in v1alpha1/types.go.
    """

    rule = "max-length"
    limit: int

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if len(value) > self.limit:
            yield too_long(path, self.limit, "characters")


@dataclass(frozen=True, slots=True)
class Unique(Constraint):
    """List items must have different keys.

    Why: server-side apply merges these lists by key; a repeated key would make an item unreachable.
    Source: ``+k8s:listType=map`` and ``+k8s:listMapKey`` in v1alpha1/types.go.
    """

    rule = "unique-keys"
    key: str
    """The merge key. It must be one word, so that its Python and JSON names are equal."""

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        for position in duplicate_indexes([getattr(item, self.key) for item in value]):
            yield duplicate(path.at(position), getattr(value[position], self.key))


@dataclass(frozen=True, slots=True)
class OneOf(Constraint):
    """An enum field must have one of its supported values.

    Why: programs act on intents and states.
    Source: the enumerations of v1alpha1/types.go.
    """

    rule = "enum-values"
    choices: tuple[str, ...]

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if value not in self.choices:
            yield not_supported(path, value, self.choices)


@dataclass(frozen=True, slots=True)
class ExactlyOneMember(Constraint):
    """Exactly one member of a target must be set.

    Why: an eviction has one target; ``pod`` is the only kind of target today.
    Source: ``+k8s:unionMember`` in v1alpha1/types.go.
    """

    rule = "one-target"
    members: tuple[str, ...]

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if sum(getattr(value, member) is not None for member in self.members) != 1:
            yield invalid(path, "", f"must specify exactly one of: {', '.join(self.members)}")


@dataclass(frozen=True, slots=True)
class Format(Constraint):
    """Base class of the constraints that require a string to have a format, such as UUID."""

    help: ClassVar[str]

    @staticmethod
    @abstractmethod
    def accepts(text: str, /) -> bool:
        """Whether ``text`` has this format."""

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if not self.accepts(value):
            yield invalid(path, value, self.help)


@dataclass(frozen=True, slots=True)
class PrefixedKey(Format):
    """A requester or responder name must be '<domain>/<name>'.

    Why: the domain says whose program it is, so that names of different vendors cannot collide; the
    names become label keys on the Eviction.
    Source: ``+k8s:format=k8s-prefixed-label-key`` in v1alpha1/types.go.
    """

    rule = "prefixed-keys"
    accepts = staticmethod(formats.is_prefixed_key)
    help = formats.PREFIXED_KEY_HELP


@dataclass(frozen=True, slots=True)
class DnsSubdomain(Format):
    """A pod's name must be a DNS subdomain.

    Why: anything else cannot be the name of a pod.
    Source: ``+k8s:format=k8s-long-name`` in v1alpha1/types.go.
    """

    rule = "long-names"
    accepts = staticmethod(formats.is_dns_subdomain)
    help = formats.LONG_NAME_HELP


@dataclass(frozen=True, slots=True)
class Uuid(Format):
    """A target's UID must be a lowercase UUID in 8-4-4-4-12 format.

    Why: the UID makes sure that a pod which was recreated under the same name is left alone.
    Source: ``+k8s:format=k8s-uuid`` in v1alpha1/types.go.
    """

    rule = "uuid-format"
    accepts = staticmethod(formats.is_uuid)
    help = formats.UUID_HELP


@dataclass(frozen=True, slots=True)
class UnreservedDomain(Constraint):
    """Requester and responder names may not use the domains k8s.io and kubernetes.io.

    Why: these domains and their subdomains are reserved for Kubernetes' own components.
    Source: pkg/apis/lifecycle/v1alpha1/validation.go and pkg/apis/core/v1/validation.go.
    """

    rule = "unreserved-domains"
    help = f"domain names {_RESERVED_PATTERNS} are reserved; use your own domain"

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        # This runs before the format check, so the value may be malformed. Kubernetes trims the
        # domain before comparing it.
        domain = value.partition("/")[0].lower().strip().rstrip(".")
        if any(domain == name or domain.endswith(f".{name}") for name in RESERVED_DOMAINS):
            yield invalid(path, value, self.help)


@dataclass(frozen=True, slots=True)
class UnreservedPriority(Constraint):
    """On a pod, priorities 0 to 999 may not be used.

    Why: the band belongs to Kubernetes' own responders, which are not registered on pods.
    Source: pkg/apis/core/v1/validation.go.
    """

    rule = "unreserved-priorities"

    def check(self, path: Path, value: Any, old: Any, *, updating: bool) -> Iterator[FieldError]:
        if 0 <= value < RESERVED_PRIORITY_END:
            yield invalid(path, value, RESERVED_PRIORITY_DETAIL)


def duplicate_indexes(keys: Sequence[str]) -> Sequence[int]:
    """The indexes of the keys that duplicate an earlier key."""
    if len(set(keys)) == len(keys):
        return ()
    first: dict[str, int] = {}
    return [index for index, key in enumerate(keys) if first.setdefault(key, index) != index]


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
