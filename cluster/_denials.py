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
_SEVERAL_PDBS: Final = "more than one PodDisruptionBudget"
"""The only 500 that is known to come after admission (pkg/registry/core/pod/storage)."""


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
