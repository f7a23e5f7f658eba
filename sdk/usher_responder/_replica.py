"""One responder process: its watches, RBAC check and optional leader election."""

import asyncio
from collections.abc import Sequence
from pathlib import Path

from kubernetes_asyncio import client

from usher_responder._client import ClusterEvictions
from usher_responder._election import LeaseElection
from usher_responder._follower import ResponderRunner
from usher_responder._lease_thread import run_as_leader
from usher_responder._permissions import PermissionCheck, RequiredPermission, responder_permissions
from usher_responder._responder import Responder


class Replica:
    def __init__(
        self,
        connection: client.ApiClient,
        responders: Sequence[Responder],
        namespace: str | None,
        lease: str | None,
        kubeconfig: Path | str | None,
    ) -> None:
        api = client.CustomObjectsApi(connection)
        evictions = ClusterEvictions(api, namespace)
        self._runners = [ResponderRunner(each, evictions) for each in responders]
        self._namespace = namespace
        self._lease = lease
        self._kubeconfig = kubeconfig
        self._is_standby = bool(lease)
        required = responder_permissions((each.name for each in responders), namespace or "")
        if lease:
            required += LeaseElection(api, lease, namespace).permissions
        has_undo_hook = any(each.undo or each.undo_completed for each in responders)
        get_pods = RequiredPermission("get", "", "pods", namespace or "")
        self._permissions = PermissionCheck(api, required, get_pods if has_undo_hook else None)

    def not_ready_reasons(self) -> list[str]:
        """List why the replica is unready. A standby can be ready, or rollouts would stall."""
        watching = [] if self._is_standby else self._runners
        return self._permissions.problems + [each.trouble for each in watching if each.trouble]

    async def run(self) -> None:
        # Handlers run despite missing permissions: the pod is evicted in the end either way, and
        # not every cluster enforces ``respond``.
        check = asyncio.create_task(self._permissions.run())
        try:
            if self._lease:
                await run_as_leader(self._respond, self._kubeconfig, self._lease, self._namespace)
            else:
                await self._respond()
        finally:
            check.cancel()

    async def _respond(self) -> None:
        self._is_standby = False
        async with asyncio.TaskGroup() as group:
            for runner in self._runners:
                group.create_task(runner.run())
