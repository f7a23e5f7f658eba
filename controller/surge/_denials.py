"""Tells a denial, on which surge may act, from an error that a retry can overcome."""

import re
from typing import Final

from cluster._permissions import is_refusal_final
from cluster.failures import ClusterFailure, Rejected

_names_denial: Final = re.compile("forbidden|denied|is invalid|exceeded quota").search
_names_passing_cause: Final = re.compile(
    'Internal error|forbidden: User "|not yet ready to handle request'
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
