"""Tells a missing permission from an API server that refuses requests for a moment.

A starting API server answers 403 until it has loaded the RBAC rules, with the same message as for
a role that lacks the permission. Only this process's earlier requests tell the two apart.
"""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from math import inf
from time import monotonic
from typing import Final

from cachetools import LRUCache

from cluster.backoff import retry
from cluster.failures import Conflict, Forbidden, NotFound, ServerFailure, Unauthenticated
from cluster.responses.decoding import RequestAttributes

_MOMENT_SECONDS: Final = 5.0
"""A starting API server usually refuses requests for less than one second."""
_REVOKED_SECONDS: Final = 60.0
_RETRY_SECONDS: Final = 0.5
_MAX_PERMISSIONS: Final = 16_384


class AuthorizerFailure(ServerFailure):
    """No authorizer allowed a SubjectAccessReview, and one of them could not be asked."""


class PermissionHistory:
    """Remembers when each permission was last granted, and since when it has been refused."""

    def __init__(self) -> None:
        self._last_grants: LRUCache[RequestAttributes, float] = LRUCache(_MAX_PERMISSIONS)
        self._first_refusals: LRUCache[RequestAttributes, float] = LRUCache(_MAX_PERMISSIONS)
        self._unauthenticated_since = inf

    @contextmanager
    def tracking(self, call: RequestAttributes) -> Iterator[None]:
        """Record the outcome of ``call``, and add its history to a 401 or a 403."""
        try:
            yield
        except Unauthenticated as failure:
            self._unauthenticated_since = min(self._unauthenticated_since, monotonic())
            failure.refused_seconds = monotonic() - self._unauthenticated_since
            raise
        except Forbidden as failure:
            if not failure.is_terminating:
                self._record_refusal(call, failure)
            raise
        except NotFound, Conflict:  # the API server authorizes before it looks for the object
            self._record_grant(call)
            raise
        self._record_grant(call)

    def _record_grant(self, call: RequestAttributes) -> None:
        self._last_grants[call] = monotonic()
        self._unauthenticated_since = inf

    def _record_refusal(self, call: RequestAttributes, failure: Forbidden) -> None:
        """Requests for all namespaces, such as an informer's, count for each namespace."""
        now, scopes = monotonic(), (call, call._replace(namespace=""))
        last_grant = max(self._last_grants.get(each, -inf) for each in scopes)
        refusals = (self._first_refusals.get(each, now) for each in scopes)
        since = min((each for each in refusals if each > last_grant), default=now)
        self._first_refusals[call] = since
        failure.was_granted = last_grant > -inf
        failure.refused_seconds = now - since


def is_permission_missing(failure: BaseException | None) -> bool:
    """Whether this process has never had the permission, and has been refused for some seconds.

    Only then may a caller skip an optional step. No read that could protect a pod is optional.
    """
    return isinstance(failure, Forbidden) and not failure.was_granted and is_refusal_final(failure)


def is_refusal_final(failure: BaseException | None) -> bool:
    """Whether the permission is missing or was revoked, so that only a new grant can help."""
    if not isinstance(failure, Forbidden):
        return False
    if isinstance(failure, Unauthenticated) or failure.is_terminating:
        return False
    return failure.refused_seconds >= (_REVOKED_SECONDS if failure.was_granted else _MOMENT_SECONDS)


def is_refusal_new(failure: BaseException | None) -> bool:
    """Whether a 401 or a 403 began so recently that a quick retry may succeed."""
    return isinstance(failure, Forbidden) and failure.refused_seconds < _MOMENT_SECONDS


async def retry_until_decided[T](read: Callable[[], Awaitable[T]]) -> T:
    """Repeat ``read`` while its refusal is new. Raises ClusterFailure."""
    return await retry(read, on=Forbidden, when=is_refusal_new, delay=lambda *_: _RETRY_SECONDS)
