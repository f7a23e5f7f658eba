"""The ways in which an API request can fail. Messages are the API server's, if it sent one."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import StrEnum, auto
from math import inf
from typing import Final

_METRIC_LABELS: Final = {
    "NotFound": "Missing",
    "Forbidden": "Denied",
    "TooManyRequests": "Busy",
    "Rejected": "Refused",
    "UntrustedCertificate": "Untrusted",
    "WatchStalled": "Silent",
}


@dataclass
class ClusterFailure(Exception):  # noqa: N818 - each kind below says what failed
    """A request to the API server did not succeed."""

    message: str
    """The error message from the API server or the network."""

    def __str__(self) -> str:
        return self.message

    @property
    def explanation(self) -> str:
        return str(self)

    @property
    def metric_label(self) -> str:
        """The kind of failure as a metric label. Users' alerts depend on these values."""
        return _METRIC_LABELS.get(type(self).__name__, type(self).__name__)


class Conflict(ClusterFailure):
    """409: the object already exists, has changed, or fails a precondition."""


class NotFound(ClusterFailure):
    """404: there is no such object, or the API server does not serve the resource."""


class Gone(ClusterFailure):
    """410: the resource version is too old, so the client must list again."""


@dataclass
class Forbidden(ClusterFailure):
    """403 from the authorizer: an RBAC permission is missing, or the API server is starting."""

    permission: str
    """The verb, resource and API group of the request."""
    is_terminating: bool = False
    """The cause is a terminating namespace, not a missing permission."""
    resource: str = field(default="", compare=False)
    """The resource in ``permission``, as in ``pods/eviction``."""
    was_granted: bool = field(default=False, compare=False, repr=False)
    """Whether this process has had the permission before."""
    refused_seconds: float = field(default=inf, compare=False, repr=False)
    """How long such requests have been refused. ``missing_permissions.py`` interprets both."""

    @property
    def explanation(self) -> str:
        """A message that names the missing RBAC permission and says how to grant it."""
        return f"the permission to {self.permission} is missing; a Role has to grant it"


class Unauthenticated(Forbidden):
    """401: the credentials were rejected, even after reloading them."""

    @property
    def explanation(self) -> str:
        """A message that lists the likely reasons why the credentials were rejected."""
        return (
            f"the API server does not accept the credentials (401) for {self.permission}; "
            "the token or certificate has expired, was revoked, or belongs to another cluster"
        )


class TooManyRequestsCause(StrEnum):
    BUDGET = auto()
    """A PodDisruptionBudget refuses an eviction."""
    ADMISSION = auto()
    """An admission webhook or policy denied the call, perhaps to move the pod itself."""
    SERVER = auto()
    """The API server is overloaded and did not process the request."""


@dataclass
class TooManyRequests(ClusterFailure):
    """429: retry later."""

    retry_after: float | None = None
    """The Retry-After value in seconds, if any."""
    causes: Sequence[str] = ()
    """One message per PDB that blocks the eviction."""
    source: TooManyRequestsCause = TooManyRequestsCause.SERVER


class Rejected(ClusterFailure):
    """Any other 4xx, for which a retry is unlikely to help.

    This includes a 403 from a webhook, policy or quota, which no RBAC permission fixes, and a 401,
    404, 409 or 410 from another webhook or a policy.
    """


@dataclass
class ServerFailure(ClusterFailure):
    """5xx: the API server, or something behind it, has failed. Or its admission is not ready."""

    retry_after: float | None = None
    """The Retry-After value in seconds, if any."""
    code: int = field(default=0, compare=False, repr=False, kw_only=True)
    """The HTTP status, or 0 without one."""


@dataclass
class Unreachable(ClusterFailure):
    """The request got no response: the connection failed or timed out."""

    is_slow: bool = field(default=False, compare=False, repr=False, kw_only=True)
    """Whether the request ran out of time, although its connection did not fail."""


class UntrustedCertificate(Unreachable):
    """The API server's certificate has an unknown CA or the wrong name."""


class WatchStalled(Unreachable):
    """A watch has stopped delivering, as when a proxy buffers it or has lost its server."""


class CredentialsUnavailable(Unreachable):
    """The credentials were rejected, and new ones cannot be loaded, as when a plugin fails."""

    @property
    def metric_label(self) -> str:
        return Unreachable.__name__
