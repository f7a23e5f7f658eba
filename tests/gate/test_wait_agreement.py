"""The gate, the controller and the forecast agree on every entry of the table of wait conditions.

The real gate and controller run in virtual time, each on its own copy of the scene.
"""

import asyncio
import random
from copy import deepcopy
from datetime import timedelta
from pathlib import Path
from typing import NamedTuple

import pytest

from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.waits import predict_wait
from drain.objects.pod import Pod
from rules.model.decode import decode_model
from rules.model.policies import ResponderPolicy
from rules.policy.conditions.table import CONDITIONS
from rules.text.times import format_time
from tests.builders import served_objects
from tests.fakes.api_server import PODS
from tests.fakes.hold_cluster import BEGIN, HoldWorld, instant
from tests.fakes.stateful_set_cluster import POLICIES
from tests.gate.model.usher import Usher, play, run_until

MANUAL = Path(__file__).parents[2] / "docs/policies.md"
POD, REPLICA = "db-0", "db-1"
RETRY = 5
END = BEGIN + 60


class Scene(NamedTuple):
    """A ready pod of a StatefulSet that is drained at 12:18 UTC, 18 minutes after its start."""

    value: object
    """The value of the condition's field."""
    labels: dict = {}
    annotations: dict = {}
    is_probe_failing: bool = False
    is_replica_ready: bool = True


SCENES = {  # for each condition, a scene in which it holds the pod, and one in which it is met
    "whileAnnotated": (
        Scene(value=True, annotations={"karpenter.sh/do-not-disrupt": "1h"}),
        Scene(value=True, annotations={"karpenter.sh/do-not-disrupt": "10m"}),
    ),
    "minAge": (Scene("1h"), Scene("10m")),
    "while": (
        Scene({"matchLabels": {"busy": "true"}}, labels={"busy": "true"}),
        Scene({"matchLabels": {"busy": "true"}}, labels={"busy": "false"}),
    ),
    "windows": (Scene([{"from": "13:00", "for": "1h"}]), Scene([{"from": "12:00", "for": "1h"}])),
    "until.httpGet": (Scene({"port": 80}, is_probe_failing=True), Scene({"port": 80})),
    "keepAvailable": (Scene(value=True, is_replica_ready=False), Scene(value=True)),
}

each_condition = pytest.mark.parametrize("condition", CONDITIONS, ids=lambda each: each.field)


class Drain:
    """Tries to evict the pod for a minute, with eviction calls or with an EvictionRequest."""

    def __init__(self, field, scene, *, is_request):
        self._scene, self._is_request = scene, is_request
        self._wait = scene.value
        for name in reversed(field.split(".")):
            self._wait = {name: self._wait}
        self._world = HoldWorld(random.Random(0))
        self._usher = Usher(self._world, cap=86400, patience=600)
        self.is_evicted = False
        self.pod = self.policy = None
        """The documents as they were before the drain."""

    def is_busy(self, _name):
        return self._scene.is_probe_failing

    async def play(self):
        self._set_up()
        usher = asyncio.gather(self._usher.run_gates(), self._usher.run_controller(self._evict))
        await asyncio.sleep(BEGIN - self._world.seconds)
        self._world.cordon(POD)
        if self._is_request:
            self._request()
        else:
            await run_until(END, self._call_until_admitted())
        await run_until(END, usher)
        return self

    def _set_up(self):
        world, scene = self._world, self._scene
        world.add_policies("db", [{"atMost": "4h", **self._wait}])
        owners = [{"kind": "StatefulSet", "name": "db", "controller": True}]
        for name, is_ready in ((POD, True), (REPLICA, scene.is_replica_ready)):
            world.add_node(name)
            world.run_pod(name, name, "db", is_ready=is_ready, ownerReferences=owners)
        with world.change(PODS, POD) as store:
            pod = store.pods[POD]
            pod["metadata"]["labels"] = {"app": "db", **scene.labels}
            pod["metadata"]["annotations"] = dict(scene.annotations)
            pod["status"]["startTime"] = pod["metadata"]["creationTimestamp"]
        self.pod, self.policy = deepcopy(pod), store.stored[POLICIES]["db-0"]

    def _request(self):
        target = {"pod": {"name": POD, "uid": self.pod["metadata"]["uid"]}}
        now = format_time(instant(BEGIN))
        self._world.create_request(
            served_objects.request("db", target, 0, now, "acme.io/a", "Eviction")
        )

    async def _call_until_admitted(self):
        while await self._usher.answer("jane", POD):  # noqa: ASYNC110 - as kubectl does
            await asyncio.sleep(RETRY)
        await self._evict()

    async def _evict(self, *_, **__):
        self.is_evicted = True
        self._world.end_pod(POD, timedelta())


def judge(field, scene):
    """Return whether the gate and the controller held the pod, and the forecast's prediction."""
    gate, controller = (play(0, Drain(field, scene, is_request=each)) for each in (False, True))
    context = PreflightContext(
        instant(BEGIN), policies=(decode_model(ResponderPolicy, gate.policy),)
    )
    forecast = predict_wait(decode_model(Pod, gate.pod), context)
    return not gate.is_evicted, not controller.is_evicted, forecast


def scenes_of(condition):
    assert condition.field in SCENES, f"add two scenes for {condition.field} to SCENES in this file"
    return SCENES[condition.field]


@each_condition
def test_unmet_condition_holds_the_pod_everywhere(condition):
    by_gate, by_controller, forecast = judge(condition.field, scenes_of(condition)[0])
    assert (by_gate, by_controller, bool(forecast.policies)) == (True, True, True)


@each_condition
def test_met_condition_holds_the_pod_nowhere(condition):
    by_gate, by_controller, forecast = judge(condition.field, scenes_of(condition)[1])
    assert (by_gate, by_controller) == (False, False)
    # The forecast is for a later drain, so it counts a condition that can change.
    assert bool(forecast.policies) == condition.can_change


@each_condition
def test_manual_has_a_row_for_the_condition(condition):
    section = MANUAL.read_text(encoding="utf-8").partition("## Wait conditions")[2]
    rows = [line for line in section.partition("\n#")[0].splitlines() if line.startswith("|")]
    has_row = any(f"`{condition.field}`" in row.split("|")[1] for row in rows)
    assert has_row, f"add a row for {condition.field} to the wait conditions in docs/policies.md"
