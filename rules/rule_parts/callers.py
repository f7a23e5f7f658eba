"""Recognizes Kubernetes' own controllers and superusers by user name and group.

With ``--use-service-account-credentials`` each controller has a service account in ``kube-system``;
otherwise it is ``system:kube-controller-manager``.
Source: pkg/controller and plugin/pkg/auth/authorizer/rbac/bootstrappolicy of Kubernetes 1.37.2 and
1.38.0-beta.0.
"""

from collections.abc import Set as AbstractSet
from typing import Final, NamedTuple

from rules.model.request import User

SUPERUSERS: Final = "system:masters"
"""The group that bypasses authorization."""
_MANAGER: Final = "system:kube-controller-manager"
_SA_PREFIX: Final = "system:serviceaccount:kube-system:"
_CONTROLLER: Final = f"{_SA_PREFIX}evictionrequest-controller"
CONTROLLERS: Final = frozenset({_MANAGER, _CONTROLLER})
"""Users that may write the controller's fields of an Eviction."""
EVICTORS: Final = frozenset({_MANAGER, f"{_SA_PREFIX}imperative-eviction-responder-controller"})
"""Users that may respond as the default evictor."""
COLLECTORS: Final = frozenset(
    {
        _MANAGER,
        f"{_SA_PREFIX}generic-garbage-collector",
        f"{_SA_PREFIX}namespace-controller",
    }
)
"""Users that delete objects whose owner or namespace is gone."""

_NO_USER: Final = "a request without userInfo.username"


class Caller(NamedTuple):
    """Whether a user is a superuser or a known controller, judging by name and groups alone."""

    is_superuser: bool = False
    is_controller: bool = False
    is_evictor: bool = False
    is_collector: bool = False


def classify_caller(user: User, controllers: AbstractSet[str] = frozenset()) -> Caller:
    """Classify ``user``. Users named in ``controllers`` count as controller and default evictor."""
    is_ours = user.name in controllers
    return Caller(
        is_superuser=SUPERUSERS in user.groups,
        is_controller=is_ours or user.name in CONTROLLERS,
        is_evictor=is_ours or user.name in EVICTORS,
        is_collector=user.name in COLLECTORS,
    )


def describe_user(user: User) -> str:
    """Name the user in a denial. Only a hand-written review can lack one."""
    return f"'{user.name}'" if user.name else _NO_USER


def only_controllers(user: User, remedy: str) -> str:
    """Return the end of a denial for a user who is no controller."""
    if not user.name:
        remedy = f"name a controller there, such as '{_CONTROLLER}'"
    return f"by controllers only, and {describe_user(user)} is not one; {remedy}"
