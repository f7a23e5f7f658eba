"""The stop model: plays a command that stops and runs again, and the same command running on.

It uses the availability model's cluster. To replay a seed and see both timelines, run:

    PYTHONHASHSEED=0 python -m tests.gate.model.stop_model SEED
"""

import asyncio
import random
import sys
from collections import defaultdict
from typing import NamedTuple

from structlog.testing import capture_logs

from cluster.failures import NotFound, TooManyRequests, TooManyRequestsCause
from tests.fakes.hold_cluster import BEGIN, seconds_of
from tests.gate.model.availability_api import ClusterApi, SurgeLink
from tests.gate.model.availability_cluster import Cluster
from tests.gate.model.availability_history import Spans
from tests.gate.model.availability_schedules import NEVER
from tests.gate.model.callers import Tool
from tests.gate.model.node_schedules import CAP, PATIENCE
from tests.gate.model.pod_judge import Judge
from tests.gate.model.stop_commands import Command
from tests.gate.model.stop_judge import StopJudge
from tests.gate.model.stop_schedules import NODE, Program, Stop, Undo, draw
from tests.gate.model.usher import Usher, play

NEVER_ENDS = "the drain never ended"
_MAX_RUNS = 15
_MAX_SECONDS = 900
"""How long a run may take that nothing stops."""
_EVICTOR = "usher"


class _RecordingApi(ClusterApi):
    def __init__(self, chance, cluster, note_hold):
        super().__init__(chance, cluster)
        self._note_hold = note_hold

    def write_hold(self, document):
        written = super().write_hold(document)
        self._note_hold(self._pods[written["metadata"]["name"]], written["status"])
        return written


class StopPlay(Judge):
    """Without ``is_stopped``, the first command runs until it has finished."""

    def __init__(self, scene, stop, seed, *, is_stopped):
        super().__init__()
        self._scene, self._stop, self._is_stopped = scene, stop, is_stopped
        self._chance = random.Random(seed)
        self.cluster = self.api = self._usher = None
        self.pods, self.pauses, self.undo_times = [], Spans(), []
        self.hold_writes, self.limits = defaultdict(list), set()

    async def play(self):
        self.cluster = cluster = Cluster(self._scene)
        self.pods = list(cluster.nodes[NODE].pods)
        await asyncio.sleep(BEGIN - 20 - cluster.seconds)
        self.api = _RecordingApi(self._chance, cluster, self._note_hold)
        self._usher = usher = Usher(
            self.api, cap=CAP, patience=PATIENCE, probes=False, restarts=self._scene.restarts
        )
        usher.enable_surge()
        async with asyncio.TaskGroup() as group:
            group.create_task(usher.run_controller(self._evict_for_request, SurgeLink))
            group.create_task(usher.run_gates())
            await asyncio.sleep(BEGIN - cluster.seconds)
            await (self._run_with_stops() if self._is_stopped else self._finish(self._stop.program))
            await asyncio.sleep(self._scene.cleanup_seconds)
            group.cancel()
        return self

    def _note_hold(self, pod, status):
        self.hold_writes[pod].append(self.cluster.seconds)
        if limit := status.get("limitTime"):
            self.limits.add(seconds_of(limit))

    @property
    def _is_done(self):
        return all(pod.deleted < NEVER for pod in self.pods)

    async def _run_with_stops(self):
        stop = self._stop
        for _ in range(_MAX_RUNS if stop.is_loop else 1):
            await self._start(stop.program).run(stop.after, is_deadline=stop.is_deadline)
            if self._is_done:
                return
            await self._pause()
        if stop.is_loop:
            self.fail(self.cluster.seconds, NEVER_ENDS)
        elif stop.next_program:
            await self._finish(stop.next_program)

    async def _pause(self):
        cluster, stop, node = self.cluster, self._stop, self.cluster.nodes[NODE]
        cluster.log(node, "the command stops")
        self.pauses.record(cluster.seconds, is_true=True)
        await asyncio.sleep(stop.pause - stop.undo_before)
        if stop.undo:
            cluster.log(node, stop.undo)
            self.undo_times.append(cluster.seconds)
            if stop.undo is Undo.WITHDRAW:
                Command(self.api, stop.program, self.pods).withdraw()
            cluster.cordon(node, is_cordoned=False)
        await asyncio.sleep(stop.undo_before)
        self.pauses.record(cluster.seconds, is_true=stop.next_program is None)

    def _start(self, program):
        node = self.cluster.nodes[NODE]
        self.cluster.log(node, program)
        if program is not Program.EVICT:
            self.cluster.cordon(node, is_cordoned=True)
        return Command(self.api, program, self.pods)

    async def _finish(self, program):
        command = self._start(program)
        if program is Program.KUBECTL:
            work = Tool(self._scene.period).evict_all(self.cluster, self.pods, self._call)
        else:
            work = command.run()
        try:
            await asyncio.wait_for(work, _MAX_SECONDS)
        except TimeoutError:
            self.fail(self.cluster.seconds, NEVER_ENDS)

    async def _call(self, pod, user="jane"):
        """Call ``pods/eviction``, and return whether the pod is leaving."""
        if pod.deleted < NEVER:
            return True
        denial = await self._usher.answer(user, pod.name, self.api.uid_of(pod))
        return pod.deleted < NEVER or (not denial and self.cluster.evict(pod))

    async def _evict_for_request(self, _key, uid, *_, dry_run=False, **__):
        pod = next((each for each in self.pods if self.api.uid_of(each) == uid), None)
        if pod is None:
            raise NotFound("there is no such pod")
        if not (dry_run or await self._call(pod, _EVICTOR)):
            raise TooManyRequests("denied", retry_after=None, source=TooManyRequestsCause.ADMISSION)


class Result(NamedTuple):
    seed: int
    stop: Stop
    violations: list[str]
    stopped: StopPlay
    running: StopPlay

    def report(self):
        sections = {
            f"Seed {self.seed}": self.violations or ["no violations"],
            "Replay": [f"PYTHONHASHSEED=0 python -m {__spec__.name} {self.seed}"],
            "Scene": [*self.stopped.cluster.scene.describe(), str(self.stop)],
            "Stopped": self.stopped.cluster.timeline[:400],
            "Running on": self.running.cluster.timeline,
        }
        return "\n".join("\n  ".join([f"{title}:", *lines]) for title, lines in sections.items())


def run(seed, scene=None, stop=None):
    """Play and judge the seed's scene, or ``scene`` and ``stop`` with the seed's latencies."""
    if scene is None:
        scene, stop = draw(seed)
    with capture_logs():
        stopped = play(seed, StopPlay(scene, stop, seed, is_stopped=True))
        running = play(seed, StopPlay(scene, stop, seed, is_stopped=False))
    judge = StopJudge(stopped, running)
    judge.compare()
    violations = [*running.violations, *stopped.violations, *judge.violations]
    return Result(seed, stop, violations, stopped, running)


if __name__ == "__main__":
    print(run(int(sys.argv[1])).report())
