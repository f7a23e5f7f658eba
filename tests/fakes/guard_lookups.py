"""Answers the guards' lookups as a test says, and records them."""

import asyncio
import threading
from collections.abc import Mapping

from rules.model.facts import LivePod, Permission, PodLookup
from rules.model.request import User
from tests.webhook.running import TimeSource


class FakeCluster(TimeSource):
    """Answers from attributes, and notes what it was asked."""

    def __init__(self) -> None:
        self.granted: set[str] = set()
        self.pods: dict[str, LivePod] = {}
        self.reviews: list[str] = []
        self.lookups: list[str] = []
        self.lists: list[str] = []
        self.users: list[User] = []
        self.broken = False
        self.answering = threading.Event()
        self.answering.set()

    async def has_permission(self, user: User, permission: Permission, name: str) -> bool:
        self.reviews.append(f"{permission.verb} {name}")
        self.users.append(user)
        await self._come()
        return name in self.granted

    async def find_pod(self, lookup: PodLookup) -> LivePod | None:
        self.lookups.append(lookup.name)
        await self._come()
        return self.pods.get(lookup.name)

    async def list_pods(self, namespace: str) -> Mapping[str, str]:
        self.lists.append(namespace)
        await self._come()
        return {pod.uid: name for name, pod in self.pods.items()}

    async def _come(self) -> None:
        while not self.answering.is_set():  # noqa: ASYNC110 - another thread sets it
            await asyncio.sleep(0.01)
        if self.broken:
            raise ConnectionError("connection refused")
