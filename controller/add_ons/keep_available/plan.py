"""Decide which pods a workload can spare under ``keepAvailable``. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from copy import deepcopy
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from controller.workloads.turns import WorkloadState, WorkloadTurn
from drain.disruption.surge import AWAITS_EVICTION
from drain.disruption.workload_protection import (
    choose_protection,
    free_places,
    max_unavailable,
    replaces_early,
)
from drain.hold.workload_answer import WorkloadAnswer
from drain.sizes import Sizes
from rules.model.hold_record import CLOCK_ERROR, Protection

_PAIR: Final = 2
_TOO_MANY_TIED: Final = "it cannot spare all of its pods that can return only to this node"


class Replica(NamedTuple):
    name: str
    uid: str
    is_available: bool
    """Whether it is ready, and neither terminating nor being removed by a responder."""
    template: str = ""
    """Tells the old and the new pods of a rollout apart."""
    unready_since: datetime | None = None
    is_doubtful: bool = False
    """Whether it is ready, but the gate may have admitted its eviction before that."""


class Applicant(NamedTuple):
    """A replica that a drain is trying to evict."""

    name: str
    uid: str
    wants_turn: bool
    last_call: datetime
    has_pdb: bool = False
    """Whether it has a PDB that may decide, and that selects no other workload."""
    first_call: datetime | None = None
    at_most: timedelta = timedelta.max
    most_ready: int = 0
    """The most ready pods that its workload has had during its wait, or 0 if that is unknown."""
    tied_to: str = ""
    """Its node, if that is being drained and the pod can return only there."""
    awaits_neighbors: bool = False
    """Whether it is tied, and another pod of its node is held or may be about to be."""

    def has_waited_half(self, now: datetime) -> bool:
        return self.first_call is not None and now - self.first_call >= self.at_most / 2


class Workload(NamedTuple):
    name: str
    replicas: Collection[Replica]
    sizes: Sizes
    has_surge: bool
    has_newly_ready_pod: bool = False
    ready_before: int = 0
    """Its ready pods before the evictions from which it has not recovered."""

    @property
    def available(self) -> frozenset[str]:
        return frozenset(each.uid for each in self.replicas if each.is_available)

    @property
    def has_extra_pods(self) -> bool:
        return self.is_rolling_out and replaces_early(self.name)

    @property
    def is_rolling_out(self) -> bool:
        return len({each.template for each in self.replicas}) > 1

    @property
    def may_lose_a_pod_to_its_rollout(self) -> bool:
        """Whether a rollout may be deleting one of its only two pods, because the other is ready.

        A rollout's controller does not use evictions, and it may not see one in time.
        """
        return self.sizes.expected == _PAIR and self.is_rolling_out and self.has_newly_ready_pod

    def lacks_replacement(self, pod_name: str, size_at_turn: int) -> bool:
        """Whether the replacement of a pod that has left may still come.

        A StatefulSet's surplus pods can outlast that pod, but they do not replace it. A scale-down
        removes the highest ordinals, so the pod may return for as long as a higher one exists.
        An owner can also skip an ordinal, so a full number of ready pods ends the wait.
        """
        if len(self.available) >= size_at_turn:
            return False
        if self.sizes.existing < min(size_at_turn, self.sizes.expected):
            return True
        names = {each.name for each in self.replicas}
        if not self.name.startswith("StatefulSet/") or pod_name in names:
            return False
        return any(_by_ordinal(each) > _by_ordinal(pod_name) for each in names)


def _by_ordinal(pod_name: str) -> tuple[int, str]:
    """Return a sort key for a StatefulSet's pods, whose names differ only in their ordinals."""
    return len(pod_name), pod_name


def plan_answers(
    workload: Workload, applicants: Collection[Applicant], turn: WorkloadTurn, now: datetime
) -> dict[str, WorkloadAnswer]:
    """Return the answer for each applicant by UID, and hand out turns in ``turn``."""
    available, places = workload.available, _places_for_turns(workload, applicants, now)
    turn.observe(WorkloadState(available, places=places), now)
    are_all_called = available <= {pod.uid for pod in applicants}
    answers = {
        pod.uid: _answer_without_turn(workload, pod, available, are_all_called=are_all_called)
        for pod in applicants
    }
    in_line = [
        pod
        for pod in applicants
        if pod.wants_turn and pod.uid in available
        if answers[pod.uid].protection is Protection.TURNS
    ]
    answers |= _hand_out_turns(workload, in_line, answers, turn, places, now)
    return answers | _answers_for_unready_pods(workload, applicants, answers, turn, now)


def answer_during_surge(workload: Workload, *, has_ended: bool) -> WorkloadAnswer:
    """Answer for a pod whose surge has begun. With a ready replacement, it need not go last."""
    answer = WorkloadAnswer(workload.name, Protection.SURGE)
    if has_ended and workload.available:
        return answer._replace(problem=AWAITS_EVICTION, is_replaced=True)
    return answer._replace(may_go_down=True, is_handed_over=has_ended)


def _answer_without_turn(
    workload: Workload, pod: Applicant, available: Collection[str], *, are_all_called: bool
) -> WorkloadAnswer:
    protection = choose_protection(
        workload.name, workload.sizes.expected, has_pdb=pod.has_pdb, has_surge=workload.has_surge
    )
    if protection in (Protection.SURGE, Protection.NONE):
        return WorkloadAnswer(workload.name, protection, may_go_down=True)
    if pod.uid not in available:
        if pod.awaits_neighbors:  # it can recover in place, but cannot return during the drain
            return WorkloadAnswer(workload.name, Protection.LAST, is_tied=True)
        return WorkloadAnswer(workload.name, protection)
    answer = WorkloadAnswer(workload.name, protection, is_tied=bool(pod.tied_to))
    ready = max(len(available), workload.ready_before)
    if protection is Protection.TURNS:
        return answer._replace(ready=ready, may_go_down=are_all_called)
    if pod.awaits_neighbors:
        return answer._replace(protection=Protection.LAST, ready=ready)
    return answer


def _hand_out_turns(
    workload: Workload,
    in_line: Collection[Applicant],
    answers: Mapping[str, WorkloadAnswer],
    turn: WorkloadTurn,
    places: int,
    now: datetime,
) -> dict[str, WorkloadAnswer]:
    """A tied pod claims no place until it can use one, so it keeps no other pod from its turn.

    The tied pods of a node go together: the first could not return while another one waits.
    """
    tied = Counter(pod.tied_to for pod in in_line if pod.tied_to)
    crowded = {node for node, pods in tied.items() if pods > max(places, 1)}
    asking = [pod for pod in in_line if not (pod.awaits_neighbors or pod.tied_to in crowded)]
    # Two groups would each claim a part of the places, so only the first joins the line.
    first, *later = _tied_groups(asking, turn, now) or [[]]
    deferred = {pod.uid for group in later for pod in group}
    for pod in asking:
        if pod.uid not in deferred:
            turn.note_yes(pod.name, pod.uid, pod.last_call, now)
    together = {pod.uid for pod in first}
    if not _has_places_for_all(first, turn, now):
        deferred |= together
    available, size = len(workload.available), workload.sizes.to_regain
    ready = min(available, size)
    occupied = workload.sizes.expected - available + max(places, 0)
    changed = {}
    for pod in sorted(in_line, key=lambda pod: pod.uid not in together):
        answer, ahead = answers[pod.uid], turn.pod_ahead_of(pod.uid, now)
        if pod.tied_to in crowded:
            answer = answer._replace(problem=_TOO_MANY_TIED)
        elif pod.uid in deferred:
            answer = answer._replace(problem=_TOO_MANY_TIED, room_since=turn.room_since)
        elif places <= 0 or ahead:
            problem = _problem(workload, ahead, places, occupied)
            answer = answer._replace(problem=problem, room_since=turn.room_since)
        elif pod.awaits_neighbors:
            answer = answer._replace(protection=Protection.LAST, room_since=turn.room_since)
        else:
            turn.take(pod.name, pod.uid, now)
            answer = answer._replace(has_turn=True, size=size, ready=ready)
        changed[pod.uid] = answer
    return changed


def _answers_for_unready_pods(
    workload: Workload,
    applicants: Collection[Applicant],
    answers: Mapping[str, WorkloadAnswer],
    turn: WorkloadTurn,
    now: datetime,
) -> dict[str, WorkloadAnswer]:
    """An unready pod occupies a place already. It gets a turn if it would get one as a ready pod.

    Only those want one that the drain may have made unready. They join no line, because their
    eviction takes no place from another pod.
    """
    replicas = (each for each in workload.replicas if not (each.is_available or each.is_doubtful))
    unready = {each.uid for each in replicas} & {
        pod.uid
        for pod in applicants
        if pod.wants_turn and answers[pod.uid].protection is Protection.TURNS
    }
    if not unready:
        return {}
    available = workload.available
    places = _places_for_turns(_with_one_recovered(workload, unready), applicants, now)
    places -= sum(turn.has_turn(uid, now) for uid in available)
    size = workload.sizes.to_regain
    ready = min(len(available) + len(unready), size)
    if places > 0:
        return {
            uid: answers[uid]._replace(has_turn=True, size=size, ready=ready) for uid in unready
        }
    problem = "the pod has turned unready during the drain, and too few others are ready"
    return {uid: answers[uid]._replace(problem=problem) for uid in unready}


def _with_one_recovered(workload: Workload, unready: Collection[str]) -> Workload:
    """Return the workload as if one of these pods were ready, and the others were not broken."""
    recovered = min(unready)
    replicas = [
        each._replace(is_available=each.uid == recovered, unready_since=None)
        if each.uid in unready
        else each
        for each in workload.replicas
    ]
    return workload._replace(replicas=replicas)


def _tied_groups(
    pods: Collection[Applicant], turn: WorkloadTurn, now: datetime
) -> list[list[Applicant]]:
    """Return the pods that share their node. A group with a turn is first, and then the oldest."""
    by_node = defaultdict[str, list[Applicant]](list)
    for pod in sorted(
        pods, key=lambda pod: (not turn.has_turn(pod.uid, now), pod.first_call or now)
    ):
        if pod.tied_to:
            by_node[pod.tied_to].append(pod)
    return [group for group in by_node.values() if len(group) > 1]


def _has_places_for_all(group: Collection[Applicant], turn: WorkloadTurn, now: datetime) -> bool:
    trial = deepcopy(turn) if group else turn
    for pod in group:
        if trial.pod_ahead_of(pod.uid, now):
            return False
        trial.take(pod.name, pod.uid, now)
    return True


def _places_for_turns(workload: Workload, applicants: Collection[Applicant], now: datetime) -> int:
    """Count the pods that the workload can spare now, including those that have a turn."""
    available, sizes = len(workload.available), workload.sizes
    unavailable = sizes.expected - available
    emptied = min(max(workload.ready_before - available, 0), unavailable)
    waiting = [each for each in applicants if each.wants_turn]
    stuck, broken = _stuck_pods(workload, waiting, now), _broken_pods(workload, waiting, now)

    without_stuck = sizes.expected - min(len(stuck), unavailable - emptied)
    # A rollout turns the replicas that surge has added into extra pods of its own.
    size = sizes.to_regain if workload.has_extra_pods and sizes.rests_on_scale else sizes.wanted
    places = free_places(min(without_stuck, size), available)
    has_lost_no_pod = _has_lost_no_pod(workload, waiting, now)
    if not emptied and (has_lost_no_pod or len(stuck | broken) == unavailable):
        places = max(places, 1)
    if workload.may_lose_a_pod_to_its_rollout:
        places -= 1
    return min(places, available - 1)


def _stuck_pods(workload: Workload, waiting: Collection[Applicant], now: datetime) -> set[str]:
    """Return the pods of a rollout whose template has had no ready pod for half of ``atMost``."""
    if not (waiting and workload.has_extra_pods):
        return set()
    patience = max(each.at_most for each in waiting) / 2
    working = {each.template for each in workload.replicas if each.is_available}
    candidates = [each for each in workload.replicas if each.template not in working]
    stuck_templates = {
        each.template
        for each in candidates
        if each.unready_since and now - each.unready_since >= patience
    }
    return {each.uid for each in candidates if each.template in stuck_templates}


def _broken_pods(workload: Workload, waiting: Collection[Applicant], now: datetime) -> set[str]:
    """Return the pods that were unready before a drain which has waited half of ``atMost``."""
    starts = [each.first_call for each in waiting if each.first_call and each.has_waited_half(now)]
    if not starts:
        return set()
    start = max(starts)
    return {
        each.uid for each in workload.replicas if each.unready_since and each.unready_since < start
    }


def _has_lost_no_pod(workload: Workload, waiting: Collection[Applicant], now: datetime) -> bool:
    """Whether a pod has waited half of ``atMost``, and only for places that were empty before.

    If the drain has evicted a broken pod, its replacement is new, so only the count shows this.
    A pod that is unready since the second half may replace one that has had a turn.
    """
    times = [each.unready_since for each in workload.replicas if not each.is_available]
    if workload.sizes.existing < workload.sizes.expected or not all(times):
        return False
    available, latest = len(workload.available), max(filter(None, times), default=None)
    return any(
        latest is None or not pod.has_waited_half(latest + CLOCK_ERROR)
        for pod in waiting
        if pod.has_waited_half(now) and 0 < pod.most_ready <= available
    )


def _problem(workload: Workload, ahead: str, places: int, occupied: int) -> str:
    """Name a pod only in a small workload: each new message costs a write per waiting pod."""
    if max_unavailable(workload.sizes.expected) > 1 and occupied > 1:
        return f"{occupied} of its pods are already unavailable or being evicted"
    if places > 0:
        return f"pod {ahead} goes first"
    if doubtful := [each.name for each in workload.replicas if each.is_doubtful]:
        return f"pod {min(doubtful)} has only just become ready, on a node that is being drained"
    if unavailable := [each.name for each in workload.replicas if not each.is_available]:
        return f"pod {min(unavailable)} is unavailable"
    if workload.sizes.existing < workload.sizes.expected:
        return "one of its pods has not been replaced yet"
    return "its rollout may be about to delete one of its two pods"
