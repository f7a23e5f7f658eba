"""Tells a denial, on which surge may act, from an error that a retry can overcome."""

import re
from typing import Final

from cluster._denials import ADMISSION_NOT_READY, is_from_gate
from cluster._permissions import is_refusal_final
from cluster.failures import (
    ClusterFailure,
    Rejected,
    TooManyRequests,
    TooManyRequestsCause,
)

_names_denial: Final = re.compile("forbidden|denied|is invalid|exceeded quota").search
_names_passing_cause: Final = re.compile(
    f'Internal error|forbidden: User "|{ADMISSION_NOT_READY}'
).search
"""A webhook is unavailable, or a starting API server lacks its RBAC or its admission rules."""


def is_denial(failure: ClusterFailure) -> bool:
    """Whether admission or RBAC has refused one of surge's own requests, and would do so again."""
    if isinstance(failure, Rejected):
        return not _names_passing_cause(failure.message)
    return is_refusal_final(failure)


def reports_denial(message: str) -> bool:
    """Whether admission has caused a ``ReplicaFailure``, which has only the error's message."""
    return bool(_names_denial(message)) and not _names_passing_cause(message)


def denies_eviction(failure: ClusterFailure) -> bool:
    """Whether a rule other than Usher's own has denied an eviction.

    An operator that answers 429 moves the pod itself, and starts that only for a real call.
    """
    if is_from_gate(failure):
        return False
    if isinstance(failure, TooManyRequests):
        return failure.source is TooManyRequestsCause.ADMISSION
    return is_denial(failure)
