"""The chart's default objects and the real process of the certificate agent, in virtual time."""

import asyncio
import random
from collections import Counter
from functools import cache, partial
from pathlib import Path

import pytest
import yaml
from structlog.testing import capture_logs

from certs.agent import Agent, AgentSettings
from certs.injection import ConfigurationRef
from cli.certs import agent
from cli.certs.location import StoreLocation
from cluster.client import Cluster
from cluster.installation.registration.client import RegistrationClient
from cluster.installation.registration.webhooks import KINDS
from drain.objects.key import Key
from tests.builders.served_objects import NAMESPACE
from tests.fakes import virtual_time
from tests.fakes.hold_cluster import BEGIN
from tests.sweep import processes
from tests.sweep.scenes import Scene
from tests.sweep.trial import Trial
from tests.sweep.users import CERTS

SECRET = Key("usher-system", "usher-tls")
_NAMES = ("usher.usher-system.svc",)
_POLICY_KINDS = {
    "ValidatingAdmissionPolicy": "validatingadmissionpolicies",
    "ValidatingAdmissionPolicyBinding": "validatingadmissionpolicybindings",
}
_BASE = Path(__file__).parents[2] / "charts" / "kustomize" / "base"


@cache
def _documents():
    return list(yaml.load_all((_BASE / "webhooks.yaml").read_bytes(), yaml.CSafeLoader))


@cache
def configurations():
    """Return the webhook configurations of a default installation."""
    resources = {kind: resource for resource, kind in KINDS.items()}
    return {
        ConfigurationRef(resources[each["kind"]], each["metadata"]["name"]): each
        for each in _documents()
        if each["kind"] in resources
    }


class Installation:
    def __init__(self, folder):
        trial = Trial(Scene(act=None), None)
        self.storage, self.network, self.folder = trial.storage, trial.network, folder
        self.logs, self.tasks = [], []
        # The simulated server passes on no warnings, so the agent must not test the gate.
        self.storage.remove("namespaces", NAMESPACE)
        for target in configurations():
            self.apply(target)
        for each in _documents():
            if resource := _POLICY_KINDS.get(each["kind"]):
                self.storage.save(resource, each)
        metadata = {"namespace": SECRET.namespace, "name": "usher"}
        self.storage.save("services", {"metadata": metadata, "spec": {"ports": [{"port": 443}]}})
        metadata = metadata | {"labels": {"kubernetes.io/service-name": "usher"}}
        self.storage.save("endpointslices", {"metadata": metadata, "endpoints": [{}]})

    def apply(self, target):
        """Store a webhook configuration as the chart has it, without caBundles."""
        self.storage.save(target.resource.name, configurations()[target])

    def is_injected(self, target):
        webhooks = self.storage.lookup(target.resource.name, "", target.name)["webhooks"]
        return all(each["clientConfig"].get("caBundle") for each in webhooks)

    def start(self, process):
        self.tasks.append(asyncio.create_task(process))

    def start_agent(self, name="certs", secret=SECRET, **settings):
        """Start an agent, and return the directory of its key pair."""
        directory = self.folder / name
        process = agent.AgentProcess(
            StoreLocation(secret, directory, partial(Cluster, None, CERTS), (*configurations(),)),
            AgentSettings(_NAMES, **settings),
            health_bind=(),
            health_port=None,
            connect=partial(RegistrationClient, None, CERTS),
        )
        self.start(process._open_and_run())
        return directory

    async def count_requests(self, seconds):
        """Let this time pass, and return the number of its requests, by kind."""
        first = len(self.network.exchanges)
        await asyncio.sleep(seconds)
        return Counter(each.request.kind for each in self.network.exchanges[first:])

    @property
    def warnings(self):
        return [each["event"] for each in self.logs if each["log_level"] in ("warning", "error")]


def run(test, folder):
    """Return the result of ``test(installation)``."""

    async def main():
        loop = asyncio.get_running_loop()
        await asyncio.sleep(BEGIN - loop.time())
        installation = Installation(folder)
        with (
            processes.connected_to(installation.network),
            capture_logs() as installation.logs,
            pytest.MonkeyPatch.context() as patch,
        ):
            patch.setitem(Agent.__init__.__kwdefaults__, "steady", loop.time)
            patch.setattr(agent, "_run_until_signal", lambda work: work)
            try:
                return await test(installation)
            finally:
                for task in installation.tasks:
                    task.cancel()
                ends = await asyncio.gather(*installation.tasks, return_exceptions=True)
                assert all(isinstance(each, asyncio.CancelledError) for each in ends), ends

    random.seed(0)  # the product's jitter
    return virtual_time.run(main(), *processes.PACKAGES)
