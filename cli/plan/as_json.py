"""Compute the controller's writes for one Eviction or EvictionRequest, and format them as JSON."""

from collections.abc import Iterator
from datetime import datetime
from typing import Any, NamedTuple

from cli._forecast.objects.pods import DrainedPod
from cli._forecast.preflight.check import DrainEffect, PreflightContext
from cli._forecast.preflight.results import check_pod
from cluster.key import Key
from controller.eviction.plan import EVICTOR, ReconcileKind, plan
from controller.eviction.planning.extensions import PlanningOptions, apply_deadline_and_retry_delay
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import Plan, Write
from controller.evictor.planning import (
    AttemptResult,
    plan_evictor,
    recover_attempts,
    responder_status_write,
)
from rules._drain.disruption.pdbs import DisruptionBudget
from rules.api import ApiType, PodReference


class PodsAndPdbs(ApiType):
    """PDBs, and the pods decoded with the fields that a PDB check needs."""

    pods: tuple[DrainedPod, ...] = ()
    pod_disruption_budgets: tuple[DisruptionBudget, ...] = ()


class PlanInput(NamedTuple):
    sync: str
    key: Key
    snapshot: Snapshot
    budgets: PodsAndPdbs | None = None
    refusal: str = ""
    """The API server's response to the evictor. Empty if it accepts the eviction."""

    @property
    def target(self) -> PodReference | None:
        find = (
            self.snapshot.eviction_request
            if self.sync == ReconcileKind.REQUEST
            else self.snapshot.eviction
        )
        found = find(self.key)
        return found.spec.target.pod if found is not None else None


def plan_as_json(given: PlanInput, now: datetime) -> dict[str, Any]:
    key, snapshot = given.key, given.snapshot
    if given.sync == EVICTOR:
        content = _plan_evictor(snapshot, key, now, given.refusal)
    else:
        sync = ReconcileKind(given.sync)
        planned = plan(sync, key, snapshot, now)
        planned = apply_deadline_and_retry_delay(
            sync, planned, key, snapshot, now, PlanningOptions()
        )
        content = _encode_plan(planned)
    if given.budgets is not None:
        content["blockedBy"] = list(_eviction_blockers(given, given.budgets, now))
    return content


def _plan_evictor(snapshot: Snapshot, key: Key, now: datetime, refusal: str) -> dict[str, Any]:
    """Return the evictor's planned writes as JSON, simulating its ``pods/eviction`` call if due."""
    planned, eviction = plan_evictor(key, snapshot, now, None), snapshot.eviction(key)
    evicts = {}
    if planned.calls is not None and eviction is not None:
        evicts = {"evicts": {"name": planned.calls.name, "uid": planned.calls.uid}}
        result = AttemptResult.REFUSED if refusal else AttemptResult.ACCEPTED
        attempts = recover_attempts(eviction).with_attempt(now, result, refusal)
        planned = plan_evictor(key, snapshot, now, attempts)
    writes = (responder_status_write(key, planned.report),) if planned.report is not None else ()
    return evicts | _encode_plan(Plan(writes, planned.requeue_after))


def _eviction_blockers(
    given: PlanInput, budgets: PodsAndPdbs, now: datetime
) -> Iterator[dict[str, str]]:
    """Yield the reasons, such as PDBs, why the API server would refuse to evict the target pod."""
    context = PreflightContext(now, budgets=budgets.pod_disruption_budgets)
    for pod in budgets.pods:
        reference = PodReference(name=pod.metadata.name, uid=pod.metadata.uid)
        if pod.metadata.namespace == given.key.namespace and reference == given.target:
            for finding in check_pod(pod, context).remarks:
                if finding.effect is DrainEffect.BLOCK or finding.reason == "operator-budget":
                    yield {"reason": finding.reason, "message": f"The pod {finding.text}."}


def _encode_plan(planned: Plan) -> dict[str, Any]:
    content: dict[str, Any] = {"writes": [_planned_write_json(write) for write in planned.writes]}
    if planned.requeue_after is not None:
        seconds = planned.requeue_after.total_seconds()
        content["requeueAfterSeconds"] = int(seconds) if seconds.is_integer() else seconds
    return content


def _planned_write_json(write: Write) -> dict[str, Any]:
    subresource = {"subresource": write.subresource} if write.subresource else {}
    return {
        "resource": write.resource,
        **subresource,
        "name": write.key.name,
        "apply": write.apply,
    }
