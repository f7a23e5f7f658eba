"""The availability model: plays a scene under ``keepAvailable``, and again without Usher.

To replay a seed and see both timelines, run:

    PYTHONHASHSEED=0 python -m tests.gate.model.availability_model SEED [THEME]
"""

import asyncio
import random
import sys
from typing import NamedTuple

from structlog.testing import capture_logs

from tests.fakes import virtual_time
from tests.fakes.hold_cluster import BEGIN, seconds_of
from tests.gate.model import (
    availability_owner_schedules,
    availability_patience_schedules,
    availability_peer_schedules,
    availability_place_schedules,
    availability_undo_schedules,
)
from tests.gate.model.availability_api import ClusterApi, SurgeLink
from tests.gate.model.availability_cluster import Cluster
from tests.gate.model.availability_consent import ConsentJudge
from tests.gate.model.availability_costs import CostJudge
from tests.gate.model.availability_downtime import DowntimeJudge
from tests.gate.model.availability_judges import TURN, PodJudge
from tests.gate.model.availability_patience import PatienceJudge
from tests.gate.model.availability_places import PlaceJudge
from tests.gate.model.availability_scale_downs import ScaleDownJudge
from tests.gate.model.availability_schedules import NEVER, PER_CLUSTER, Moment, draw
from tests.gate.model.availability_sizes import SizeJudge
from tests.gate.model.availability_tools import Upgrade
from tests.gate.model.availability_unready import UnreadyJudge
from tests.gate.model.node_schedules import CAP, PATIENCE
from tests.gate.model.pod_judge import Judge, delay_of, limit_in
from tests.gate.model.usher import Usher, play, wait_in_status

_SETTLING_SECONDS = 300
_THEMES = (
    availability_owner_schedules,
    availability_place_schedules,
    availability_patience_schedules,
    availability_undo_schedules,
    availability_peer_schedules,
)


class PlainPlay(Judge):
    def __init__(self, scene):
        super().__init__()
        self.scene, self.cluster = scene, None

    async def play(self):
        self.cluster = Cluster(self.scene)
        await self._drain()
        await asyncio.sleep(_SETTLING_SECONDS)
        return self

    async def _drain(self):
        await asyncio.sleep(BEGIN - self.cluster.seconds)
        seconds = PER_CLUSTER * 4 * (self.scene.period + TURN + delay_of(self.scene))
        try:
            await asyncio.wait_for(Upgrade(self.cluster, self._ask_gate).run(), seconds)
        except TimeoutError:
            self.fail(self.cluster.seconds, "the drain never ended")

    async def _ask_gate(self, _pod):
        await asyncio.sleep(0.001)
        return ""


class UsherPlay(PlainPlay):
    def __init__(self, scene, seed):
        super().__init__(scene)
        self._chance = random.Random(seed)
        self._api = self._usher = None
        self._agreed_limits, self._last_limits, self._first_mismatches = {}, {}, {}

    async def _drain(self):
        self._api = ClusterApi(self._chance, self.cluster)
        self._usher = usher = Usher(
            self._api, cap=CAP, patience=PATIENCE, probes=False, restarts=self.scene.restarts
        )
        if self.scene.has_surge:
            usher.enable_surge()
        async with asyncio.TaskGroup() as group:
            servers = (self._run_leaders(), usher.run_gates())
            tasks = [group.create_task(each) for each in servers]
            await super()._drain()
            await asyncio.sleep(self.scene.cleanup_seconds)
            self.cluster.usher_stopped = self.cluster.seconds
            for task in tasks:
                task.cancel()
        self.check(not self._api.evictor_calls, self.cluster.seconds, "Usher evicted a pod itself")

    async def _run_leaders(self):
        cluster = self.cluster
        if self.scene.leaderless_seconds:
            async with asyncio.TaskGroup() as group:
                first = group.create_task(self._usher.run_controller(link_type=SurgeLink))
                await cluster.has_evicted.wait()
                await asyncio.sleep(1)
                first.cancel()
            cluster.timeline.append(f"{cluster.seconds:.1f} the leader stops")
            cluster.leaderless.record(cluster.seconds, is_true=True)
            cluster.announce(Moment.NEW_LEADER)
            await asyncio.sleep(self.scene.leaderless_seconds)
            cluster.leaderless.record(cluster.seconds, is_true=False)
        await self._usher.run_controller(link_type=SurgeLink)

    async def _ask_gate(self, pod):
        denial = await self._usher.answer("jane", pod.name, self._api.uid_of(pod))
        limit = limit_in(denial)
        if limit and pod.deleted == NEVER and not pod.spec.has_responder:
            self._check_status(pod, limit)
        return denial

    def _check_status(self, pod, limit):
        """``usher status`` must show the gate's limit, once that has had time to be stored."""
        now, delay = self.cluster.seconds, delay_of(self.scene)
        if self._last_limits.get(pod) != limit:
            self._last_limits[pod] = limit
            self._first_mismatches.pop(pod, None)
        if self._agreed_limits.get(pod) == limit:
            return
        wait = wait_in_status(self._api, pod.name)
        if not (shown := wait and wait["limit"] and seconds_of(wait["limit"])):
            return
        if abs(shown - limit) <= delay:
            self._agreed_limits[pod] = limit
        elif now > self._first_mismatches.setdefault(pod, now) + delay:
            self.fail(
                now, f"{pod.name} has the limit {shown} in the status, but {limit} at the gate"
            )


class Result(NamedTuple):
    seed: int
    violations: list[str]
    exceptions: list[str]
    cluster: Cluster
    plain: Cluster
    theme: str = ""

    def report(self):
        sections = {
            f"Seed {self.seed}": self.violations or ["no violations"],
            "Replay": [f"PYTHONHASHSEED=0 python -m {__spec__.name} {self.seed} {self.theme}"],
            "Exceptions": self.exceptions or ["none"],
            "Scene": self.cluster.scene.describe(),
            "With Usher": self.cluster.timeline[:400],
            "Without Usher": self.plain.timeline,
        }
        return "\n".join("\n  ".join([f"{title}:", *lines]) for title, lines in sections.items())


def run(seed, scene=None, theme=""):
    """Play and judge the seed's scene, or ``scene`` with the seed's latencies."""
    for schedules in _THEMES:
        if theme == schedules.THEME:
            scene = scene or schedules.draw(seed)
    scene = scene or draw(seed, theme)
    plain = virtual_time.run(PlainPlay(scene).play())
    with capture_logs():
        protected = play(seed, UsherPlay(scene, seed))
    return _judge(seed, protected, plain)._replace(theme=theme)


def _judge(seed, protected, plain):
    cluster, scene = protected.cluster, protected.scene
    downtime = DowntimeJudge(cluster, plain.cluster, max(cluster.seconds, plain.cluster.seconds))
    # An owner's changes come at other times without Usher, so only the judge of sizes has those.
    unchanged = [each for each in cluster.workloads.values() if not each.spec.changes]
    for workload in unchanged:
        downtime.compare(workload.spec.name)
    pods = (pod for pod in cluster.pods if pod.workload in unchanged)
    of_pods = filter(None, (PodJudge(scene, pod).first_violation() for pod in pods))
    kinds = (SizeJudge, PlaceJudge, PatienceJudge, ScaleDownJudge, UnreadyJudge)
    of_workloads = [kind(cluster) for kind in kinds]
    for judge in of_workloads:
        judge.check_workloads()
    costs = CostJudge(cluster, plain.cluster)
    costs.compare()
    consent = ConsentJudge(cluster, plain.cluster)
    consent.compare()
    judges = (plain, protected, downtime, *of_workloads, costs, consent)
    violations = [*(each for judge in judges for each in judge.violations), *of_pods]
    return Result(seed, violations, downtime.exceptions, cluster, plain.cluster)


if __name__ == "__main__":
    print(run(int(sys.argv[1]), theme="".join(sys.argv[2:])).report())
