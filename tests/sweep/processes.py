"""Runs Usher's real processes, each with its real client, on the simulated network."""

import asyncio
import time
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import aiohttp
import click
import pytest
from cachetools import TTLCache
from kubernetes_asyncio import client
from usher_responder import respond, responder
from usher_responder._client import ClusterEvictions

from cli.connection.clients import connect
from cli.drain.options import DrainOptions
from cli.drain.running import DrainRun
from cli.forecast.reading.targets import find_nodes
from cluster import clock
from cluster.admission.lookups import open_lookup_client
from cluster.client import Cluster
from cluster.connection import transport
from cluster.failures import ClusterFailure
from controller.add_ons.surge import responder as surge_responder
from controller.add_ons.surge.reconciler import SurgeSettings
from controller.app import Controller, Settings
from controller.metrics import Metrics
from rules.catalog import GUARDS
from rules.evaluate import EnforcementPolicy
from rules.rule import Enforcement
from tests.builders.webhook import wire_webhook
from tests.fakes.gate_cluster import FAILOVER
from tests.fakes.hold_cluster import instant
from tests.fakes.stateful_set_cluster import LEASE
from tests.gate.model.usher import SURGE_STATE
from tests.sweep.session import ADDRESS, FixedConfiguration, Session
from tests.sweep.users import CONTROLLER, DRAIN, RESPONDER
from webhook.gate.decision import GateMode
from webhook.settings import WebhookSettings

PACKAGES = ("certs", "cli", "cluster", "controller", "webhook", "usher_responder")
_PROBE_SECONDS = 0.25
_CLUSTER_ERROR = 3
"""The exit code of a command that the cluster has failed."""


@contextmanager
def connected_to(network):
    """Send all requests to ``network``, and replace the clocks that virtual time does not reach."""
    now = asyncio.get_running_loop().time

    def init_rest_client(rest_client, _configuration):
        """The library's own loads the system's CAs, which takes longer than a trial."""
        rest_client.proxy = rest_client.proxy_headers = rest_client.server_hostname = None
        rest_client.pool_manager = Session(network)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(aiohttp, "ClientSession", partial(Session, network))
        patch.setattr(client.rest.RESTClientObject, "__init__", init_rest_client)
        patch.setattr(transport, "Configuration", FixedConfiguration)
        patch.setattr(clock, "now", lambda: instant(now()))
        defaults = TTLCache.__init__.__defaults__
        with_virtual_time = tuple(now if each is time.monotonic else each for each in defaults)
        patch.setattr(TTLCache.__init__, "__defaults__", with_virtual_time)
        yield


async def run_webhook(admission, ready, gate_mode=GateMode.HOLD):
    """Answer reviews from the first readiness on. A fault is too short to fail enough probes."""
    settings = WebhookSettings(certificate=Path(), key=Path(), gate=gate_mode, leases=(LEASE,))
    policy = EnforcementPolicy(
        dict.fromkeys(GUARDS, Enforcement.DENY), controllers=frozenset({CONTROLLER})
    )
    async with open_lookup_client(None, {}) as lookups, asyncio.TaskGroup() as group:
        reviews, gate, jobs = wire_webhook(settings, policy, lookups)
        for job in jobs:
            group.create_task(job())
        while gate.not_ready_reason():  # noqa: ASYNC110 - a readiness probe polls
            await asyncio.sleep(_PROBE_SECONDS)
        routes = reviews.application().router.routes()
        admission.handlers = {each.resource.canonical: each.handler for each in routes}
        ready.set()


async def run_controller(*, has_surge, identity="controller"):
    surges = SurgeSettings(SURGE_STATE, surge_responder.run) if has_surge else None
    settings = Settings(None, identity, LEASE, workers=2, surges=surges)
    async with Cluster(None, CONTROLLER) as cluster:
        await Controller(cluster, settings, Metrics()).watch_and_reconcile()


async def run_responder(work, undo):
    failover = responder(FAILOVER)(work)
    failover.on_cancel(undo)
    failover.on_pod_stays(undo)
    async with client.ApiClient(client.Configuration(ADDRESS)) as api:
        api.user_agent = RESPONDER
        await respond(failover, evictions=ClusterEvictions(client.CustomObjectsApi(api), None))


async def run_usher_drain(node):
    """Return the command's exit code."""
    drain = DrainRun(DrainOptions(nodes=(node,), lease=LEASE).settings())
    try:
        async with connect(None, DRAIN) as cluster:
            return await drain.run(cluster, await find_nodes(cluster, [node], ""))
    except ClusterFailure:
        return _CLUSTER_ERROR
    except click.ClickException as error:
        return error.exit_code
