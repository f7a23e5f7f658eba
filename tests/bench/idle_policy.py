"""The controller's memory with and without a keepAvailable policy that selects every pod.

Usage: ``python -m tests.bench.idle_policy``. No drain runs. Each case has a process of its own, in
which a whole controller leads, on the simulated cluster of ``tests.controller.memory``.
"""

import argparse
import asyncio
import multiprocessing
from concurrent.futures import ProcessPoolExecutor

import msgspec
import yaml

from cluster.failures import NotFound
from cluster.resources import CLUSTER_POLICIES, NAMESPACES, PODS
from controller.add_ons.surge.reconciler import SurgeSettings
from controller.app import Controller, Settings
from controller.metrics import Metrics
from drain.objects.key import Key
from tests.controller import memory
from tests.fakes.lists import Listed
from tests.patience import PATIENCE
from tools import ROOT

TARGET = 1.1
_PAIRS = 1000
_VERSION = str(10**9)


def _stored(name, document):
    metadata = {"name": name, "uid": name, "resourceVersion": "1", "generation": 1}
    return msgspec.Raw(msgspec.json.encode(document | {"metadata": metadata}))


class Cluster(memory.Cluster):
    """Also has the pods' namespaces and the given policies, and accepts a policy's status."""

    def __init__(self, pods, policies):
        super().__init__(pods, _PAIRS)
        namespaces = {memory.pod(number)["metadata"]["namespace"] for number in range(1000)}
        self._objects = {
            NAMESPACES: [_stored(name, {}) for name in namespaces],
            CLUSTER_POLICIES: [_stored(each["metadata"]["name"], each) for each in policies],
        }
        self.statuses = asyncio.Queue()

    async def answer_list(self, query):
        if query.resource in self._objects:
            return Listed(self._objects[query.resource], _VERSION)
        return await super().answer_list(query)

    async def version(self, _resource):
        return _VERSION

    async def get(self, _resource, key, **_):
        raise NotFound(key.name)

    async def apply(self, resource, key, document, **_):
        assert resource == CLUSTER_POLICIES
        self.statuses.put_nowait(document["status"])
        return _stored(key.name, {})


async def _respond_to_nothing(*_):
    await asyncio.Event().wait()


async def _run_controller(pods, policies):
    cluster = Cluster(pods, policies)
    surges = SurgeSettings(Key("usher-system", "surge"), _respond_to_nothing)
    settings = Settings(None, "me", None, stand_down=False, surges=surges)
    controller = Controller(cluster, settings, Metrics())
    async with asyncio.timeout(5 * PATIENCE), asyncio.TaskGroup() as tasks:
        running = tasks.create_task(controller.watch_and_reconcile())
        while not controller._is_active:  # noqa: ASYNC110 - it has no event for this
            await asyncio.sleep(0.1)
        for _ in policies:
            status = await cluster.statuses.get()
            assert status["matchedPods"] == pods, status
        for _ in range(memory.LISTS - 1):
            for informer in controller._own_informers:
                await informer._list()
        running.cancel()


def peak_mib(pods, policies):
    memory._MAKE[PODS] = memory.varied_pod
    asyncio.run(_run_controller(pods, policies))
    return memory._mib("VmHWM")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pods", type=int, default=150_000)
    pods = parser.parse_args().pods
    policy = yaml.safe_load((ROOT / "examples/policies/keep-available.yaml").read_bytes())
    context = multiprocessing.get_context("spawn")
    with ProcessPoolExecutor(1, context, max_tasks_per_child=1) as processes:
        without, with_policy = processes.map(peak_mib, (pods, pods), ([], [policy]))
    print(f"{pods:,} pods: {without:.0f} MiB without a policy, {with_policy:.0f} MiB with it")
    print(f"ratio {with_policy / without:.3f} (target: at most {TARGET})")


if __name__ == "__main__":
    main()
