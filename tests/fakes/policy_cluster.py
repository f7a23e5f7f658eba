"""A client for what ``/mutate`` reads. Watches never get their first list, so reads are direct."""

import asyncio
from dataclasses import dataclass, field

from cluster.client import Page
from cluster.failures import NotFound
from tests.fakes.steady_connection import SteadyConnection


@dataclass
class PolicyCluster(SteadyConnection):
    policies: dict[str, list] = field(default_factory=dict)
    """By namespace; "" for those of the cluster."""
    labels: dict[str, str] = field(default_factory=dict)
    native: bool = False
    is_served: bool = True
    failure: Exception | None = None
    seconds: float = 0
    """How long each read takes."""
    asked: list[str] = field(default_factory=list)
    watched: list[str] = field(default_factory=list)
    first_list: asyncio.Event = field(default_factory=asyncio.Event)
    """Once it is set, the watches' lists get a 404."""

    async def ask(self, what):
        self.asked.append(what)
        await asyncio.sleep(self.seconds)
        if self.failure:
            raise self.failure

    async def pages(self, _resource, namespace=""):
        await self.ask(f"policies {namespace}".rstrip())
        if not self.is_served:
            raise NotFound("not found")
        yield Page(self.policies.get(namespace, []), "1")

    async def get(self, _resource, key, **_):
        await self.ask(f"labels {key.name}")
        return {"metadata": {"labels": self.labels}}

    async def is_built_in(self, _resource):
        await self.ask("native")
        return self.native

    async def encoded_pages(self, resource, *_, **__):
        self.watched.append(resource.name)
        await self.first_list.wait()
        raise NotFound("not found")
        yield
