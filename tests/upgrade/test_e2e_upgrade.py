"""A node pool upgrade with every feature at once, judged by an observer that is not Usher.

``USHER_UPGRADES=10`` runs ten seeds instead of one. A failure prints the timeline and the logs.
"""

import os
import time
from contextlib import contextmanager
from functools import partial
from types import SimpleNamespace

import pytest

from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.upgrade.installation import installed
from tests.upgrade.observer import SKIPPED, label, node
from tests.upgrade.pool import Pool

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

SEEDS = range(int(os.environ.get("USHER_UPGRADES", "1")))


@pytest.fixture(scope="module")
def cluster():
    with installed() as cluster:
        yield cluster


class Upgrade:
    def __init__(self, pool, folder):
        self.pool, self.observer, self.folder = pool, pool.observer, folder
        self.drains = []

    def start(self, tool, name, *flags):
        self.observer.note(f"{tool.__name__} {name}")
        target = SimpleNamespace(cluster=self.pool.cluster, name=name)
        self.drains.append(tool(target, self.folder, *flags))
        return self.drains[-1]

    def has_observer_caught_up(self):
        existing = {pod["metadata"]["uid"] for pod in self.pool.list("pods")}
        return self.observer.pods.keys() <= existing

    def drain(self, nodes):
        """Drain three nodes at once. One drain is killed, and the other tool continues it."""
        chance, selector = self.pool.chance, f"--pod-selector=!{SKIPPED}"
        tools = [KubectlDrain, UsherDrain, chance.choice([KubectlDrain, UsherDrain])]
        chance.shuffle(tools)
        self.observer.begin(nodes)
        for each in nodes:  # as upgrade tools do, or a pod could move to a node of the same batch
            self.pool.patch(f"/api/v1/nodes/{each}", {"spec": {"unschedulable": True}})
        running = {n: self.start(tool, n, selector) for tool, n in zip(tools, nodes, strict=True)}
        kill_time = time.monotonic() + chance.uniform(6, 12)

        def has_progressed(removed):
            nonlocal kill_time
            self.pool.work()
            if kill_time and time.monotonic() > kill_time:
                kill_time, first = None, running[nodes[0]]
                if not first.has_ended():
                    first.kill()
                    other = UsherDrain if tools[0] is KubectlDrain else KubectlDrain
                    running[nodes[0]] = self.start(other, nodes[0], selector)
            return len(self.observer.removed) > removed or have_ended()

        def have_ended():
            return all(each.has_ended() for each in running.values())

        while not have_ended():
            eventually(partial(has_progressed, len(self.observer.removed)), "another pod leaves")
        for each in running.values():
            each.wait()
        self.observer.check_drained(self.pool.list("pods"))
        eventually(self.has_observer_caught_up, "the observer has seen every removal")
        for each in nodes:
            self.pool.patch(f"/api/v1/nodes/{each}", {"spec": {"unschedulable": False}})


@contextmanager
def upgrading(cluster, seed, folder):
    pool = Pool(cluster, seed)
    upgrade = Upgrade(pool, folder)
    try:
        with pool.running():
            yield upgrade
    finally:
        for each in upgrade.drains:
            each.kill()
        print(*pool.observer.timeline, *(each.text for each in upgrade.drains), sep="\n")
        for part in ("webhook", "controller", "responder"):
            lines = (cluster.plane.folder / f"{part}.log").read_text().splitlines()
            print(*(line for line in lines if pool.namespace in line), sep="\n")


@pytest.mark.parametrize("seed", SEEDS)
def test_upgrade_keeps_the_invariants(cluster, seed, tmp_path):
    with upgrading(cluster, seed, tmp_path) as upgrade:
        pool, observer = upgrade.pool, upgrade.observer
        originals = {uid for uid, pod in observer.pods.items() if label(pod, "app") != "job"}
        upgrade.drain(pool.nodes[:3])
        upgrade.drain(pool.nodes[3:])
        try:
            eventually(lambda: not pool.leftovers(), "the workloads are as before")
        finally:
            observer.note(f"leftovers: {pool.leftovers()}")
        observer.check_reports([each.text for each in upgrade.drains], pool.list("events"))
        assert observer.violations == []
        assert {label(observer.pods[uid], "app") for uid in originals & observer.pods.keys()} == {
            "agent"
        }


def test_observer_reports_a_drain_that_bypasses_usher(cluster, tmp_path):
    with upgrading(cluster, 0, tmp_path) as upgrade:
        pool, observer = upgrade.pool, upgrade.observer
        nodes = pool.nodes  # also any empty one, or the replacements would land there
        observer.begin(nodes)
        upgrade.start(KubectlDrain, nodes[0], *nodes[1:], "--disable-eviction").wait()
        eventually(lambda: not any(map(node, observer.pods.values())), "the observer has caught up")
        observer.check_reports([upgrade.drains[0].text], pool.list("events"))
        assert {invariant for invariant, _ in observer.violations} == {1, 2, 3, 4}
