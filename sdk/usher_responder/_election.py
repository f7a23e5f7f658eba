"""Leader election with a Lease, so that only one replica of a responder acts.

The timings are those of Kubernetes' own controllers. The election in kubernetes-asyncio is not used
because it has no request timeouts: a leader that is cut off from the API server would keep acting.
"""

import asyncio
import logging
import re
import socket
from collections.abc import Callable, Coroutine
from contextlib import suppress
from datetime import UTC, datetime
from time import monotonic
from typing import Any, Final, cast
from uuid import uuid4

from kubernetes_asyncio import client

from usher_responder._client import raise_as_cluster_error
from usher_responder._permissions import RequiredPermission
from usher_responder.evictions import ClusterError, ConflictError, MissingError
from usher_responder.protocol import Document

_LEASE_SECONDS: Final = 15
_RENEW_DEADLINE_SECONDS: Final = 10.0
_RETRY_SECONDS: Final = 2.0
_FAILED_RENEWAL_SECONDS: Final = 0.5
_REQUEST_SECONDS: Final = _RENEW_DEADLINE_SECONDS / 2
"""As in client-go. It leaves time for a second attempt, on a new connection."""
_STOP_SECONDS: Final = 3.0
"""Time for handlers to clean up between the renew deadline and the expiry of the Lease."""
_GROUP: Final = "coordination.k8s.io"

_log = logging.getLogger("usher_responder")


class LeaseLostError(Exception):
    """The leader could not renew its Lease. The process must exit, to stop handler threads."""


class LeaseElection:
    """Runs leader election for one replica, using a Lease."""

    def __init__(self, api: client.CustomObjectsApi, lease: str, namespace: str | None) -> None:
        """Compete for ``lease``: NAMESPACE/NAME, or a name in ``namespace``. Raises ValueError."""
        self._key = lease if "/" in lease else f"{namespace or ''}/{lease}"
        if not re.fullmatch(r"[a-z0-9-]+/[a-z0-9.-]+", self._key):
            raise ValueError(f"invalid lease {lease!r}: use NAMESPACE/NAME, in lower case")
        namespace, self._name = self._key.split("/")
        self._api = api
        self._path = (_GROUP, "v1", namespace, "leases")
        self._identity = f"{socket.gethostname()}_{uuid4()}"
        self._observed: Document | None = None
        self._observed_at = self._attempted_at = self._renewed_at = 0.0
        self._written: Document | None = None
        """The Lease as this replica last stored it, or None if it has changed since then."""
        self.is_leader = False
        self.permissions = [
            RequiredPermission(verb, _GROUP, "leases", namespace, name)
            for verb, name in (("get", self._name), ("update", self._name), ("create", ""))
        ]

    async def run(self, lead: Callable[[], Coroutine[Any, Any, None]]) -> None:
        """Acquire the Lease and run ``lead`` until cancelled. Raises LeaseLostError."""
        _log.info("waiting for Lease %s", self._key)
        while not await self._acquire_or_renew():  # noqa: ASYNC110 - polling is the protocol
            await asyncio.sleep(_RETRY_SECONDS)
        _log.info("acquired Lease %s", self._key)
        self.is_leader = True
        tasks = work, renewal = asyncio.create_task(lead()), asyncio.create_task(self._renew())
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            # Keep renewing while handlers clean up, so that the next leader does not overlap them.
            work.cancel()
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            if renewal.done():
                await asyncio.wait([work], timeout=_STOP_SECONDS)
                raise LeaseLostError(f"lost Lease {self._key}") from renewal.exception()
            renewal.cancel()
            await self._release()
        work.result()

    async def _renew(self) -> None:
        """Renew the Lease, and return when it is lost."""
        is_renewed = True
        try:
            while self.is_leader:
                remaining = self._renewed_at + _RENEW_DEADLINE_SECONDS - monotonic()
                async with asyncio.timeout(remaining):
                    interval = _RETRY_SECONDS if is_renewed else _FAILED_RENEWAL_SECONDS
                    await asyncio.sleep(self._attempted_at + interval - monotonic())
                    # A read and a write may not both fit before the deadline. The write has the
                    # resourceVersion, so it conflicts if another replica has taken the Lease.
                    is_renewed = await self._acquire_or_renew(self._written)
        except TimeoutError:
            _log.warning("cannot renew Lease %s within %g s", self._key, _RENEW_DEADLINE_SECONDS)

    async def _acquire_or_renew(self, current: Document | None = None) -> bool:
        self._attempted_at = monotonic()
        try:
            lease = current or await self._read()
            if self._is_held_by_other(lease["spec"]):
                self.is_leader = False
                return False
            sent_at = monotonic()
            self._written = await self._write(lease, self._identity)
        except ClusterError as error:
            _log.warning("cannot update Lease %s: %s", self._key, error)
            if isinstance(error, ConflictError | MissingError):
                self._written = None
            return False
        self._renewed_at = sent_at
        return True

    def _is_held_by_other(self, spec: Document) -> bool:
        """Whether another replica holds an unexpired Lease.

        Expiry counts from the last observed change, because replicas' clocks may differ.
        """
        if spec != self._observed:
            self._observed, self._observed_at = spec, monotonic()
        duration = spec.get("leaseDurationSeconds", _LEASE_SECONDS)
        is_expired = monotonic() - self._observed_at >= duration
        return spec.get("holderIdentity", "") not in ("", self._identity) and not is_expired

    async def _release(self) -> None:
        with suppress(ClusterError):  # then the Lease expires by itself
            lease = await self._read()
            if lease["spec"].get("holderIdentity") == self._identity:
                await self._write(lease, "")

    async def _read(self) -> Document:
        """Fetch the Lease, or return an empty one if it does not exist."""
        lease: Document = {"metadata": {"name": self._name}, "spec": {}}
        with suppress(MissingError), raise_as_cluster_error():
            lease |= await self._api.get_namespaced_custom_object(
                *self._path, self._name, _request_timeout=_REQUEST_SECONDS
            )
        return lease

    async def _write(self, lease: Document, holder: str) -> Document:
        now = datetime.now(UTC).isoformat(timespec="microseconds")  # noqa: TID251 - never compared
        spec = {"holderIdentity": holder, "leaseDurationSeconds": _LEASE_SECONDS, "renewTime": now}
        body = lease | {"spec": spec}
        with raise_as_cluster_error():
            if "resourceVersion" in lease["metadata"]:
                stored = await self._api.replace_namespaced_custom_object(
                    *self._path, self._name, body, _request_timeout=_REQUEST_SECONDS
                )
            else:
                stored = await self._api.create_namespaced_custom_object(
                    *self._path, body, _request_timeout=_REQUEST_SECONDS
                )
        return cast("Document", stored)
