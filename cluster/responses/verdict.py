"""Decides whether a failed request was denied, or has not been answered.

``usher drain``, the evictor and surge all ask :func:`verdict_of`. The status code cannot tell:
a webhook may deny with any code, and one that is unreachable causes a 500 too.
"""

from enum import Enum, auto
from typing import Final

from cluster.failures import (
    ClusterFailure,
    Rejected,
    ServerFailure,
    TooManyRequests,
    TooManyRequestsCause,
)
from cluster.responses.denials import is_admission_denial, is_from_gate, names_passing_cause
from cluster.responses.missing_permissions import is_refusal_final

_SEVERAL_PDBS: Final = "more than one PodDisruptionBudget"
"""The only 500 that is known to come after admission (pkg/registry/core/pod/storage)."""


class Verdict(Enum):
    DENIED = auto()
    """Admission, validation or RBAC has said no, and would do so again."""
    DEFERRED = auto()
    """A webhook has denied it with 429 or 5xx, which may be a request to call again. An operator
    that moves the pod itself answers so, and starts only at a real eviction."""
    BLOCKED_BY_PDB = auto()
    """An eviction has passed admission, and has failed at its PDBs."""
    HELD_BY_GATE = auto()
    """Usher itself has denied an eviction, so the cluster's other rules have not seen it."""
    UNANSWERED = auto()
    """Nothing was decided, as when a webhook is unreachable. A retry may succeed."""


def verdict_of(failure: ClusterFailure) -> Verdict:
    source = failure.source if isinstance(failure, TooManyRequests) else None
    if is_from_gate(failure):
        return Verdict.HELD_BY_GATE
    if isinstance(failure, Rejected):
        return Verdict.UNANSWERED if names_passing_cause(failure.message) else Verdict.DENIED
    is_server_failure = isinstance(failure, ServerFailure)
    if source is TooManyRequestsCause.ADMISSION or (
        is_server_failure and is_admission_denial(failure.message)
    ):
        return Verdict.DEFERRED
    if source is TooManyRequestsCause.BUDGET or (
        is_server_failure and _SEVERAL_PDBS in failure.message
    ):
        return Verdict.BLOCKED_BY_PDB
    return Verdict.DENIED if is_refusal_final(failure) else Verdict.UNANSWERED


def is_denial(failure: ClusterFailure) -> bool:
    """Whether one of the cluster's rules has said no, whatever its code."""
    return verdict_of(failure) in (Verdict.DENIED, Verdict.DEFERRED)
