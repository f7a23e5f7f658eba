"""Tells which part of the API server has refused a request. Often only its message says so."""

import re
from typing import Final

from cluster.failures import ClusterFailure, ServerFailure, TooManyRequests, TooManyRequestsCause

ADMISSION_NOT_READY: Final = "not yet ready to handle request"
"""A starting API server's admission plugins reject writes until their caches are filled."""
_names_gate: Final = re.compile(r'admission webhook "(\w+\.)?gate\.usher\.dev"').search
_names_webhook: Final = re.compile(r'(admission|failed calling) webhook "').search
_GATE_UNAVAILABLE: Final = "is still held, and Usher did not answer"
"""The message of the chart's admission policy."""
_names_other_rule: Final = re.compile(
    r'admission webhook "[^"]*(?<!\.usher\.dev)" denied the request'
    r"|ValidatingAdmissionPolicy '[^']*'( with binding '[^']*')? denied request"
).search
_find_cause: Final = re.compile(
    r'(?P<denial>admission webhook "[^"]*" denied the request'
    r"|ValidatingAdmissionPolicy '[^']*'( with binding '[^']*')? denied request"
    r"(?!: failed to configure .* not yet synced))"
    f'|Internal error|failed calling webhook "|forbidden: User "|{ADMISSION_NOT_READY}'
).search
"""Finds the API server's own words, which precede those of a webhook or a policy. Unless they are a
denial, a webhook is unavailable, or a starting API server lacks its RBAC or its admission rules."""
_names_built_in_denial: Final = re.compile("forbidden|is invalid|exceeded quota").search
_SEVERAL_PDBS: Final = "more than one PodDisruptionBudget"
"""The only 500 that is known to come after admission (pkg/registry/core/pod/storage)."""


def reports_denial(message: str) -> bool:
    """Whether an error of which only the message is left, as in ``ReplicaFailure``, is a denial."""
    cause = _find_cause(message)
    return bool(cause["denial"] if cause else _names_built_in_denial(message))


def is_from_gate(failure: ClusterFailure) -> bool:
    """Whether Usher itself has denied an eviction, so that other rules may not have seen it."""
    return bool(_names_gate(failure.message)) or _GATE_UNAVAILABLE in failure.message


def is_from_webhook(failure: ClusterFailure) -> bool:
    """Whether an admission webhook has denied the request, or could not be called."""
    return bool(_names_webhook(failure.message))


def is_from_other_rule(message: str) -> bool:
    """Whether a webhook or admission policy of the cluster has denied a write of Usher's objects.

    The chart's own admission policies deny none of these writes.
    """
    return bool(_names_other_rule(message))


def is_from_pdb_check(failure: ClusterFailure) -> bool:
    """Whether an eviction has failed at its PDBs, which the API server checks after admission."""
    if isinstance(failure, TooManyRequests):
        return failure.source is TooManyRequestsCause.BUDGET
    return isinstance(failure, ServerFailure) and _SEVERAL_PDBS in failure.message
