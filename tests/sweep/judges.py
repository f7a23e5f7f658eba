"""Judges a trial by what happened in the simulated cluster, without using Usher's code."""

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.availability_schedules import NEVER
from tests.sweep.users import MISSING_VERBS


def violations(trial):
    yield from trial.problems
    for pod in trial.cluster.pods:
        yield from _judge_pod(trial, pod)
    for name in trial.scene.available:
        if trial.cluster.workloads[name].outages:
            yield f"{name} had no ready pod"
    for user in sorted(trial.network.server.writers & MISSING_VERBS.keys()):
        yield f"a write of {user} was stored"
    if 0 in trial.exit_codes and any(pod.deleted == NEVER for pod in trial.pods):
        yield "usher drain reported success, but a pod stayed"
    if not trial.has_acted:
        yield "a client never finished"
    yield from unfinished_work(trial)
    for entry in trial.logs:
        if entry.get("exc_info"):
            yield f"an exception was logged: {entry['event']}"


def _judge_pod(trial, pod):
    if pod not in trial.pods:
        if pod.is_evicted:
            yield f"the replacement {pod.name} was evicted"
        return
    earliest = _earliest_disruption(trial, pod)
    if pod.deleted < earliest:
        yield f"{pod.name} went while it had to stay"
    if pod.prepared and pod.prepared[0].start < earliest:
        yield f"the responder of {pod.name} started while the pod had to stay"
    if pod.spec.has_responder and pod.deleted < trial.handed_over.get(pod, NEVER):
        yield f"{pod.name} went before its responder had finished"


def unfinished_work(trial):
    for pod in trial.pods:
        if pod.deleted == NEVER and _earliest_disruption(trial, pod) < NEVER:
            yield f"{pod.name} never went"
    for name, workload in trial.cluster.workloads.items():
        if workload.replicas != workload.spec.size:
            yield f"{name} was left with {workload.replicas} replicas"
    for eviction in trial.storage.listed("evictions"):
        conditions = eviction.get("status", {}).get("conditions", ())
        if not any(each["status"] == "True" for each in conditions):
            yield f"the Eviction {eviction['metadata']['name']} never ended"


def _earliest_disruption(trial, pod):
    return BEGIN + trial.scene.not_before.get(pod.spec.name, 0)
