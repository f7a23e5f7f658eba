"""Compute the controller's writes for one Eviction or EvictionRequest, and format them as JSON."""

from datetime import datetime
from typing import Any, NamedTuple

from cli.plan.blockers import Blockers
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
from drain.objects.key import Key
from rules.model.api import PodReference


class PlanInput(NamedTuple):
    sync: str
    key: Key
    snapshot: Snapshot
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


def plan_as_json(given: PlanInput, now: datetime, blockers: Blockers | None) -> dict[str, Any]:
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
    if blockers is not None:
        content["blockedBy"] = blockers.of_pod(key.namespace, given.target)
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
