"""Checks the responder's own RBAC permissions, so that a missing one fails the readiness probe."""

import asyncio
import logging
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from kubernetes_asyncio import client

from usher_responder._client import raise_as_cluster_error
from usher_responder.evictions import REQUEST_SECONDS, ClusterError
from usher_responder.protocol import GROUP, PLURAL

_RECHECK_SECONDS: Final = 60.0
_RETRY_SECONDS: Final = 5.0

_log = logging.getLogger("usher_responder")


class RequiredPermission(NamedTuple):
    """The ``resourceAttributes`` of a SelfSubjectAccessReview. An empty namespace means all."""

    verb: str
    group: str
    resource: str
    namespace: str
    name: str = ""
    subresource: str = ""

    def __str__(self) -> str:
        resource = f"{self.resource}/{self.subresource}".rstrip("/")
        name = f" named {self.name}" if self.name else ""
        scope = f"namespace {self.namespace}" if self.namespace else "all namespaces"
        group = f" (API group {self.group})" if self.group else ""
        return f"{self.verb} on {resource}{name}{group} in {scope}"


def responder_permissions(names: Iterable[str], namespace: str) -> list[RequiredPermission]:
    """List the RBAC permissions to watch Evictions and update them as the responders ``names``."""
    return [
        *(RequiredPermission(verb, GROUP, PLURAL, namespace) for verb in ("get", "list", "watch")),
        RequiredPermission("patch", GROUP, PLURAL, namespace, subresource="status"),
        *(RequiredPermission("respond", GROUP, "evictionresponders", namespace, n) for n in names),
    ]


class PermissionCheck:
    """Periodically checks the responder's RBAC permissions with SelfSubjectAccessReviews."""

    def __init__(
        self,
        api: client.CustomObjectsApi,
        required: Sequence[RequiredPermission],
        for_undo_hooks: RequiredPermission | None,
    ) -> None:
        self._api = api
        self._required = required
        self._for_undo_hooks = for_undo_hooks
        """Checked only at the start. Handlers work without it, so the responder stays ready."""
        self.problems = ["RBAC permissions are not checked yet"]
        """One line per missing permission."""

    async def run(self) -> None:
        """Keep listing the missing RBAC permissions in :attr:`problems` until cancelled."""
        while True:
            try:
                await self._check_undo_hooks_once()
                problems = [
                    f"missing RBAC permission: {permission}"
                    for permission in self._required
                    if not await self._is_granted(permission)
                ]
            except ClusterError as error:
                problems = [f"cannot check RBAC permissions: {error}"]
            for problem in problems:
                if problem not in self.problems:
                    _log.error(problem)
            self.problems = problems
            await asyncio.sleep(_RETRY_SECONDS if problems else _RECHECK_SECONDS)

    async def _check_undo_hooks_once(self) -> None:
        if self._for_undo_hooks and not await self._is_granted(self._for_undo_hooks):
            _log.error(
                "missing RBAC permission: %s. Without it, no undo hook runs after a missed "
                "deadline or a deleted EvictionRequest, and the pod can stay out of service",
                self._for_undo_hooks,
            )
        self._for_undo_hooks = None

    async def _is_granted(self, permission: RequiredPermission) -> bool:
        if await self._review_access(permission):
            return True
        # Usher's webhook also accepts a permission for the responder's whole domain.
        wildcard = permission._replace(name=permission.name.partition("/")[0] + "/*")
        return permission.verb == "respond" and await self._review_access(wildcard)

    async def _review_access(self, permission: RequiredPermission) -> bool:
        with raise_as_cluster_error():
            review = await self._api.create_cluster_custom_object(  # needs no extra permission
                "authorization.k8s.io",
                "v1",
                "selfsubjectaccessreviews",
                {"spec": {"resourceAttributes": permission._asdict()}},
                _request_timeout=REQUEST_SECONDS,
            )
        return bool(review["status"]["allowed"])
