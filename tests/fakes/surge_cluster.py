"""Deployments in memory: an API server with their controllers, as far as replacements need them."""

import asyncio
from collections.abc import Iterable, Mapping
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any, Final
from unittest.mock import Mock

from cluster.client import Document
from cluster.failures import ClusterFailure, Conflict, NotFound
from cluster.resources import (
    CLUSTER_POLICIES,
    CONFIG_MAPS,
    DEPLOYMENTS,
    DISRUPTION_BUDGETS,
    NODES,
    PODS,
    REPLICA_SETS,
    Resource,
)
from cluster.responses.listing import ListQuery
from controller.add_ons.surge.deployments import DELETION_COST
from controller.add_ons.surge.model import ReplacementProblem
from controller.add_ons.surge.reconciler import SurgeReconciler, SurgeSettings
from controller.eviction.caches import decode_pdb
from controller.eviction.routing import WorkItem
from controller.prompts.prompter import Prompts
from drain.objects.key import Key
from tests.builders.controller_parts import add_on_context
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection

NAMESPACE: Final = "shop"
STATE_CONFIG_MAP: Final = Key("usher-system", "usher-controller-surge")
_NODE: Final = Key("", "node-0")
"""The node of new pods, which is not being drained."""
MAX_ROUNDS: Final = 60
"""Far more than any replacement takes."""


class CrashError(Exception):
    """The process has ended."""


class World(SteadyConnection, FakeLists):
    """The API server. The test advances its time."""

    def __init__(self, **deployments: int) -> None:
        """``deployments``: how many replicas each has, all ready."""
        self.stored: dict[tuple[Resource, Key], Document] = {}
        self.version = 0
        self.now = datetime(2026, 7, 1, 12, tzinfo=UTC)
        self.time = SimpleNamespace(now=lambda: self.now, last_correction=None)
        self.is_ready = True
        """Whether new pods become ready."""
        self.crash_at: tuple[int, bool] | None = None
        """At which write the process ends, and whether the write is made."""
        self.failure: ClusterFailure | None = None
        """The error that every request raises, if any."""
        self.eviction_failure: ClusterFailure | None = None
        self.writes = 0
        self.made = 0
        self.users = deployments
        self._pods: dict[str, list[str]] = {name: [] for name in deployments}
        self._store(NODES, _NODE, {"metadata": {}})
        for name, replicas in deployments.items():
            self._deploy(name, replicas)
        self.tick()
        self.least = dict(deployments)
        """How many pods of each were ready, at the least."""

    def _deploy(self, name: str, replicas: int) -> None:
        owner = {"kind": "Deployment", "name": name, "uid": name, "controller": True}
        spec = {"replicas": replicas, "selector": {"matchLabels": {"app": name}}}
        self._store(DEPLOYMENTS, Key(NAMESPACE, name), {"metadata": {"uid": name}, "spec": spec})
        metadata = {"uid": f"{name}-rs", "ownerReferences": [owner]}
        self._store(REPLICA_SETS, Key(NAMESPACE, f"{name}-rs"), {"metadata": metadata})

    def _store(self, resource: Resource, key: Key, document: Document) -> Document:
        self.version += 1
        metadata = {"name": key.name, "namespace": key.namespace} | document["metadata"]
        metadata["resourceVersion"] = str(self.version)
        self.stored[resource, key] = document = {**document, "metadata": metadata}
        return deepcopy(document)

    # --- what controllers and kubelets do -------------------------------------------------------

    def pods(self, name: str) -> list[Document]:
        known = (self.stored.get((PODS, Key(NAMESPACE, uid))) for uid in self._pods[name])
        return [deepcopy(pod) for pod in known if pod]

    def ready(self, name: str) -> int:
        return sum(bool(pod["status"]["conditions"]) for pod in self.pods(name))

    def replicas(self, name: str) -> int:
        return int(self.stored[DEPLOYMENTS, Key(NAMESPACE, name)]["spec"]["replicas"])

    def scale(self, name: str, replicas: int) -> None:
        """As a user."""
        deployment = self.stored[DEPLOYMENTS, Key(NAMESPACE, name)]
        spec = deployment["spec"] | {"replicas": replicas}
        self._store(DEPLOYMENTS, Key(NAMESPACE, name), deployment | {"spec": spec})

    def tick(self) -> None:
        """Kubernetes does its part."""
        self.now += timedelta(seconds=5)
        for name in self.users:
            pods = sorted(self.pods(name), key=_rank)
            for pod in pods[: max(len(pods) - self.replicas(name), 0)]:
                del self.stored[PODS, Key(NAMESPACE, pod["metadata"]["name"])]
            if hasattr(self, "least"):
                self.least[name] = min(self.least[name], self.ready(name))
            for _ in range(self.replicas(name) - len(pods)):
                self._make_pod(name)
        if self.is_ready:
            since = self.now.isoformat()
            for (resource, _), pod in self.stored.items():
                if resource is PODS and not pod["status"]["conditions"]:
                    ready = {"type": "Ready", "status": "True", "lastTransitionTime": since}
                    pod["status"]["conditions"] = [ready]
                    self.version += 1
                    pod["metadata"]["resourceVersion"] = str(self.version)

    def _make_pod(self, name: str) -> None:
        self.made += 1
        self._pods[name].append(f"{name}-rs-{self.made}")
        uid = f"{name}-rs-{self.made}"
        owner = {"kind": "ReplicaSet", "name": f"{name}-rs", "uid": f"{name}-rs"}
        metadata = {"uid": uid, "labels": {"app": name}, "annotations": {}}
        metadata["ownerReferences"] = [owner | {"controller": True}]
        document = {
            "metadata": metadata,
            "spec": {"nodeName": _NODE.name},
            "status": {"conditions": []},
        }
        self._store(PODS, Key(NAMESPACE, uid), document)

    # --- the client -----------------------------------------------------------------------------

    async def get(self, resource: Resource, key: Key) -> Document:
        await self._answer()
        if (resource, key) not in self.stored:
            raise NotFound(f"{resource} {key.name}")
        return deepcopy(self.stored[resource, key])

    async def answer_list(self, query: ListQuery) -> Listed:
        await self._answer()
        if query.resource is PODS and query.selector:
            return Listed(self.pods(query.selector.removeprefix("app=")), "")
        found = [each for (kind, _), each in self.stored.items() if kind is query.resource]
        return Listed(found, "")

    async def create(self, resource: Resource, namespace: str, document: Document) -> Document:
        key = Key(namespace, document["metadata"]["name"])
        if (resource, key) in self.stored:
            raise Conflict("it exists")
        return await self._write(resource, key, document)

    async def replace(
        self, resource: Resource, key: Key, document: Document, *, subresource: str = ""
    ) -> Document:
        stored = await self.get(resource, key)
        if stored["metadata"]["resourceVersion"] != document["metadata"]["resourceVersion"]:
            raise Conflict("it has changed")
        if subresource == "scale":
            document = stored | {"spec": stored["spec"] | document["spec"]}
        return await self._write(resource, key, document)

    async def apply(
        self, resource: Resource, key: Key, document: Mapping[str, Any], **_: str
    ) -> Document:
        if resource is CLUSTER_POLICIES:
            return self._store(resource, key, dict(document))
        stored = await self.get(resource, key)
        annotations = {"annotations": document["metadata"]["annotations"]}
        return await self._write(
            resource, key, stored | {"metadata": stored["metadata"] | annotations}
        )

    async def evict(self, _pod: Key, _uid: str, *, dry_run: bool, **_: object) -> None:
        assert dry_run
        await self._answer()
        if self.eviction_failure:
            raise self.eviction_failure

    async def _write(self, resource: Resource, key: Key, document: Document) -> Document:
        await self._answer()
        self.writes += 1
        number, is_made = self.crash_at or (0, False)
        if number == self.writes and not is_made:
            raise CrashError
        written = self._store(resource, key, document)
        if number == self.writes:
            raise CrashError
        return written

    async def _answer(self) -> None:
        await asyncio.sleep(0)
        if self.failure:
            raise self.failure

    def left(self) -> list[Document]:
        """What should not be left when nothing is replaced any more."""
        memory = self.stored.get((CONFIG_MAPS, STATE_CONFIG_MAP), {}).get("data")
        marked = [
            each
            for (resource, _), each in self.stored.items()
            if resource is PODS and each["metadata"]["annotations"]
        ]
        return [*([memory] if memory else []), *marked]


def _rank(pod: Document) -> tuple[bool, int]:
    """Who comes first is deleted first."""
    cost = pod["metadata"]["annotations"].get(DELETION_COST, 0)
    return bool(pod["status"]["conditions"]), int(cost)


class Leader:
    """One process, from when it leads to its end."""

    def __init__(self, world: World, patience: timedelta = timedelta(minutes=10)) -> None:
        self.world = world
        self.items = set[WorkItem]()
        self.told: dict[str, list[str]] = {}
        self.turns = dict[str, asyncio.Task[ReplacementProblem | None]]()
        self._wanted: tuple[str, ...] = ()
        core = add_on_context(world, enqueue=lambda item, _: self.items.add(item))
        self.registry = core.metrics.registry
        self.prompts = Mock(Prompts)
        self.reconciler = SurgeReconciler(
            SurgeSettings(STATE_CONFIG_MAP, self._respond, patience), core, self.prompts
        )
        self.states = self.reconciler._states
        self.is_watching = True
        """Without the watch, the test itself reports the events of pods."""
        self._watched = self._pods_and_pdbs()

    def _pods_and_pdbs(self) -> dict[tuple[Resource, Key], Document]:
        stored = self.world.stored.items()
        return {
            name: deepcopy(each) for name, each in stored if name[0] in (PODS, DISRUPTION_BUDGETS)
        }

    def watch(self) -> None:
        """Report the pods and PDBs that have changed since the last call."""
        before, self._watched = self._watched, self._pods_and_pdbs()
        for resource, key in before | self._watched:
            old, new = before.get((resource, key)), self._watched.get((resource, key))
            if old == new:
                continue
            if resource is DISRUPTION_BUDGETS:
                versions = [decode_pdb(each) for each in (old, new) if each]
                self.reconciler.on_pdb_change(key.namespace, versions)
            elif new:
                self.reconciler.on_pod_event(new)
            elif old:
                self.reconciler.on_pod_deleted(old["metadata"]["uid"])

    async def lead(self, pods: Iterable[str]) -> None:
        """Replace these pods, and settle what others have left. Raises CrashError."""
        self._wanted = tuple(pods)
        try:
            await self.reconciler.run_responder()
            for _ in range(MAX_ROUNDS):
                await self.work()
                self.world.tick()
                if not (self.items or self.reconciler._items):
                    return
            raise AssertionError(f"still at work after {MAX_ROUNDS} rounds")
        finally:
            for turn in self.turns.values():
                turn.cancel()
            await asyncio.gather(*self.turns.values(), return_exceptions=True)

    async def _respond(self, reconciler: SurgeReconciler, _: object) -> None:
        for uid in self._wanted:
            if (PODS, Key(NAMESPACE, uid)) in self.world.stored:
                turn = reconciler.replace(Key(NAMESPACE, uid), uid, self.world.now, self._tell(uid))
                self.turns[uid] = asyncio.create_task(turn)
        await asyncio.sleep(0)
        reconciler.resume()

    def _tell(self, uid: str) -> Any:
        async def tell(words: str) -> None:
            self.told.setdefault(uid, []).append(words)

        return tell

    async def work(self) -> None:
        """Look once at every Deployment that is at work."""
        for _ in range(10):  # turns look for their Deployments
            await asyncio.sleep(0)
        if self.is_watching:
            self.watch()
        for item in sorted(self.items | self.reconciler._items):
            self.items.discard(item)
            try:
                await self.reconciler.run(item)
            except ClusterFailure:
                self.items.add(item)
