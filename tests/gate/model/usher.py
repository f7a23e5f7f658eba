"""Runs Usher for the hold models: two webhook replicas and a controller, in virtual time."""

import asyncio
import random
from contextlib import nullcontext, suppress
from dataclasses import replace
from datetime import timedelta
from functools import partial

import msgspec
import pytest
from cachetools import TTLCache

from cli.manifests.sources import Source
from cli.status.as_json import overview_json
from cli.status.from_dump import overview_of_dump
from cluster.admission import facts
from cluster.leases.leader_election import ElectionTimings
from controller import app
from controller.add_ons import policy_status as policies
from controller.add_ons.surge import responder as surge_responder
from controller.add_ons.surge.reconciler import SurgeSettings
from controller.add_ons.wait_responder import http_probe
from controller.metrics import Metrics
from drain.objects.key import Key
from rules.rule_parts.installation import WITHOUT_CHART
from tests.fakes import virtual_time
from tests.fakes.hold_cluster import NodeLink, instant
from tests.fakes.stateful_set_cluster import HOLDS, Replica
from tests.gate.model.clock_rule import DAY

LEASE_RETRY = 10
SURGE_STATE = Key("usher-system", "usher-controller-surge")


class Usher:
    """With ``restarts``, each process restarts every few minutes. ``loss`` is as for a Link."""

    def __init__(
        self,
        world,
        *,
        cap,
        patience,
        pauses=True,
        probes=True,
        lease=None,
        restarts=False,
        loss=0.0,
    ):
        self._world, self._restarts, self._loss = world, restarts, loss
        self.pauses = pauses
        self._settings = app.Settings(
            None,
            "controller",
            lease,
            ElectionTimings(60, 40, LEASE_RETRY),
            workers=2,
            stand_down=False,
            installation=replace(WITHOUT_CHART, wait_limit=timedelta(seconds=cap), probes=probes),
            gate_patience=timedelta(seconds=patience),
            annotate_held_nodes=pauses,
        )
        self._replicas = {}

    async def answer(self, user, pod, uid=""):
        """Ask the gate about a ``pods/eviction`` call. Return its denial, or ""."""
        replicas = list(self._replicas.values())
        ready = [each for each in replicas if not each.gate.not_ready_reason()]
        status = await self._world.chance.choice(ready or replicas).answer(user, pod, uid)
        return status.get("message", "")

    async def run_gates(self):
        await asyncio.gather(self._run_gate(0), self._run_gate(1))

    def enable_surge(self):
        """The controller then needs a ``link_type`` that serves Deployments."""
        surges = SurgeSettings(SURGE_STATE, surge_responder.run, has_autoscalers=False)
        self._settings = replace(self._settings, surges=surges)

    async def run_controller(self, evict=None, link_type=NodeLink):
        """``evict`` replaces the controller's ``pods/eviction`` call."""
        while True:
            link = link_type(self._world, self._loss)
            link.evict = evict or link.evict
            await self._until_restart(
                app.Controller(link, self._settings, Metrics()).watch_and_reconcile()
            )

    async def _run_gate(self, number):
        installed = self._settings.installation
        options = {"probes": installed.probes, "wait_limit": installed.wait_limit}
        while True:
            self._replicas[number] = Replica(self._world, self._loss, controller="usher", **options)
            await self._until_restart(self._replicas[number].gate.run())

    async def _until_restart(self, work):
        seconds = self._world.chance.uniform(60, 400) if self._restarts else None
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await work


async def run_until(time, work):
    with suppress(TimeoutError):
        async with asyncio.timeout_at(time):
            await work


def wait_in_status(world, name):
    """Return the field ``wait`` that ``usher status -o json`` prints for a pod, or None."""
    store = world.store
    pod = store.pods[name]
    related = (*store.requests.values(), *store.evictions.values())
    items = [pod, *(each for each in related if each["spec"]["target"]["pod"]["name"] == name)]
    if hold := store.stored[HOLDS].get(pod["metadata"]["uid"]):
        items.append(hold)
    dump = msgspec.json.encode({"apiVersion": "v1", "kind": "List", "items": items})
    source = Source("dump", content=dump)
    overview = overview_of_dump(source, (), "", instant(world.seconds))
    return next((each["wait"] for each in overview_json(overview)["pods"]), None)


def play(seed, model):
    """Return the result of ``model.play()``. ``model.is_busy(pod)`` answers the probes."""

    async def ask(_session, name):
        await asyncio.sleep(0.01)
        return "it answered 503" if model.is_busy(name) else ""

    async def main():
        with pytest.MonkeyPatch.context() as patch:
            clock = asyncio.get_running_loop().time
            patch.setattr(facts, "TTLCache", partial(TTLCache, timer=clock))
            patch.setattr(policies, "COUNT_SECONDS", DAY)  # their status only informs
            patch.setattr(http_probe, "probe_session", nullcontext)
            patch.setattr(http_probe, "probe_url", lambda pod, _: pod["metadata"]["name"])
            patch.setattr(http_probe, "ask", ask)
            return await model.play()

    random.seed(seed)  # the product's jitter
    return virtual_time.run(main(), "controller", "cluster", "webhook")
