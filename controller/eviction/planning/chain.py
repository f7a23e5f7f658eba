"""Plan as the upstream controller does, then apply Usher's deadlines and retries."""

from datetime import datetime

from cluster.key import Key
from controller.eviction.plan import ReconcileKind, plan
from controller.eviction.planning.extensions import PlanningOptions, apply_deadline_and_retry_delay
from controller.eviction.planning.owners import cap_owner_references_in_plan
from controller.eviction.planning.request_outcomes import without_earlier_outcome
from controller.eviction.planning.snapshot import Snapshot
from controller.eviction.planning.writes import Plan


def plan_with_extensions(
    sync: ReconcileKind, key: Key, snapshot: Snapshot, now: datetime, options: PlanningOptions
) -> Plan:
    planned = plan(sync, key, snapshot, now, counts_silence=options.counts_silence)
    planned = apply_deadline_and_retry_delay(sync, planned, key, snapshot, now, options)
    if sync == ReconcileKind.REQUEST:
        return without_earlier_outcome(planned, key, snapshot, now)
    if sync == ReconcileKind.METADATA:
        return cap_owner_references_in_plan(planned, key, snapshot)
    return planned
