"""A ready server imports nothing more, so no import can delay or fail its work."""

import asyncio

import pytest

from cli.servers.module_loader import UNUSED
from rules.catalog import GUARDS
from rules.model.policies import SURGE_RESPONDER
from tests.builders.reviews import review
from tests.builders.served_objects import NAMESPACE
from tests.cluster.authority import HOST
from tests.fakes.stateful_set_cluster import LEASE
from tests.gate.model.availability_schedules import LONG_LIMIT, WorkloadSpec
from tests.needs import needs_linux
from tests.patience import PATIENCE
from tests.sweep import judges
from tests.sweep.clients import NODE, Client
from tests.sweep.messages import parse_request
from tests.sweep.real_processes import POLL_SECONDS, SceneLoop, running_pod
from tests.sweep.scenes import Scene
from tests.sweep.trial import Trial
from tests.sweep.users import ADMINISTRATOR, CONTROLLER
from tools.controlplane.ports import free_port

pytestmark = [pytest.mark.slow, needs_linux("a server's restart in a pod")]

_SCENE = Scene(
    act=None,
    workloads=(
        WorkloadSpec("web", "Deployment", (NODE,), LONG_LIMIT, startup=1),
        WorkloadSpec("requested", "StatefulSet", (NODE,), LONG_LIMIT),
    ),
    waits={"web": {"atMost": "1h", "keepAvailable": True}},
)
_SECRET = ("usher-system", "usher-tls")
_MISSPELLED = {
    "apiVersion": "lifecycle.k8s.io/v1alpha1",
    "kind": "EvictionRequest",
    "metadata": {"name": "misspelled"},
    "spec": {"requester": "example.com/upgrade", "intent": "Evicton", "taget": {}},
}
_POLICY = {
    "apiVersion": "usher.dev/v1alpha1",
    "kind": "ResponderPolicy",
    "metadata": {"name": "nights", "namespace": NAMESPACE, "generation": 1},
    "spec": {
        "podSelector": {"matchLabels": {"app": "other"}},
        "responders": [{"name": "surge.usher.dev/replase", "priority": 1000}],
        "wait": {
            "atMost": "1h",
            "windows": [{"from": "02:00", "for": "3h", "timeZone": "Europe/Berlin"}],
        },
    },
}
"""Its review needs the time zones, and a suggestion for the misspelled responder."""


async def _restarted_agent(pod):
    """Return an agent that has found valid certificates, and so has issued none."""
    command = ("certs", "agent", f"--name={HOST}", "--dir=certs", f"--secret={'/'.join(_SECRET)}")
    first = await pod.start(*command)
    await first.wait_until_ready()
    await first.stop()
    return await pod.start(*command)


async def _start_servers(pod, trial):
    port = free_port()
    certs = await _restarted_agent(pod)
    controller = await pod.start("controller", "--surge", f"--lease-namespace={LEASE.namespace}")
    webhook = await pod.start(
        "serve",
        *(f"--bind={HOST}", f"--port={port}", "--gate=hold", f"--lease={'/'.join(LEASE)}"),
        *(
            "--tls-cert=server.pem",
            "--tls-key=server.pem",
        ),  # the agent's is valid in the scene's time
        *(f"--controllers={CONTROLLER}", "--surge", "--pod-policies"),
        *(f"--enforce={guard}=deny" for guard in GUARDS),
    )
    trial.network.server.admission.handlers = pod.webhook_handlers(port)
    return {"certs": certs, "controller": controller, "webhook": webhook}


async def _review_and_evict(trial):
    client, (drained, requested) = Client(trial.network), trial.pods
    assert await client.preview_pod()
    path = f"/apis/{_MISSPELLED['apiVersion']}/namespaces/{NAMESPACE}/evictionrequests"
    denial = await trial.network.send(parse_request(ADMINISTRATOR, "POST", path, _MISSPELLED))
    assert "denied the request" in denial.body["message"]
    await client.request_eviction(requested)
    await client.drain([drained])
    while any(judges.unfinished_work(trial)):  # noqa: ASYNC110 - other processes do the work
        await asyncio.sleep(POLL_SECONDS)
    assert len(trial.storage.listed("evictions")) == len(trial.pods)


async def _review_policy(trial):
    kind, webhook = ("usher.dev", "v1alpha1", "ResponderPolicy"), "policies.validate.usher.dev"
    document = review("CREATE", _POLICY, None, kind=kind, resource="responderpolicies")
    answer = await trial.network.server.admission._call(webhook, "/validate", PATIENCE, document)
    assert SURGE_RESPONDER in "".join(answer["warnings"])
    trial.storage.save("responderpolicies", _POLICY)


async def _replace_authority(trial):
    """Remove the CA's key, as ``usher certs rotate`` does, and wait for a new one."""
    secret = trial.storage.lookup("secrets", *_SECRET)
    trial.storage.save("secrets", secret | {"data": secret["data"] | {"ca.key": ""}})
    while not trial.storage.lookup("secrets", *_SECRET)["data"].get("ca.key"):  # noqa: ASYNC110
        await asyncio.sleep(POLL_SECONDS)


async def _imports_after_readiness(folder):
    trial = Trial(_SCENE, None)
    async with running_pod(trial.network, folder) as pod, asyncio.timeout(PATIENCE):
        servers, counts = await _start_servers(pod, trial), {}
        for name, server in servers.items():
            await server.wait_until_ready()
            counts[name] = len(server.imports)
            assert "aiohttp.web" in server.imports
            assert set(UNUSED) & set(server.imports) == set()
        await _review_policy(trial)
        await _review_and_evict(trial)
        await _replace_authority(trial)
        for server in servers.values():
            assert await server.answers("/livez")
            assert await server.answers("/metrics")
        return {name: server.imports[counts[name] :] for name, server in servers.items()}


def test_ready_servers_import_nothing_for_reviews_evictions_and_passes(tmp_path):
    imports = asyncio.run(_imports_after_readiness(tmp_path), loop_factory=SceneLoop)
    assert imports == {"certs": [], "controller": [], "webhook": []}
