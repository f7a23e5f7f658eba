"""A client for what ``/mutate`` reads. Watches never get their first list, so reads are direct."""

import asyncio
from collections.abc import MutableSequence, Sequence
from dataclasses import dataclass, field

from cluster.failures import NotFound
from cluster.responses.listing import as_document
from tests.fakes.lists import FakeLists, Listed
from tests.fakes.steady_connection import SteadyConnection


@dataclass
class PolicyCluster(SteadyConnection, FakeLists):
    policies: dict[str, Sequence] = field(default_factory=dict)
    """By namespace; "" for those of the cluster."""
    labels: dict[str, str] = field(default_factory=dict)
    native: bool = False
    is_served: bool = True
    failure: Exception | None = None
    seconds: float = 0
    """How long each read takes."""
    asked: MutableSequence[str] = field(default_factory=list)
    watched: MutableSequence[str] = field(default_factory=list)
    first_list: asyncio.Event = field(default_factory=asyncio.Event)
    """Once it is set, the watches' lists get a 404."""

    async def ask(self, what):
        self.asked.append(what)
        await asyncio.sleep(self.seconds)
        if self.failure:
            raise self.failure

    def list(self, resource, model, *arguments, **options):
        """A direct read lists documents, and a watch lists cache entries."""
        lists = super() if model is as_document else _WatchLists(self)
        return lists.list(resource, model, *arguments, **options)

    async def answer_list(self, query):
        await self.ask(f"policies {query.namespace}".rstrip())
        if not self.is_served:
            raise NotFound("not found")
        return Listed(self.policies.get(query.namespace, []))

    async def get(self, _resource, key, **_):
        await self.ask(f"labels {key.name}")
        return {"metadata": {"labels": self.labels}}

    async def is_built_in(self, _resource):
        await self.ask("native")
        return self.native


@dataclass
class _WatchLists(FakeLists):
    cluster: PolicyCluster

    async def answer_list(self, query):
        self.cluster.watched.append(query.resource.name)
        await self.cluster.first_list.wait()
        raise NotFound("not found")
