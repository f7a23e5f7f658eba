"""A pod cannot be evicted while its PodDisruptionBudget allows no disruption.

An unready pod may be exempt, depending on ``unhealthyPodEvictionPolicy``. A pod gets only a
warning if its responders start anyway: surge can start a replacement for it, it is a primary that
is alone under the PDB, or the PDB has the annotation ``usher.dev/responders-unblock``. A PDB that
an operator may lift is ``operator-budget`` instead.

Remedy: Fix the workload's unready pods. If all are ready, the report says whether another replica,
surge or a change to the PDB would help. Give a single replica a second pod only if it can run twice
(docs/surge.md#opt-out). Relax the PDB only if the workload may lose a pod
(docs/concepts.md#relaxing-a-pdb). If a responder makes an only pod unready, its PDB also
needs ``unhealthyPodEvictionPolicy: AlwaysAllow``.

Why: the API server rejects the eviction. A PDB that requires all of its pods blocks it
indefinitely.
Source: pkg/registry/core/pod/storage/eviction.go of Kubernetes 1.37.2.
Admitted: {disruptionsAllowed: 1}
Refused: {disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1}
"""

import math
from collections.abc import Iterator

from cli.forecast.objects.pdb_index import pdb_key
from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from cli.forecast.preflight.closed_pdbs import why_unscheduled
from cli.forecast.preflight.operators import pdb_owner, remedy_for_pdb
from cli.forecast.preflight.spent_pdb import (
    NEW_NODE_REMEDY,
    UNREADY_REMEDY,
    SpentPdb,
    find_spent_pdb,
    is_always_closed,
)
from cli.forecast.preflight.surge_remedies import is_capped_by_autoscaler, steps_to_surge
from cli.forecast.preflight.workloads import can_add_replica, is_single_stateful_set
from drain.disruption.pdb_counts import ALWAYS_ALLOW_REMEDY
from drain.disruption.pdb_outlook import UNBLOCK_ANNOTATION, needs_always_allow
from drain.disruption.workload_protection import is_service, opts_out_of_surge
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.text.hazards import (
    IF_IT_CAN_RUN_TWICE,
    IF_IT_MAY_GO_DOWN,
    IF_IT_MAY_LOSE_A_POD,
)


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    spent = find_spent_pdb(pod, context)
    if spent is None or spent.waits_for_operator:
        return None
    held = f"is held by the PodDisruptionBudget {spent.budget.name_and_setting}"
    if spent.will_surge:
        outlook = "surge will try to start a replacement first"
    elif spent.may_responders_unblock:
        outlook = "its responders may unblock it"
    else:
        cause, remedy, unscheduled = _explain_block(pod, spent, context)
        finding = CheckFinding(DrainEffect.BLOCK, f"{held}: {cause}", remedy)
        if unscheduled is None:
            return finding
        # One missing node blocks many PDBs.
        summary = f"is held by a PDB that waits for a pod that {why_unscheduled(unscheduled)}"
        return finding._replace(summary=summary)
    return CheckFinding(DrainEffect.WARN, f"{held}: {spent.reason}; {outlook}")


def _explain_block(
    pod: Pod, spent: SpentPdb, context: PreflightContext
) -> tuple[str, str, Pod | None]:
    """Return the cause, the remedy, and the awaited pod if it cannot be scheduled."""
    budget, cause = spent.budget, spent.reason
    if member := spent.unready_member:
        cause = f"its operator promotes no standby while pod {member.metadata.name}"
        if member.scheduling_error:
            return f"{cause} {why_unscheduled(member)}", NEW_NODE_REMEDY, member
        return f"{cause} is not ready", "fix that pod, or wait for it", None
    if spent.operator and spent.lacks_standby and pdb_owner(budget):
        return "its operator has no ready standby to promote", spent.operator.without_standby, None
    if spent.has_surge and (obstacle := context.surge_obstacles.get(pod.workload_key)):
        cause += f"; surge cannot help, because {obstacle}"
    key = pdb_key(budget)
    if (unschedulable := context.unschedulable.get(key)) and not is_always_closed(pod, budget):
        return f"{cause}; {unschedulable}", NEW_NODE_REMEDY, context.unscheduled_pods.get(key)
    return cause, _join_alternatives(_remedies(pod, spent, context)), None


def _join_alternatives(remedies: Iterator[str]) -> str:
    """Give each remedy its own sentence, so that a condition applies to that one alone."""
    return ". Or ".join(remedies).replace(". Or if ", ". Or, if ")


def _remedies(pod: Pod, spent: SpentPdb, context: PreflightContext) -> Iterator[str]:
    budget, status = spent.budget, spent.budget.status
    is_editable = pdb_owner(budget) is None
    if budget.sync_error or status.expected_pods == 0 < status.current_healthy:
        edit = "change the PDB to an integer minAvailable below the number of its pods"
        yield _relax(edit, spent, is_only_pod=pod.key in context.lone_pods)
    elif needs_always_allow(budget, spent.candidate.pod):
        yield remedy_for_pdb(budget, ALWAYS_ALLOW_REMEDY)
    elif not is_always_closed(pod, budget):
        yield UNREADY_REMEDY
    else:
        edit = _edit_for_one_disruption(budget)
        yield _relax(edit, spent, is_only_pod=status.expected_pods == 1)
        is_single = 1 in (status.expected_pods, context.workload_sizes.get(pod.workload_key))
        condition = f"{IF_IT_CAN_RUN_TWICE}, " if is_single else ""
        yield from (condition + each for each in _higher_maximum(pod, spent, context))
        yield from (condition + each for each in _more_replicas(pod, budget, context))
        if spent.candidate.needs_slot and is_editable:
            yield (
                "if a responder unblocks the PDB itself, for example by a switchover, annotate the "
                f"PDB with {UNBLOCK_ANNOTATION}=true, so that responders start while it blocks"
            )
    # A second node can mount few volumes, and an owner may revert the label.
    is_owned = pod.workload_key in context.owners
    is_unsuited = pod.claims or is_owned or opts_out_of_surge(pod.metadata.labels)
    if spent.would_surge and not is_unsuited:
        yield f"{IF_IT_CAN_RUN_TWICE}, use Usher's surge: {steps_to_surge(pod, context)}"
    if pod.workload and not is_service(pod.workload, pod.spec.restart_policy) and is_editable:
        yield (
            f"{IF_IT_MAY_LOSE_A_POD} after a time limit, apply a policy that sets wait.atMost and "
            "then delete the PDB"
        )


def _edit_for_one_disruption(budget: Pdb) -> str:
    if isinstance(budget.spec.min_available, int):
        return f"lower minAvailable to {budget.status.expected_pods - 1}"
    if budget.spec.max_unavailable is not None:
        return "set maxUnavailable: 1"
    return "change the PDB to maxUnavailable: 1"


def _relax(edit: str, spent: SpentPdb, *, is_only_pod: bool) -> str:
    """Complete an edit that relaxes the PDB.

    Without ``AlwaysAllow``, the PDB still refuses an only pod that a responder has made unready.
    """
    if not is_only_pod:
        return remedy_for_pdb(spent.budget, edit, IF_IT_MAY_LOSE_A_POD)
    if spent.candidate.needs_slot and not spent.budget.always_evicts_unready_pods:
        edit = f"{edit} and {ALWAYS_ALLOW_REMEDY}"
    return remedy_for_pdb(spent.budget, edit, IF_IT_MAY_GO_DOWN)


def _higher_maximum(pod: Pod, spent: SpentPdb, context: PreflightContext) -> Iterator[str]:
    """Yield the remedy that lets surge open the PDB, and leaves the autoscaler's minimum alone."""
    key, status = pod.workload_key, spent.budget.status
    needs_one_pod = status.current_healthy == status.desired_healthy
    if spent.has_surge and needs_one_pod and is_capped_by_autoscaler(pod, context):
        autoscaler, maximum = (context.autoscalers or {})[key], context.max_replicas[key]
        yield f"raise only the maximum of {autoscaler} to {maximum + 1}, so that surge adds a pod"


def _more_replicas(pod: Pod, budget: Pdb, context: PreflightContext) -> Iterator[str]:
    """Yield the remedy of scaling up, if there is a replica count that opens the PDB."""
    minimum = budget.spec.min_available
    if minimum is None or not is_service(pod.workload, pod.spec.restart_policy):
        return
    if not can_add_replica(pod, context):
        return
    if isinstance(minimum, int):
        replicas = minimum + 1
    elif (spare := 100 - int(minimum.removesuffix("%"))) > 0:
        replicas = math.ceil(100 / spare)
    else:
        return
    owner = context.owners.get(pod.workload_key)
    if is_single_stateful_set(pod, context) and not owner:
        return  # Only an operator would copy the data to a second replica.
    if owner and pod.workload_key not in (context.autoscalers or ()):
        kind = pod.workload.partition("/")[0]
        yield f"ask for {replicas} replicas in {owner}, which owns the {kind}"
    elif context.autoscalers is None:
        yield f"run {replicas} replicas (with an HPA, raise its minimum)"
    elif autoscaler := context.autoscalers.get(pod.workload_key):
        is_capped = context.max_replicas.get(pod.workload_key, replicas) < replicas
        bounds = "minimum and maximum" if is_capped else "minimum"
        cost = ", which ends any scaling to zero" if autoscaler.startswith("ScaledObject/") else ""
        yield f"raise the {bounds} of {autoscaler} to {replicas} replicas{cost}"
    else:
        yield f"run {replicas} replicas"


REASON = PreflightCheck(
    "spent-budget", __doc__, (DrainEffect.WARN, DrainEffect.BLOCK), _check, explains_hang=True
)
