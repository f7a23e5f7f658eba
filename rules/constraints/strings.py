"""The length, the format and the supported values of a string."""

from abc import abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, ClassVar

from rules.constraints.base import Constraint
from rules.field import (
    FieldError,
    Path,
    invalid,
    not_supported,
    too_long,
)
from rules.text import formats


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
