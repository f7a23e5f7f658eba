"""Derives the faults from the requests that each scene makes. No request is named here."""

import random
from collections import defaultdict
from typing import NamedTuple

from tests.fakes.hold_cluster import BEGIN
from tests.sweep.faults import ALL, ERRORS, FAULT_SECONDS, NONE, Fault
from tests.sweep.scenes import SCENES
from tests.sweep.trial import play
from tests.sweep.users import PROCESSES

_REFUSAL = "403"
"""The error that looks most like an answer."""
_BURST_GAP_SECONDS = 0.2
_LEAD_SECONDS = 0.005
"""Watches break this long before a burst, so that they miss its events."""


class Target(NamedTuple):
    """One kind of request in one scene, and the times at which it can begin to fail."""

    scene: str
    user: str
    kind: str
    breaks_watches: bool
    starts: list[float]
    release: float
    """When the first pod goes if nothing fails. In a scene without pods, its last request."""

    @property
    def main_starts(self):
        """Return the starts at which a wrong guess is likeliest to let a pod go.

        With watches, they are the first use and the last use just before the release. Without
        them, it is the latest fault that is over while the pod is still protected.
        """
        first, earlier = self.starts[0], self.release - FAULT_SECONDS
        if self.breaks_watches:
            return {max((each for each in self.starts if each <= earlier), default=first)}
        just_before = (each for each in self.starts if earlier < each < self.release)
        return {first, max(just_before, default=first)}

    def case(self, error, start):
        return Case(self.scene, Fault(self.user, self.kind, error, start, self.breaks_watches))


class Case(NamedTuple):
    scene: str
    fault: Fault


def record_targets(scene):
    trial = play(SCENES[scene])
    end = trial.network.exchanges[-1].time
    release = min((pod.deleted - BEGIN for pod in trial.pods), default=end)
    starts = defaultdict(set)
    for each in trial.network.exchanges:
        if each.has_arrived and each.request.user in PROCESSES:
            starts[each.request.user, each.request.kind, False].add(each.time)
    for start in _burst_starts(trial.network.exchanges):
        starts[ALL, ALL, False].add(start)
        starts[ALL, ALL, True].add(start)
        for user, kind in _kinds_without_watches(scene, start, trial):
            starts[user, kind, True].add(start)
    return [Target(scene, *key, sorted(times), release) for key, times in sorted(starts.items())]


def _burst_starts(exchanges):
    """Yield a time just before each group of requests. A lone request is no group."""
    bursts = []
    for each in exchanges:
        if not bursts or each.time - bursts[-1][-1] > _BURST_GAP_SECONDS:
            bursts.append([])
        bursts[-1].append(each.time)
    for times in bursts:
        if len(times) > 1:
            yield round(times[0] - _LEAD_SECONDS, 3)


def _kinds_without_watches(scene, start, trial):
    """A process makes other requests when its watches are broken, so record it again."""
    for user in sorted({each.request.user for each in trial.network.exchanges} & {*PROCESSES}):
        fault = Fault(user, NONE, _REFUSAL, start, breaks_watches=True)
        for each in play(SCENES[scene], fault).network.exchanges:
            if each.has_arrived and fault.covers(each.request.user, each.time):
                yield user, NONE if each.request.verb == "watch" else each.request.kind


def all_cases(targets):
    return [
        target.case(error, start)
        for target in targets
        for start in target.starts
        for error in ERRORS
    ]


def covering_cases(targets):
    """Refuse each kind of request in every scene, and give it each other error in one of them.

    Where all kinds fail together, every scene gets every error. So does each kind in a scene with
    processes of its own, which is cheap.
    """
    groups = defaultdict(list)
    for target in targets:
        if not target.kind.startswith("watch "):  # every case that breaks the watches fails these
            scene = target.scene if target.kind == ALL or SCENES[target.scene].start else ""
            groups[scene, target.user, target.kind, target.breaks_watches].append(target)
    cases = []
    for key, group in groups.items():
        scene, user, kind, breaks_watches = key
        has_both_modes = (scene, user, kind, not breaks_watches) in groups
        is_main_mode = not has_both_modes or breaks_watches == _can_replace_watch(kind)
        places = [(target, start) for target in group for start in sorted(target.main_starts)]
        if is_main_mode or not breaks_watches:
            cases += [target.case(_REFUSAL, start) for target, start in places]
        chance = random.Random(str(key))  # a new kind of request changes no other kind's cases
        for error in ERRORS:
            target, start = chance.choice(places)
            if is_main_mode or error == _REFUSAL:
                cases.append(target.case(error, start))
    return sorted(set(cases))


def _can_replace_watch(kind):
    return kind == ALL or kind.startswith("list ")
