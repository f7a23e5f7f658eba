"""The priorities and the ``*.k8s.io`` names that belong to Kubernetes."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from rules.constraints.base import Constraint
from rules.field import (
    FieldError,
    Path,
    invalid,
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
