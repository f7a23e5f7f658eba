"""Entry points: run responders as a program, or inside an existing event loop."""

import asyncio
import logging
import signal
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from kubernetes_asyncio import client

from usher_responder.connection import connect
from usher_responder.election import LeaseElection, LeaseLostError
from usher_responder.evictions import ClusterEvictions, Evictions
from usher_responder.follower import ResponderRunner
from usher_responder.health import serve_health
from usher_responder.permissions import PermissionCheck, responder_permissions
from usher_responder.responder import Responder


def run(
    *responders: Responder,
    namespace: str | None = None,
    kubeconfig: Path | str | None = None,
    health_port: int | None = None,
    health_host: str | None = None,
    lease: str | None = None,
) -> None:
    """Run ``responders`` until SIGTERM or SIGINT, then cancel their handlers and wait for them.

    Args:
        responders: Functions decorated with ``@responder``.
        namespace: The namespace to watch. Default: all namespaces.
        kubeconfig: Default: kubectl's kubeconfig, or else the pod's service account.
        health_port: Port for /livez, /readyz and /metrics. Default: not served.
        health_host: Address to bind that port to. Default: all interfaces.
        lease: A Lease for leader election, as ``NAMESPACE/NAME`` or a name in ``namespace``. Only
            the holder acts, and it exits with status 1 if it loses the Lease.

    Raises:
        ConfigException: There is no usable kubeconfig or service account.
        OSError: The health port cannot be bound.
        ValueError: ``lease`` is malformed.
    """

    async def main() -> None:
        loop, task = asyncio.get_running_loop(), asyncio.current_task()
        for signum in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(signum, task.cancel if task else loop.stop)
        with suppress(asyncio.CancelledError):
            async with connect(kubeconfig) as connection:
                replica = _Replica(connection, responders, namespace, lease)
                async with serve_health(replica.not_ready_reasons, health_host, health_port):
                    await replica.run()

    if not logging.getLogger().handlers:
        logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    try:
        asyncio.run(main())
    except LeaseLostError as error:
        sys.exit(f"{error}; exiting so that only one replica acts")


async def respond(*responders: Responder, evictions: Evictions) -> None:
    """Run ``responders`` until cancelled, without health endpoints or leader election."""
    await _run_responders([ResponderRunner(each, evictions) for each in responders])


class _Replica:
    """The parts of one responder process: watches, RBAC check and optional leader election."""

    def __init__(
        self,
        connection: client.ApiClient,
        responders: Sequence[Responder],
        namespace: str | None,
        lease: str | None,
    ) -> None:
        api = client.CustomObjectsApi(connection)
        evictions = ClusterEvictions(api, namespace)
        self._runners = [ResponderRunner(each, evictions) for each in responders]
        self._election = LeaseElection(api, lease, namespace) if lease else None
        required = responder_permissions((each.name for each in responders), namespace or "")
        if self._election:
            required += self._election.permissions
        self._permissions = PermissionCheck(api, required)

    def not_ready_reasons(self) -> list[str]:
        """List why the replica is unready. A standby can be ready, or rollouts would stall."""
        is_standby = self._election and not self._election.is_leader
        watching = [] if is_standby else self._runners
        return self._permissions.problems + [each.trouble for each in watching if each.trouble]

    async def run(self) -> None:
        # Handlers run despite missing permissions: the pod is evicted in the end either way, and
        # not every cluster enforces ``respond``.
        check = asyncio.create_task(self._permissions.run())
        try:
            if self._election:
                await self._election.run(lambda: _run_responders(self._runners))
            else:
                await _run_responders(self._runners)
        finally:
            check.cancel()


async def _run_responders(followers: Sequence[ResponderRunner]) -> None:
    async with asyncio.TaskGroup() as group:
        for follower in followers:
            group.create_task(follower.run())
