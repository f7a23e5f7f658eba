"""Predict which pods go last on their node, with the controller's own rules."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from cli.forecast.preflight.check import DrainEffect, PreflightContext
from cli.forecast.preflight.predicted_protection import (
    is_serving,
    keeps_available,
    predict_free_places,
    predict_protection,
)
from cli.forecast.preflight.results import PreflightFinding, PreflightResult
from cli.forecast.preflight.upstream import why_request_skips_wait
from cli.forecast.preflight.waits import PodWait, selecting_policies
from drain.hold.order import HeldNeighbor, awaited_neighbors, extends_wait
from drain.objects.key import Key
from rules.model.hold_record import Protection
from rules.model.policies import WAIT_RESPONDER
from rules.text.times import ZERO, format_duration

GOES_LAST: Final = "goes-last"
_START: Final = ZERO
"""The time of the drain's calls. Only the durations from then on matter."""


def with_last_places(
    results: Sequence[PreflightResult], context: PreflightContext, stranded: Collection[Key] = ()
) -> list[PreflightResult]:
    """Extend the waits of the pods that go last. A drain calls for all ``results`` at once.

    ``stranded`` are the workloads whose ready pods fit no other node.
    """
    held: defaultdict[str, dict[HeldNeighbor, PodWait]] = defaultdict(dict)
    called = [each for each in results if not each.is_kept]
    down = {each.pod.key for each in called if _must_go_down(each, context, stranded)}
    tied = [each for each in called if _is_tied(each, context) and each.pod.key not in down]
    spared = _spared_together(tied, context)
    for each in called:
        if is_held_for_itself(each, context) and each.pod.key not in spared:
            held[each.pod.spec.node_name][_as_neighbor(each, context)] = each.wait
    last = down | {each.pod.key for each in tied}
    return [
        _behind(each, held[each.pod.spec.node_name], context, is_tied=each.pod.key not in down)
        if each.pod.spec.node_name in held and each.pod.key in last
        else each
        for each in results
    ]


def is_held_for_itself(result: PreflightResult, context: PreflightContext) -> bool:
    """``keepAvailable`` does not wait for a replacement that surge cannot start."""
    wait, workload = result.wait, result.pod.workload_key
    if not wait.limit or wait.after:
        return False
    gives_up = context.surge_gives_up_early(workload) and context.workload_sizes.get(workload) == 1
    return wait.holds_now or not (gives_up and all(map(keeps_available, wait.policies)))


def _must_go_down(
    result: PreflightResult, context: PreflightContext, stranded: Collection[Key]
) -> bool:
    pod, workload = result.pod, result.pod.workload_key
    if context.ready_counts.get(workload) != 1 and workload not in stranded:
        return False
    if result.is_skipped or pod.is_terminating or not is_serving(pod, context):
        return False
    protection = predict_protection(pod, context, result.budgets)
    if protection is Protection.SURGE:
        return workload in context.surge_obstacles or workload in stranded
    return protection is not Protection.PDB


def _is_tied(result: PreflightResult, context: PreflightContext) -> bool:
    pod = result.pod
    if pod.key not in context.tied or result.is_skipped or pod.is_terminating:
        return False
    return predict_protection(pod, context, result.budgets) in (Protection.TURNS, Protection.PDB)


def _spared_together(tied: Sequence[PreflightResult], context: PreflightContext) -> set[Key]:
    """Return the pods that wait only for their neighbors, so that none waits for them."""
    counts = Counter((each.pod.spec.node_name, each.pod.workload_key) for each in tied)
    spared = set()
    for pod, wait in ((each.pod, each.wait) for each in tied):
        places = predict_free_places(pod.workload_key, context)
        has_other_wait = wait.holds_now or not all(map(keeps_available, wait.policies))
        if counts[pod.spec.node_name, pod.workload_key] <= places and not has_other_wait:
            spared.add(pod.key)
    return spared


def _as_neighbor(result: PreflightResult, context: PreflightContext) -> HeldNeighbor:
    pod, workload = "/".join(result.pod.key), "/".join(result.pod.workload_key)
    limit = _START + result.wait.limit
    is_tied = result.pod.key in context.tied
    return HeldNeighbor(
        pod, workload, limit, is_provisional=False, called_until=_START, is_tied=is_tied
    )


def _behind(
    result: PreflightResult,
    held: Mapping[HeldNeighbor, PodWait],
    context: PreflightContext,
    *,
    is_tied: bool,
) -> PreflightResult:
    pod, own, itself = result.pod, result.wait, _as_neighbor(result, context)
    awaited = list(
        awaited_neighbors(itself.pod, itself.workload, _START, held, _START, is_tied=itself.is_tied)
    )
    if not (awaited and extends_wait(awaited[0].limit, itself.limit if itself in held else None)):
        return result
    keeping = list(filter(keeps_available, selecting_policies(pod, context)))
    if not keeping or (context.is_requested and why_request_skips_wait(pod, context)):
        return result
    wait = PodWait(
        (*own.policies, *(each for each in keeping if each not in own.policies)),
        max(own.limit, held[awaited[0]].limit),
        own.holds_now or any(held[each].holds_now for each in awaited),
        after=awaited[0].pod,
        is_tied=is_tied,
    )
    responders = result.responders
    if WAIT_RESPONDER not in responders:
        responders = (WAIT_RESPONDER, *responders)
    remark = PreflightFinding(GOES_LAST, DrainEffect.WARN, describe_last_place(wait))
    return result._replace(wait=wait, responders=responders, remarks=(*result.remarks, remark))


def describe_last_place(wait: PodWait) -> str:
    cause = "can return only to its node" if wait.is_tied else "must go down"
    return f"{cause}, and first waits up to {format_duration(wait.limit)} for pod {wait.after}"
