"""The pods that go last on their node, and those that stay down because they do not."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from datetime import timedelta
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.objects.hold_storage import APPLY_CRDS
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.platform_drains import NodeDrain, node_drains
from cli.forecast.prediction.pods import PodForecast, is_kept_by_pdb
from cli.forecast.prediction.replicas import node_bound_workloads
from cli.forecast.prediction.volume_ties import find_unseen_ties
from cli.forecast.preflight.order import GOES_LAST, describe_last_place, is_held_for_itself
from cli.forecast.preflight.predicted_protection import (
    is_serving,
    keeps_available,
    predict_protection,
)
from drain.objects.key import Key
from rules.model.hold_record import Protection
from rules.text.times import format_duration

_HELD_FIRST: Final = "cordon the node, and run 'usher evict' for the held pods before you drain it"
FINDINGS: Final = Findings()


@FINDINGS.problem("outdated-crd")
def _outdated_crd(forecast: Forecast) -> Iterator[Occurrence]:
    """The EvictionHold CRD is out of date, so no pod is evicted last under `keepAvailable`.

    Remedy: Apply the chart with `crds.enabled=true`, or apply the output of `usher crds`.
    See docs/keep-available.md#pods-that-are-evicted-last.
    """
    if forecast.state.hold_storage.is_outdated:
        message = "is out of date, so a pod that must go down is not evicted last"
        yield Occurrence("The CRD evictionholds.usher.dev", message, APPLY_CRDS)


@FINDINGS.note("kept-down")
def _kept_down(forecast: Forecast) -> Iterator[Occurrence]:
    """A pod that fits only one node stays down while Usher holds another pod there.

    The report says why the pod is not evicted last.

    Remedy: Select the pod with a `keepAvailable` policy. If one selects it already, cordon the
    node, and run `usher evict` for the held pods before you drain it.
    See docs/keep-available.md#when-an-outage-can-be-longer.
    """
    bound = node_bound_workloads(forecast.replicas, forecast.strandings)
    keys = {pod.key for workload in bound for pod in forecast.replicas[workload]}
    if forecast.selection:  # all others wait for a new node, and not for the end of the drain
        keys = {key for key in keys if forecast.strandings[key].shortage.need.is_pinned}
    tied = (each for each in forecast.evictions if each.pod.key in forecast.state.context.tied)
    keys |= {each.pod.key for each in tied if _is_kept_replica(each, forecast)}
    kept = (each for each in forecast.evictions if _is_kept_replica(each, forecast))
    # The last ready pods of a workload go last, whether they are tied or not.
    early = (each.pod for each in kept if each.pod.workload_key not in bound)
    unseen = find_unseen_ties(forecast.state, early)
    keys |= unseen
    for drain in node_drains(forecast) if keys else ():
        for position, group in enumerate(drain.groups):
            workloads = defaultdict[Key, list[PodForecast]](list)
            for each in (each for each in group if each.pod.key in keys):
                workloads[each.pod.workload_key].append(each)
            for pods in workloads.values():
                if not (is_kept_by_pdb(pods) or any(e.outcome is Outcome.BLOCKED for e in pods)):
                    yield from _describe_outage(pods[0], drain, position, forecast, unseen)


@FINDINGS.note(GOES_LAST, is_abridged=True)
def _last_places(forecast: Forecast) -> Iterator[Occurrence]:
    """A pod that must go down, or that fits only its node, waits for the held pods there.

    Remedy: None is needed. The wait keeps the outage short.
    See docs/keep-available.md#pods-that-are-evicted-last.
    """
    last = (each for each in forecast.evictions if each.result.wait.after)
    for each in sorted(last, key=lambda each: each.wait, reverse=True):
        message = describe_last_place(each.result.wait)
        yield Occurrence(each.subject, message, "none is needed; the wait keeps the outage short")


def _is_kept_replica(each: PodForecast, forecast: Forecast) -> bool:
    return each.pod.workload_key in forecast.replicas and any(map(keeps_available, each.policies))


def _describe_outage(
    own: PodForecast, drain: NodeDrain, position: int, forecast: Forecast, unseen: Collection[Key]
) -> Iterator[Occurrence]:
    """Add up the holds that can follow the eviction of ``own``, whose group has ``position``."""
    beside, *behind = (_longest_held(each, own, forecast) for each in drain.groups[position:])
    later = [each for each in behind if each]
    held, length = later, sum((each.wait for each in later), timedelta())
    cause, remedy = _why_not_last(own, forecast)
    if own.pod.key in unseen and not own.result.wait.after:
        cause, remedy = "the controller cannot tell that its volume fits no other node", _HELD_FIRST
    own_wait = own.wait if own.result.wait.holds_now else timedelta()
    if cause and beside and beside.wait > own_wait:
        held, length = [beside, *later], length + beside.wait - own_wait
    if later and drain.platform:
        cause, remedy = f"{drain.platform.name} evicts it in an earlier group", _HELD_FIRST
    if held:
        message = (
            f"fits only its own node, and stays down for up to {format_duration(length)} while "
            f"Usher holds {' and '.join(each.subject for each in held)} there, because {cause}"
        )
        yield Occurrence(own.subject, message, remedy)


def _longest_held(
    group: Sequence[PodForecast], own: PodForecast, forecast: Forecast
) -> PodForecast | None:
    held = (each for each in group if is_held_for_itself(each.result, forecast.state.context))
    others = (each for each in held if each.subject != own.subject)
    return max(others, key=lambda each: each.wait, default=None)


def _why_not_last(own: PodForecast, forecast: Forecast) -> tuple[str, str]:
    """Return the cause and the remedy, which are empty if the pod goes last."""
    state, pod = forecast.state, own.pod
    is_selected = any(map(keeps_available, own.policies))
    protection = predict_protection(pod, state.context, own.result.budgets)
    ready = state.context.ready_counts.get(pod.workload_key, 0)
    is_untied = pod.key not in state.context.tied
    is_left_to_pdb = is_untied and protection is Protection.PDB
    has_preview = is_untied and ready > len(forecast.replicas[pod.workload_key])
    is_broken = pod.is_unready and not is_serving(pod, state.context)
    causes = (
        (own.is_excluded, "the gate skips its namespace", _HELD_FIRST),
        (is_broken, "keepAvailable holds no unready pod", f"fix the pod, or {_HELD_FIRST}"),
        (is_left_to_pdb, "its PDB lets all of its pods go", _HELD_FIRST),
        (has_preview, "the gate counts its preview pods", "promote or abort the release first"),
        (
            not is_selected,
            "no keepAvailable policy selects it",
            "select it with a policy that sets wait.keepAvailable, so that it is evicted last",
        ),
        (state.hold_storage.is_outdated, "the EvictionHold CRD is out of date", APPLY_CRDS),
    )
    return next(((cause, remedy) for applies, cause, remedy in causes if applies), ("", ""))
