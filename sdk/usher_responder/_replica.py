"""One responder process: its watches, RBAC check and optional leader election."""

import asyncio
from collections.abc import Sequence

from kubernetes_asyncio import client

from usher_responder._client import ClusterEvictions
from usher_responder.election import LeaseElection
from usher_responder.follower import ResponderRunner
from usher_responder.permissions import PermissionCheck, responder_permissions
from usher_responder.responder import Responder


class Replica:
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
                await self._election.run(self._respond)
            else:
                await self._respond()
        finally:
            check.cancel()

    async def _respond(self) -> None:
        async with asyncio.TaskGroup() as group:
            for runner in self._runners:
                group.create_task(runner.run())
