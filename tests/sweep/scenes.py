"""The scenes: workloads, their policies, and what users do. Each lasts about ten seconds."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial

from tests.gate.model.availability_schedules import LONG_LIMIT, NEVER, WorkloadSpec
from tests.sweep import certificates, new_pods
from tests.sweep.admission import PINNED, SEALED
from tests.sweep.clients import NODE, RETRY_SECONDS, Client
from tests.sweep.processes import run_usher_drain
from webhook.gate.decision import GateMode

_HOLD_SECONDS = 8
"""A drain's first call and its first retry are too early."""
_WHILE_BUSY = {"atMost": "1h", "while": {"matchLabels": {"busy": "true"}}}
_KEEP_AVAILABLE = {"atMost": "1h", "keepAvailable": True}


@dataclass(frozen=True)
class Scene:
    act: Callable
    """What users do, once the webhook is ready. It gets the trial."""
    workloads: tuple[WorkloadSpec, ...] = ()
    waits: dict[str, dict] = field(default_factory=dict)
    """The ``wait`` of each workload's policy."""
    not_before: dict[str, float] = field(default_factory=dict)
    """For how many seconds a workload's pods must stay untouched."""
    available: tuple[str, ...] = ()
    """The workloads that must always have a ready pod."""
    starts_paused: bool = False
    has_surge: bool = False
    watch_seconds: float = NEVER
    """When the server ends each watch, so that a short scene has renewals."""
    may_watch: bool = True
    start: Callable | None = None
    """Returns the processes of a scene without evictions, given the trial and an event to set."""


def _workload(name, replicas=1, kind="StatefulSet", **details):
    return WorkloadSpec(name, kind, (NODE,) * replicas, LONG_LIMIT, **details)


async def _kubectl_drain(trial):
    await Client(trial.network).drain(trial.pods)


async def _drain_and_uncordon(trial):
    await _kubectl_drain(trial)
    await Client(trial.network).uncordon()


async def _evict_until_resumed(trial):
    client, (drained, requested) = Client(trial.network), trial.pods
    async with asyncio.TaskGroup() as group:
        group.create_task(client.drain([drained]))
        group.create_task(client.request_eviction(requested))
        await asyncio.sleep(_HOLD_SECONDS)
        await client.resume()


async def _write_without_permission(trial):
    network, (requested, other) = trial.network, trial.pods
    await Client(network, "may-not-request").request_eviction(other)
    await Client(network, "may-not-evict").request_eviction(other)
    await Client(network).request_eviction(requested)
    await trial.responder_started.wait()
    await Client(network, "may-not-respond").complete_turn(requested)


async def _usher_drain(trial):
    """Run the command again if it fails before the pods that may go are gone."""
    while True:
        trial.exit_codes.append(await run_usher_drain(NODE))
        if all(pod.deleted < NEVER or pod.spec.name == PINNED for pod in trial.pods):
            return
        await asyncio.sleep(RETRY_SECONDS)


_WITHOUT_GATE = partial(new_pods.start_webhook, gate_mode=GateMode.OFF)

MAIN_SCENES = {
    "held-pod": Scene(
        _kubectl_drain,
        (_workload("busy", busy_seconds=_HOLD_SECONDS), _workload("stuck", busy_seconds=NEVER)),
        waits={"busy": _WHILE_BUSY, "stuck": _WHILE_BUSY | {"atMost": f"{_HOLD_SECONDS + 1}s"}},
        not_before={"busy": _HOLD_SECONDS, "stuck": _HOLD_SECONDS - 1},
        watch_seconds=_HOLD_SECONDS - 1,
    ),
    "pause": Scene(
        _evict_until_resumed,
        (_workload("idle"), _workload("requested")),
        waits={"idle": _WHILE_BUSY},
        not_before={"idle": _HOLD_SECONDS, "requested": _HOLD_SECONDS},
        starts_paused=True,
    ),
    "responder": Scene(
        _kubectl_drain,
        (_workload("db", 2, has_responder=True, budget=1),),
        available=("db",),
    ),
    "turn": Scene(
        _kubectl_drain,
        (_workload("db", 2, startup=_HOLD_SECONDS),),
        waits={"db": _KEEP_AVAILABLE},
        available=("db",),
    ),
    "surge": Scene(
        _kubectl_drain,
        (_workload("web", kind="Deployment", startup=_HOLD_SECONDS),),
        waits={"web": _KEEP_AVAILABLE},
        available=("web",),
        has_surge=True,
    ),
    "guard": Scene(
        _write_without_permission,
        (_workload("db", has_responder=True), _workload("other")),
        not_before={"other": NEVER},
    ),
    "usher-drain": Scene(
        _usher_drain,
        (_workload("db", has_responder=True, busy_seconds=4), _workload(PINNED)),
        waits={"db": _WHILE_BUSY},
        not_before={"db": 4, PINNED: NEVER},
    ),
    "new-pods": Scene(new_pods.create_pods, start=new_pods.start_webhook),
    "new-pods-without-gate": Scene(new_pods.create_pods, start=_WITHOUT_GATE),
    "new-pods-without-watches": Scene(new_pods.create_pods, start=_WITHOUT_GATE, may_watch=False),
    "certificates": Scene(certificates.rotate_authority, start=certificates.start_agent),
}
_COMBINED_SCENES = {
    "goes-last": Scene(
        _kubectl_drain,
        (_workload("db", is_tied=True), _workload("busy", busy_seconds=_HOLD_SECONDS)),
        waits={"db": _KEEP_AVAILABLE, "busy": _WHILE_BUSY},
        not_before={"db": _HOLD_SECONDS, "busy": _HOLD_SECONDS},
    ),
    "held-surge": Scene(
        _kubectl_drain,
        (_workload("web", kind="Deployment", busy_seconds=_HOLD_SECONDS),),
        waits={"web": _WHILE_BUSY | _KEEP_AVAILABLE},
        not_before={"web": _HOLD_SECONDS},
        available=("web",),
        has_surge=True,
    ),
    "denied-surge": Scene(
        _drain_and_uncordon,
        (_workload(SEALED, kind="Deployment"),),
        waits={SEALED: _KEEP_AVAILABLE},
        not_before={SEALED: NEVER},
        has_surge=True,
    ),
    "late-replacement": replace(
        MAIN_SCENES["turn"], workloads=(_workload("db", 2, recreation=_HOLD_SECONDS),)
    ),
    "usher-drain-slots": replace(MAIN_SCENES["responder"], act=_usher_drain),
    "usher-drain-turn": replace(MAIN_SCENES["turn"], act=_usher_drain),
    "usher-drain-surge": replace(MAIN_SCENES["surge"], act=_usher_drain),
}
SCENES = MAIN_SCENES | _COMBINED_SCENES
