"""Which conditions of a policy's ``wait`` a pod does not meet. Limits do not count here."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from threading import Lock
from types import MappingProxyType
from typing import Final, NamedTuple

from cachetools import LRUCache, cached

from rules._durations import policy_duration
from rules._hold.annotations import holding_annotations
from rules._hold.record import ConditionKind, LastPlace
from rules._hold.windows import next_open_time
from rules._selector_text import format_selector
from rules.api import ApiType
from rules.facts import PodToEvict
from rules.field import FieldError
from rules.field_validation import validate_fields
from rules.pod_parts import StatusWithPhase
from rules.policies import AnyPolicy, LabelSelector, WaitSpec, selector_matches
from rules.policy.wait import WAIT_FIELD, validate_wait
from rules.texts import printable
from rules.times import add_duration, format_time

NOT_PROBED: Final = "no recent answer"
PROBES_OFF: Final = "probes are off; see the chart value controller.waitProbes"
NO_TURN: Final = "Usher's controller has not given the pod a turn"
_MAX_VALIDATED: Final = 256
"""How many results of validation are cached. Every call needs those of its pod's policies."""


class WaitingPod(NamedTuple):
    """A pod that has started and not ended, with the policies that select it."""

    created: datetime
    labels: Mapping[str, str]
    policies: Sequence[AnyPolicy]
    annotations: Mapping[str, str] = MappingProxyType({})
    start_time: datetime | None = None
    """Its ``status.startTime``."""
    probe_problem: str = NOT_PROBED
    """Why ``until.httpGet`` is not met, or "" if the pod has just answered 200."""
    workload: str = ""
    """What to call the workload that ``keepAvailable`` protects, or "" if it ignores the pod."""
    turn_problem: str = NO_TURN
    """Why ``keepAvailable`` is not met, or "" if the pod has a turn."""
    last: LastPlace | None = None
    """What it waits for if ``keepAvailable`` cannot keep its workload up."""
    must_go_down: bool = False
    """Whether it can get neither a turn nor a replacement, and so waits only to go last."""


class _ContainerState(ApiType):
    running: ApiType | None = None
    terminated: ApiType | None = None


class ContainerSpec(ApiType):
    name: str = ""
    restart_policy: str = ""


class _ContainerStatus(ApiType):
    name: str = ""
    state: _ContainerState = _ContainerState()
    last_state: _ContainerState = _ContainerState()


class StatusWithInitContainers(StatusWithPhase):
    init_container_statuses: tuple[_ContainerStatus, ...] = ()
    container_statuses: tuple[_ContainerStatus, ...] = ()

    def is_initializing(self, init_containers: Iterable[ContainerSpec]) -> bool:
        """Whether the pod is Pending, but has started a container that is not a native sidecar."""
        if self.phase != "Pending":
            return False
        sidecars = {each.name for each in init_containers if each.restart_policy == "Always"}
        ordinary = (each for each in self.init_container_statuses if each.name not in sidecars)
        containers = (*ordinary, *self.container_statuses)
        states = (each for c in containers for each in (c.state, c.last_state))
        return any(each != _ContainerState() for each in states)


class InitializingPod(PodToEvict):
    """Marks a Pending pod that has started its work. The released tuple has no field for it."""

    __slots__ = ()


class ServingPod(PodToEvict):
    """Marks a ready pod of a workload that ``keepAvailable`` can protect."""

    __slots__ = ()


def is_at_work(pod: PodToEvict) -> bool:
    return pod.is_running or (isinstance(pod, InitializingPod) and not pod.is_terminating)


def waiting_pod(pod: PodToEvict, policies: Sequence[AnyPolicy]) -> WaitingPod | None:
    """Return the planner's view of a pod, or None if it has no work to protect."""
    if not is_at_work(pod):
        return None
    return WaitingPod(
        pod.created,
        pod.labels,
        policies,
        annotations=pod.annotations,
        start_time=pod.start_time,
        workload="its workload" if isinstance(pod, ServingPod) else "",
    )


class Unmet(NamedTuple):
    reason: str
    ends: datetime | None = None
    """When the condition will be met, if that is known."""
    is_lasting: bool = False
    """Whether nothing that the pod does can end it and bring it back."""


class PolicyWait(NamedTuple):
    """One policy's ``wait``. An invalid one holds the pod up to the cap."""

    name: str
    spec: WaitSpec
    error: FieldError | None

    @property
    def at_most(self) -> timedelta:
        return timedelta.max if self.error else policy_duration(self.spec.at_most)

    @property
    def kinds(self) -> list[ConditionKind]:
        """The kinds of condition that the policy has. Without any, it waits for the pod's end."""
        spec = self.spec
        conditions = {
            ConditionKind.TIME: spec.min_age or spec.windows or spec.while_annotated,
            ConditionKind.WORK: spec.while_ or spec.while_annotated,
            ConditionKind.PROBE: spec.until,
            ConditionKind.AVAILABILITY: spec.keep_available,
        }
        kinds = [kind for kind, condition in conditions.items() if condition]
        return kinds if kinds and not self.error else [ConditionKind.WORK]

    def kinds_for(self, pod: WaitingPod) -> list[ConditionKind]:
        """The kinds of condition that apply to ``pod``."""
        return [k for k in self.kinds if pod.workload or k is not ConditionKind.AVAILABILITY]

    def unmet(self, kind: ConditionKind, pod: WaitingPod, now: datetime) -> Unmet | None:
        """Return the unmet condition of one of the policy's :attr:`kinds`."""
        if self.error:
            return Unmet(printable(f"{self.name} is invalid: {self.error}"))
        found = _CHECKS[kind](self.spec, pod, now)
        return found and found._replace(
            reason=printable(f"{self.name} holds the pod {found.reason}")
        )


def policy_waits(policies: Iterable[AnyPolicy]) -> Iterator[PolicyWait]:
    for policy in policies:
        if (wait := policy.spec.wait) is not None:
            name = f"{type(policy).__name__} {policy.metadata.name}"
            yield PolicyWait(name, wait, _first_error(wait))


@cached(LRUCache(_MAX_VALIDATED), key=repr, lock=Lock())  # a selector's labels are not hashable
def _first_error(wait: WaitSpec) -> FieldError | None:
    errors = (each.error for each in validate_fields(WAIT_FIELD, wait, None, updating=False))
    return next(errors, None) or next(validate_wait(wait), None)


def unmet_conditions(pod: WaitingPod, now: datetime) -> frozenset[tuple[str, str]]:
    """Return the policy's name and the kind of each unmet condition, apart from probes."""
    return frozenset(
        (wait.name, kind.value)
        for wait in policy_waits(pod.policies)
        for kind in wait.kinds_for(pod)
        if kind is not ConditionKind.PROBE and wait.unmet(kind, pod, now)
    )


def _unmet_time(wait: WaitSpec, pod: WaitingPod, now: datetime) -> Unmet | None:
    """Return the condition that ends last: an annotation, ``minAge`` or a window."""
    last, ends = None, now
    for annotation, expiry in _annotations(wait, pod, now):
        if expiry is not None:
            ends = expiry
            last = f"until its annotation {annotation} expires at {format_time(ends)}"
    if (old_enough := add_duration(pod.created, policy_duration(wait.min_age))) > ends:
        ends = old_enough
        last = f"until it is {wait.min_age} old at {format_time(ends)}"
    if (opens := next_open_time(wait.windows, ends)) > ends:
        ends = opens
        last = f"until a maintenance window opens at {format_time(ends)}"
    is_lasting = old_enough > now or next_open_time(wait.windows, now) > now
    return Unmet(last, ends, is_lasting) if last else None


def _unmet_work(wait: WaitSpec, pod: WaitingPod, now: datetime) -> Unmet | None:
    if wait.while_ == LabelSelector() or not (wait.while_ or wait.while_annotated):
        return Unmet("until it ends", is_lasting=True)
    if wait.while_ and selector_matches(wait.while_, pod.labels):
        return Unmet(f"while its labels match {format_selector(wait.while_)}")
    lasting = (name for name, expiry in _annotations(wait, pod, now) if expiry is None)
    return next((Unmet(f"while it is annotated {name}") for name in lasting), None)


def _unmet_probe(wait: WaitSpec, pod: WaitingPod, _now: datetime) -> Unmet | None:
    if not (wait.until and (probe := wait.until.http_get) and pod.probe_problem):
        return None
    endpoint = f"GET {probe.path or '/'} on port {probe.port}"
    return Unmet(f"until {endpoint} answers 200 ({pod.probe_problem})")


def _unmet_availability(_wait: WaitSpec, pod: WaitingPod, _now: datetime) -> Unmet | None:
    if not pod.turn_problem:
        return None
    if pod.last and pod.must_go_down:
        return Unmet(f"because {pod.workload} goes down without it ({_describe_place(pod.last)})")
    otherwise = f"; otherwise {_describe_place(pod.last)}" if pod.last else ""
    return Unmet(f"to keep {pod.workload} available ({pod.turn_problem}{otherwise})")


def _describe_place(last: LastPlace) -> str:
    awaited = f"pod {last.after}" if last.after else "any pod that a policy holds"
    return f"it goes last on its node, after {awaited}"


_CHECKS: Final = {
    ConditionKind.TIME: _unmet_time,
    ConditionKind.WORK: _unmet_work,
    ConditionKind.PROBE: _unmet_probe,
    ConditionKind.AVAILABILITY: _unmet_availability,
}


def _annotations(
    wait: WaitSpec, pod: WaitingPod, now: datetime
) -> Iterable[tuple[str, datetime | None]]:
    return holding_annotations(pod.annotations, pod.start_time, now) if wait.while_annotated else ()
