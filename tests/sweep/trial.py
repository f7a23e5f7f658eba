"""Plays one scene with at most one fault, in virtual time."""

import asyncio
import io
import random
from contextlib import redirect_stderr, redirect_stdout, suppress

from structlog.testing import capture_logs

from tests.fakes import virtual_time
from tests.fakes.hold_cluster import BEGIN
from tests.gate.model import availability_schedules as schedules
from tests.gate.model.availability_cluster import Cluster
from tests.sweep import judges, processes
from tests.sweep.clients import NODE, Client
from tests.sweep.faults import Network
from tests.sweep.server import Server
from tests.sweep.storage import Storage

_LIMIT_SECONDS = 180
"""A scene must end within this time, which is far below the ``atMost`` of an hour."""
_RESPONDER_SECONDS = 3
_POLL_SECONDS = 0.5


class Trial:
    def __init__(self, scene, fault):
        self.scene = scene
        self.cluster = Cluster(schedules.Scene(scene.workloads, (schedules.DrainSpec(NODE),)))
        self.storage = Storage(self.cluster, scene.waits)
        server = Server(self.storage, scene.watch_seconds, may_watch=scene.may_watch)
        self.network = Network(server, fault)
        self.pods = list(self.cluster.pods)
        """The pods that ran at the start."""
        self.handed_over = {}
        """When the responder finished its work on a pod."""
        self.responder_started = asyncio.Event()
        self.has_acted = False
        self.problems = []
        """The violations that a scene's own judges have seen."""
        self.exit_codes, self.logs, self.violations = [], [], []
        self.output = io.StringIO()

    async def run(self):
        scene, ready = self.scene, asyncio.Event()
        if scene.starts_paused:
            await Client(self.network).create_paused_lease()
        servers = scene.start(self, ready) if scene.start else self._eviction_servers(ready)
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(each) for each in servers]
            with suppress(TimeoutError):
                async with asyncio.timeout(_LIMIT_SECONDS):
                    await ready.wait()
                    await self._act_and_settle()
            self.violations = list(dict.fromkeys(judges.violations(self)))
            for task in tasks:
                task.cancel()

    def _eviction_servers(self, ready):
        yield processes.run_webhook(self.network.server.admission, ready)
        yield processes.run_controller(has_surge=self.scene.has_surge)
        if any(each.has_responder for each in self.scene.workloads):
            yield processes.run_responder(self._hand_over, self._take_back)

    async def _act_and_settle(self):
        await self.scene.act(self)
        self.has_acted = True
        while True:
            await asyncio.sleep(_POLL_SECONDS)
            if not any(judges.unfinished_work(self)):
                return

    async def _hand_over(self, turn):
        pod = self.storage.model_pod(turn.pod.uid)
        self.storage._set_prepared(pod, is_prepared=True)
        self.responder_started.set()
        await asyncio.sleep(_RESPONDER_SECONDS)
        self.handed_over[pod] = self.cluster.seconds

    async def _take_back(self, turn):
        pod = self.storage.model_pod(turn.pod.uid)
        self.storage._set_prepared(pod, is_prepared=False)
        self.handed_over.pop(pod, None)


def play(scene, fault=None):
    """Return the finished trial."""

    async def main():
        await asyncio.sleep(BEGIN - asyncio.get_running_loop().time())
        trial = Trial(scene, fault)
        with (
            processes.connected_to(trial.network),
            capture_logs() as trial.logs,
            redirect_stdout(trial.output),
            redirect_stderr(trial.output),
        ):
            await trial.run()
        return trial

    random.seed(0)  # the product's jitter
    return virtual_time.run(main(), *processes.PACKAGES)
