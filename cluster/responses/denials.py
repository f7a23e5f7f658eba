"""Tells which part of the API server has refused a request. Often only its message says so."""

import re
from typing import Final

from cluster.failures import ClusterFailure

ADMISSION_NOT_READY: Final = "not yet ready to handle request"
"""A starting API server's admission plugins reject writes until their caches are filled."""
_names_gate: Final = re.compile(r'admission webhook "(\w+\.)?gate\.usher\.dev"').search
_names_webhook: Final = re.compile(r'(admission|failed calling) webhook "').search
_names_outage_policy: Final = re.compile(
    r", and Usher did not answer|referenced by paramKind: 'usher\.dev/"
).search
"""Finds a denial by the chart's admission policies on evictions, which apply only to calls that the
gate has not admitted. The second text is that of an API server that does not know their CRDs."""
_find_cause: Final = re.compile(
    r'(?P<denial>admission webhook "(?P<webhook>[^"]*)" denied the request'
    r"|ValidatingAdmissionPolicy '[^']*'( with binding '[^']*')? denied request"
    r"(?!: failed to configure .* not yet synced))"
    f'|Internal error|failed calling webhook "|forbidden: User "|{ADMISSION_NOT_READY}'
).search
"""Finds the API server's own words, which precede those of a webhook or a policy. Unless they are a
denial, a webhook is unavailable, or a starting API server lacks its RBAC or its admission rules."""
_names_built_in_denial: Final = re.compile("forbidden|is invalid|exceeded quota").search


def is_admission_denial(message: str) -> bool:
    """Whether a webhook or an admission policy has answered no."""
    cause = _find_cause(message)
    return bool(cause and cause["denial"])


def names_passing_cause(message: str) -> bool:
    cause = _find_cause(message)
    return bool(cause and not cause["denial"])


def reports_denial(message: str) -> bool:
    """Whether an error of which only the message is left, as in ``ReplicaFailure``, is a denial."""
    cause = _find_cause(message)
    return bool(cause["denial"] if cause else _names_built_in_denial(message))


def is_from_gate(failure: ClusterFailure) -> bool:
    """Whether Usher itself has denied an eviction, so that other rules may not have seen it."""
    return bool(_names_gate(failure.message) or _names_outage_policy(failure.message))


def is_from_webhook(failure: ClusterFailure) -> bool:
    """Whether an admission webhook has denied the request, or could not be called."""
    return bool(_names_webhook(failure.message))


def is_from_other_rule(message: str) -> bool:
    """Whether an admission policy, or a webhook that is not Usher's, has answered no.

    The chart's own admission policies deny no write of Usher's objects.
    """
    cause = _find_cause(message)
    return bool(cause and cause["denial"] and not (cause["webhook"] or "").endswith(".usher.dev"))
