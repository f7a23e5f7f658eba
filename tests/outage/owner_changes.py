"""Drains during which a workload's owner changes it, with the real workload controllers."""

import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from tests.cli.check.pools import Pool, is_ready
from tests.e2e.waiting import eventually
from tests.gate.tools import KubectlDrain
from tests.outage.history import recording
from tests.outage.node_bound import evict, protect
from tools.controlplane.fake_kubelet import START_SECONDS, STOP_SECONDS

AT_MOST_SECONDS = 200
_APP = "web"
_SLOW = {START_SECONDS: "8", STOP_SECONDS: "12"}


class ChangingPool(Pool):
    """One workload on a cordoned node, and a node for its replacements."""

    def __init__(self, cluster, kind, replicas):
        super().__init__(cluster)
        self.kind = kind
        self.add_node()
        self.deploy(_APP, replicas, kind=kind, annotations=_SLOW)
        self.old_pods = self.pods(_APP)
        self.add_node()
        self.cordon(self.nodes[0])
        self.wait_for_scheduler()
        self.age_pods()

    def holds(self):
        return self.call("GET", self.path("evictionholds"))["items"]

    def evict_last_pod(self):
        """In a StatefulSet, that is the pod which a scale-down removes."""
        pod = self.old_pods.pop()
        eventually(lambda: evict(self, pod).ok, "the first pod is evicted")

    def scale(self, replicas):
        self.call("PATCH", self.path(self.kind, _APP) + "/scale", {"spec": {"replicas": replicas}})

    def restart(self):
        annotations = {"kubectl.kubernetes.io/restartedAt": "now"}
        change = {"spec": {"template": {"metadata": {"annotations": annotations}}}}
        self.call("PATCH", self.path(self.kind, _APP), change)

    def recreate(self, replicas):
        """The old pods stay until the new workload has adopted them."""
        path = self.path(self.kind, _APP)
        self.call("DELETE", f"{path}?propagationPolicy=Orphan")
        eventually(lambda: self.cluster.api("GET", path).code == 404, "the workload is deleted")
        self.create(_APP, replicas, kind=self.kind, annotations=_SLOW)

    def scale_away_next_pod(self, replicas):
        """Between two retries, scale down so that the pod goes that could be evicted next."""
        waiting = [pod for pod in self.old_pods if not evict(self, pod).ok]
        assert waiting == self.old_pods

        def may_go(pod):
            is_whole = sum(map(is_ready, self.pods(_APP))) > replicas
            return is_whole and evict(self, pod, "?dryRun=All").ok

        pod = eventually(lambda: next(filter(may_go, waiting), None), "the next pod may go")
        path = self.path("pods", pod["metadata"]["name"])
        cost = {"controller.kubernetes.io/pod-deletion-cost": "-1"}
        self.call("PATCH", path, {"metadata": {"annotations": cost}})
        self.scale(replicas)
        eventually(lambda: not is_ready(self.call("GET", path)), "the scale-down deletes that pod")


class Change(NamedTuple):
    """What the owner does just after the first pod's eviction."""

    kind: str
    replicas: int
    apply: Callable[[ChangingPool], None]
    may_delete_later: bool = False
    """Whether the owner can delete a pod of its own just after a further eviction."""


def _scale(kind, before, after):
    return Change(kind, before, partial(ChangingPool.scale, replicas=after))


CHANGES = {
    "StatefulSet, 4 to 3": _scale("statefulsets", 4, 3),
    "StatefulSet, 4 to 2": _scale("statefulsets", 4, 2),
    "StatefulSet, 3 to 4": _scale("statefulsets", 3, 4),
    "StatefulSet, restart": Change("statefulsets", 3, ChangingPool.restart, may_delete_later=True),
    "StatefulSet, created again with 3": Change(
        "statefulsets", 4, partial(ChangingPool.recreate, replicas=3)
    ),
    "Deployment, 4 to 3": _scale("deployments", 4, 3),
    "Deployment, 4 to 3 at a turn": Change(
        "deployments", 4, partial(ChangingPool.scale_away_next_pod, replicas=3)
    ),
    "Deployment, 4 to 2": _scale("deployments", 4, 2),
    "Deployment, 3 to 6": _scale("deployments", 3, 6),
    "Deployment, restart": Change("deployments", 4, ChangingPool.restart, may_delete_later=True),
}


class Outcome(NamedTuple):
    fewest_ready: int
    seconds: int
    has_reached_limit: bool


def keep_available(pool):
    protect(pool, _APP, atMost=f"{AT_MOST_SECONDS}s", keepAvailable=True)


def add_pdb(pool):
    pool.budget(_APP, maxUnavailable="25%")


def play(pool, change, folder):
    with recording(pool) as history:
        pool.evict_last_pod()
        began = time.monotonic()
        change.apply(pool)
        drain = KubectlDrain(pool.node(0), folder, f"--timeout={AT_MOST_SECONDS + 60}s")
        while not drain.has_ended():
            time.sleep(0.5)
        drain.wait()
        seconds = round(time.monotonic() - began)
        pool.wait_for_workload(_APP, pool.kind)
        history.catch_up(pool, _APP)
    has_reached_limit = any(
        history.deletion_times[uid] >= min(limits) for uid, limits in history.hold_limits.items()
    )
    return Outcome(history.fewest_ready[_APP], seconds, has_reached_limit)
