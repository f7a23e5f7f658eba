"""Decides why surge cannot replace a pod. Pure.

An *obstacle* is visible without trying. It is not stored, so surge starts as soon as it is gone.
A *failure* ends a replacement that has started, and is stored with it.

While a PDB would refuse the eviction, giving up gains nothing. Surge then tries even where success
is unlikely, and lets a replacement wait without a timeout. But it never starts a second pod on a
volume that is for one writer, because two writers can destroy the data.

Giving up on a Deployment's only pod is an outage, so it takes proof. Neither the scheduler's
message nor an earlier timeout proves that no new node will take the replacement.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from msgspec.structs import replace

from cluster.responses.denials import reports_denial
from controller.add_ons.surge.handover import STARTING
from controller.add_ons.surge.model import (
    Deployment,
    FailureReason,
    PodToReplace,
    Replacement,
    ReplacementPhase,
    ReplacementProblem,
    Replica,
    Surge,
)
from drain.hold.limits import WaitDecision
from rules.text.times import add_duration, format_duration

_CONFLICTS: Final = (
    "affinity rules",
    "topology spread",
    "free ports",
    "ReadWriteOncePod",
    "no available disk",
    "resourceclaim in use",
    "resourceclaim not available",
)
"""Words in kube-scheduler's message that suggest that running pods block the replacement. Only a
Deployment with several replicas gives up on them. Other causes, such as a lack of capacity, are
always waited out because a node autoscaler may resolve them."""
_TERMINATION_TIME: Final = timedelta(minutes=1)
"""How long terminating pods may keep a new one from being created or scheduled. Any denial of a
new pod is shown for this long, so that the user can stop the drain."""
_PDB_SETTLE_TIME: Final = timedelta(seconds=10)
"""How long a PDB must refuse before surge tries against the odds. Its status lags behind."""
_LAST_POD_TIME: Final = timedelta(seconds=2)
"""How soon surge hands over a pod that is past ``atMost``, once its neighbors have left."""
_MAX_FAILED_PODS: Final = 3
_UNREADY: Final = ReplacementProblem(
    FailureReason.NOT_READY, "the pod is not ready, so a replacement would protect nothing"
)


class Failures(NamedTuple):
    causes: dict[str, ReplacementProblem]
    """By the UID of the pod whose replacement has failed."""
    costly: ReplacementProblem | None
    """A cause that took time or pods to find, and is worth remembering."""


def find_stuck_rollout(
    surge: Surge,
    deployment: Deployment,
    turns: Sequence[PodToReplace],
    now: datetime,
    timeout: timedelta,
) -> ReplacementProblem | None:
    """Return why the Deployment's rollout is not worth waiting for, if there is one."""
    if not deployment.is_rolling_out:
        return None
    # Every eviction restarts the progress deadline, so an earlier verdict counts too.
    for known in (deployment.obstacle, deployment.last_failure):
        if known and known.reason is FailureReason.ROLLOUT:
            return known
    waits = (now - turn.since for turn in turns if not turn.has_policy_limit)
    waited = max(waits, default=timedelta())
    problems = [deployment.trouble.message] if deployment.trouble and waited >= timeout else []
    for pod in deployment.pods:
        limit = _TERMINATION_TIME if _has_conflict(pod) and _wants_several(surge) else timeout
        if pod.trouble and min(waited, now - pod.created) >= limit:
            problems.append(f"{pod.name}: {pod.trouble.message}")
    if not problems:
        return None
    message = f"its Deployment is stuck in a rollout: {problems[0]}"
    return ReplacementProblem(FailureReason.ROLLOUT, message)


def find_obstacles(
    surge: Surge,
    deployment: Deployment,
    turns: Sequence[PodToReplace],
    stuck_rollout: ReplacementProblem | None,
    now: datetime,
) -> dict[str, ReplacementProblem]:
    """Return, by pod UID, why a replacement should not start or continue."""
    pods = {pod.uid: pod for pod in deployment.pods}
    phases = {each.pod: each.phase for each in surge.replacements}
    volume = _volume_problem(deployment)
    full = _autoscaler_problem(surge, deployment)
    serves = any(
        pods[turn.pod].is_ready or turn.may_recover or surge.is_new_pod(pods[turn.pod])
        for turn in turns
    )
    doubt = _likely_failure(surge, deployment) if serves else _UNREADY
    new_pods = [pod for pod in surge.pods_to_keep(deployment) if surge.is_new_pod(pod)]
    new_pods_start = any(pod.is_ready for pod in new_pods)
    # At the autoscaler's maximum, a pod that is already starting still prevents an outage.
    is_starting = not new_pods_start and any(not pod.scheduling_error for pod in new_pods)
    obstacles = {}
    for turn in turns:
        if turn.pod not in phases:
            cause = stuck_rollout or deployment.obstacle or volume or full
            cause = cause or (None if _must_try(turn, now) else doubt)
        elif phases[turn.pod] is ReplacementPhase.ADDING:
            cause = _rollout_problem(surge, deployment, stuck_rollout) or volume
            cause = cause or _late_opt_out(surge, deployment, turn)
            cause = cause or (None if is_starting else full)
            cause = cause or (None if turn.refusing_pdb or new_pods_start else doubt)
        else:
            continue
        if cause:
            obstacles[turn.pod] = cause
    return obstacles


def _rollout_problem(
    surge: Surge, deployment: Deployment, stuck_rollout: ReplacementProblem | None
) -> ReplacementProblem | None:
    """Return why a rollout ends the replacements that have started."""
    # Outside a rollout, a paused Deployment still scales, and so does any strategy.
    problem = (deployment.obstacle or stuck_rollout) if deployment.is_rolling_out else None
    is_stuck = problem is not None and problem.reason is FailureReason.ROLLOUT
    return None if is_stuck and surge.has_available_replacements(deployment) else problem


def _late_opt_out(
    surge: Surge, deployment: Deployment, turn: PodToReplace
) -> ReplacementProblem | None:
    """If the old pod can go now, finishing leaves one pod just as soon, and without an outage."""
    can_finish = surge.has_available_replacements(deployment) and not turn.hold
    return deployment.obstacle if deployment.opts_out and not can_finish else None


def _must_try(turn: PodToReplace, now: datetime) -> bool:
    """Whether only a replacement can get the pod past its PDB."""
    if turn.refused_since is None:
        return False
    return turn.is_out_of_service or now - turn.refused_since >= _PDB_SETTLE_TIME


def _autoscaler_problem(surge: Surge, deployment: Deployment) -> ReplacementProblem | None:
    autoscaler = deployment.autoscaler
    if autoscaler is None or surge.replicas.users < autoscaler.maximum:
        return None
    message = f"its autoscaler allows no more than {autoscaler.maximum} replicas"
    return ReplacementProblem(FailureReason.AUTOSCALER, message)


def _volume_problem(deployment: Deployment) -> ReplacementProblem | None:
    if message := deployment.exclusive_volume:
        return ReplacementProblem(FailureReason.UNSCHEDULABLE, message)
    return None


def _wants_several(surge: Surge) -> bool:
    return surge.replicas.users > 1


def _likely_failure(surge: Surge, deployment: Deployment) -> ReplacementProblem | None:
    """Predict a failure that would take long, or cost pods, to confirm."""
    if (last := deployment.last_failure) is None:
        return None
    # A replacement is also unready at the timeout if its node has come late.
    would_take_long = last.reason is FailureReason.NOT_READY and _wants_several(surge)
    if would_take_long or last.reason is FailureReason.AUTOSCALER:
        return replace(last, message=f"an earlier replacement failed: {last.message}")
    return None


def find_unready_sibling(surge: Surge, deployment: Deployment) -> ReplacementProblem | None:
    """Return a problem if scaling down would delete an unready original pod by mistake."""
    for pod in () if deployment.rollout else surge.pods_to_keep(deployment):
        if not pod.is_ready and not surge.is_new_pod(pod):
            message = f"pod {pod.name} is not ready, and scaling back down would delete it instead"
            return ReplacementProblem(FailureReason.NOT_READY, message)
    return None


def find_failures(
    surge: Surge,
    deployment: Deployment,
    turns: Sequence[PodToReplace],
    now: datetime,
    timeout: timedelta,
) -> Failures:
    """Return the running replacements that cannot succeed or have timed out."""
    adding = surge.replacements_in_phases(ReplacementPhase.ADDING)
    adding = [each for each in adding if not each.needs_eviction]
    staying = surge.pods_to_keep(deployment)
    missing = surge.replicas.users - len(staying)
    if adding and (
        cause := deployment.interference
        or _failing_pods(adding, deployment)
        or _spread_violation(surge, deployment)
    ):
        return Failures({each.pod: cause for each in adding}, deployment.interference)
    if _has_ready_replacements(surge, deployment):
        return Failures({}, None)

    unlimited = {turn.pod for turn in turns if turn.keeps_turn}
    limited = [each for each in adding if each.pod not in unlimited]
    ages = {each.pod: (each.held_since or now) - each.since for each in limited}
    limited_by_policy = {turn.pod for turn in turns if turn.has_policy_limit}
    late = [uid for uid, age in ages.items() if age >= timeout and uid not in limited_by_policy]
    causes = dict.fromkeys(late, _timeout_cause(staying, deployment, timeout))
    # If surge could not even add a pod, the timeout says nothing about the next replacement.
    costly = next(iter(causes.values()), None) if _problems(staying, deployment) else None

    # Each new pod that cannot be placed or created ends one replacement, the latest first.
    repeats = deployment.last_failure.reason if deployment.last_failure else None
    failures: list[ReplacementProblem] = []
    if _wants_several(surge):
        failures += _unschedulable_pods(staying, is_repeat=repeats is FailureReason.UNSCHEDULABLE)
    if limited and (trouble := deployment.trouble) and reports_denial(trouble.message):
        if repeats is FailureReason.NOT_CREATED:
            failures += [trouble] * missing
        elif min(ages.values()) >= _TERMINATION_TIME:
            failures += [trouble] * missing
            costly = costly or trouble
    causes |= {each.pod: cause for each, cause in zip(reversed(limited), failures, strict=False)}
    return Failures(causes, costly)


def _has_ready_replacements(surge: Surge, deployment: Deployment) -> bool:
    """Whether only ``minReadySeconds`` is left, for which the timeout does not run."""
    staying = surge.pods_to_keep(deployment)
    return len(staying) >= surge.replicas.users and all(pod.is_ready for pod in staying)


def timeout_time(
    turn: PodToReplace, surge: Surge | None, deployment: Deployment, timeout: timedelta
) -> datetime | None:
    """Return when :func:`find_failures` ends the pod's replacement, if its timeout is running."""
    if surge is None or turn.has_policy_limit or _has_ready_replacements(surge, deployment):
        return None
    for each in surge.replacements_in_phases(ReplacementPhase.ADDING):
        if each.pod == turn.pod and not (each.held_since or turn.keeps_turn):
            return add_duration(each.since, timeout)
    return None


def find_expired_limit(
    turn: PodToReplace, decision: WaitDecision, last_reason: str
) -> ReplacementProblem | None:
    """Return a problem if ``keepAvailable`` has asked for the turn, and no longer waits for it."""
    if turn.keeps_turn or decision.holds or decision.surge_until or not decision.reason:
        return None
    is_named = last_reason in decision.message
    message = decision.message if is_named else f"{decision.message}; {last_reason}"
    return ReplacementProblem(FailureReason.NOT_READY, message)


def describe_problems(staying: Sequence[Replica], deployment: Deployment) -> str:
    """Say why the pods that are to stay are missing or unready, or return ""."""
    return "; ".join(each.message for each in _problems(staying, deployment))


def time_to_limit(turn: PodToReplace, decision: WaitDecision, now: datetime) -> timedelta | None:
    """Return when to call :func:`find_expired_limit` again, or None if no limit is running."""
    if turn.keeps_turn or decision.holds:
        return None
    if decision.goes_last:
        return _LAST_POD_TIME
    return decision.surge_until - now if decision.surge_until else None


def _has_conflict(pod: Replica) -> bool:
    return any(words in pod.scheduling_error for words in _CONFLICTS)


def _unschedulable_pods(
    pods: Sequence[Replica], *, is_repeat: bool
) -> Iterator[ReplacementProblem]:
    """Yield the scheduling errors not worth waiting out: all of them, after a timeout."""
    for pod in pods:
        if _has_conflict(pod) or (is_repeat and pod.scheduling_error):
            message = f"replacement {pod.name} cannot be scheduled: {pod.scheduling_error}"
            yield ReplacementProblem(FailureReason.UNSCHEDULABLE, message)


def _failing_pods(
    adding: Sequence[Replacement], deployment: Deployment
) -> ReplacementProblem | None:
    """Return a problem if kubelets keep rejecting new pods, which the ReplicaSet then recreates."""
    start = min(each.since for each in adding).replace(microsecond=0)
    failed = [pod for pod in deployment.failed_pods if pod.created >= start]
    return failed[-1].trouble if len(failed) >= _MAX_FAILED_PODS else None


def _spread_violation(surge: Surge, deployment: Deployment) -> ReplacementProblem | None:
    """Return a problem if a new pod would violate ``maxSkew`` once the replaced pods are gone.

    The scheduler still counted the requested pods, so only their domains need another check.
    An only pod's replacement stays where the scheduler has put it, as in a rollout.
    """
    if not _wants_several(surge):
        return None
    marked = surge.marked_pods
    staying = surge.pods_to_keep(deployment)
    for spread in deployment.spreads:
        if len(staying) < surge.replicas.users or spread.has_unscheduled_pods:
            continue  # a later replacement may still restore the balance
        domains = spread.domains
        counts = Counter(domain for uid, domain in domains.items() if uid not in marked)
        vacated = [domains[uid] for uid in surge.pod_uids(ReplacementPhase.ADDING) & domains.keys()]
        for pod in filter(surge.is_new_pod, staying):
            domain = domains.get(pod.uid, "")
            if any(counts[domain] - counts[each] > spread.max_skew for each in vacated):
                message = (
                    f"replacement {pod.name} was scheduled to {spread.key}={domain}, which would "
                    f"violate the topology spread constraint (maxSkew {spread.max_skew})"
                )
                return ReplacementProblem(FailureReason.UNSCHEDULABLE, message)
    return None


def _problems(staying: Sequence[Replica], deployment: Deployment) -> list[ReplacementProblem]:
    problems = [deployment.trouble] if deployment.trouble else []
    return problems + [
        replace(pod.trouble, message=f"{pod.name}: {pod.trouble.message}")
        for pod in staying
        if pod.trouble
    ]


def _timeout_cause(
    staying: Sequence[Replica], deployment: Deployment, timeout: timedelta
) -> ReplacementProblem:
    problems = _problems(staying, deployment)
    details = describe_problems(staying, deployment) or "no pod was created"
    is_starting = any(pod.trouble == STARTING for pod in staying)
    reason = problems[0].reason if problems and not is_starting else FailureReason.NOT_READY
    return ReplacementProblem(reason, f"timed out after {format_duration(timeout)}: {details}")
