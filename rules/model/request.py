"""The admission request that the rules validate."""

from datetime import datetime
from enum import StrEnum
from typing import NamedTuple, TypeAlias

from rules.field import Path
from rules.model.api import Eviction, EvictionRequest, Pod
from rules.model.policies import ClusterResponderPolicy, ResponderPolicy

ValidatedObject: TypeAlias = (
    Eviction | EvictionRequest | Pod | ResponderPolicy | ClusterResponderPolicy
)
"""The models that have rules."""


class Operation(StrEnum):
    """The operation of an admission request (``admission.k8s.io/v1``)."""

    CREATE = "CREATE"
    UPDATE = "UPDATE"
    DELETE = "DELETE"
    CONNECT = "CONNECT"


STATUS = "status"
"""The only subresource that has rules."""


class User(NamedTuple):
    """The authenticated user (``authentication.k8s.io/v1`` UserInfo)."""

    name: str = ""
    groups: tuple[str, ...] = ()
    uid: str = ""
    extra: tuple[tuple[str, tuple[str, ...]], ...] = ()
    """Extra attributes from the authenticator, passed on to authorizers."""


class Request(NamedTuple):
    """A decoded admission request, with the current time.

    ``object`` is None on DELETE, and ``old_object`` is None on CREATE. ``root`` is the field path
    of the validated part: "" for a whole object, or ``spec.template`` for a Deployment's pod
    template.
    """

    operation: Operation
    now: datetime
    object: ValidatedObject | None = None
    old_object: ValidatedObject | None = None
    subresource: str = ""
    name: str = ""
    namespace: str = ""
    root: Path = Path()
    user: User | None = None
    """None in offline validation without a user. A user with an empty name has no permissions."""
    dry_run: bool = False
    has_controller: bool = False
    """Whether the workload that has the pod template has a controller, like a CronJob's Job."""
