"""The manual's rule for the clock, computed from a schedule and without any of Usher's code.

Usher sees a condition a moment late, and records only some calls. So the rule has two readings:
one that resets a clock only when it must, and one that resets it whenever it may. A pod must stay
while the first holds it, and must go once the second does not.
"""

import math
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import NamedTuple

from tests.fakes.hold_cluster import instant

CAP = 600
"""``controller.waitLimit``, in seconds."""
DAY = 24 * 3600
TIME, WORK, PROBE = range(3)
ORDER = {
    "age": TIME,
    "window": TIME,
    "job": WORK,
    "label": WORK,
    "annotation": WORK,
    "probe": PROBE,
}
LASTING = ("job", "age", "window")


@dataclass(frozen=True)
class Policy:
    kinds: tuple[str, ...]
    at_most: int
    opens: int
    """When the pod is old enough, or the daily window first opens."""
    length: int

    def wait(self):
        window = {"from": f"{instant(self.opens):%H:%M}", "for": f"{self.length}s"}
        fields = {
            "label": {"while": {"matchLabels": {"busy": "true"}}},
            "annotation": {"whileAnnotated": True},
            "age": {"minAge": f"{self.opens}s"},
            "window": {"windows": [window]},
            "probe": {"until": {"httpGet": {"port": 80}}},
        }
        found = {name: value for k in self.kinds for name, value in fields.get(k, {}).items()}
        return found | {"atMost": f"{self.at_most}s"}


@dataclass
class Pod:
    policies: list[Policy]
    flips: list[float]
    """When it turns idle, busy, idle and so on. Its endpoint says yes while it is idle."""
    cap: float = CAP

    def has(self, *kinds):
        return any(kind in kinds for policy in self.policies for kind in policy.kinds)

    def changes(self, begin, end):
        """Return the times between two moments at which a condition may become met or unmet."""
        times = list(self.flips)
        for policy in self.policies:
            if "age" in policy.kinds:
                times.append(policy.opens)
            if "window" in policy.kinds:
                opened = begin - (begin - policy.opens) % DAY
                times += [opened + policy.length, opened + DAY, opened + DAY + policy.length]
        return sorted(time for time in times if begin < time < end)

    def is_busy(self, time):
        return sum(flip <= time for flip in self.flips) % 2 == 0

    def met_at(self, policy, kind, time):
        """Return when a condition is met if only time passes: ``time`` itself if it is met now."""
        if kind == "age":
            return max(time, policy.opens)
        if kind == "window":
            since_opening = (time - policy.opens) % DAY
            return time if since_opening < policy.length else time + DAY - since_opening
        return math.inf if kind == "job" or self.is_busy(time) else time


class Reading(NamedTuple):
    two_hours: float
    minute: float
    unrecorded: float
    """How long before the last call the silence may seem to have begun."""
    doubts_probes: bool
    """Whether a probe counts as met even while its endpoint says no."""


@dataclass
class Clock:
    pod: Pod
    reading: Reading
    starts: dict[tuple[int, int], float] = field(default_factory=dict)
    """By the policy's index and the order of its condition."""
    first: float | None = None
    first_probe: float | None = None
    last_call: float = -math.inf
    is_overridden: bool = False
    jump: float = math.inf
    """When the API server's time jumps forward, which may end the wait for an age or a window."""
    ahead: float = 0.0
    """How far it jumps. Such a wait gets at most that much shorter."""

    def call(self, time, *, is_denied=True, may_defer=True):
        """Count a call. Return when the hold ends as things stand, or None if the pod is free."""
        self._reset(time)
        self.last_call = time
        clock = self if is_denied else self._copy()
        ends = clock._run(time, may_defer=may_defer)
        return None if self.is_overridden else max(ends.values(), default=None)

    def holding(self, time):
        """Return the kinds of condition that would hold the pod, each with its policy's index."""
        clock = self._copy()
        clock._reset(time)
        return {} if clock.is_overridden else clock._run(time, may_defer=False)

    def limit(self, time):
        """Return when the pod is free if the calls go on, and it stays as busy as it is."""
        clock = self._copy()
        clock._reset(time)
        clock.pod = replace(self.pod, flips=[flip for flip in self.pod.flips if flip <= time])
        while ends := clock._run(time):
            time = min([*ends.values(), *clock.pod.changes(time, math.inf)]) + 0.001
        return time

    def give_up(self):
        self._drop(lambda _, order: order == PROBE)

    def _copy(self):
        return Clock(**vars(self) | {"starts": dict(self.starts)})

    def _reset(self, time):
        if time - self.last_call >= self.reading.two_hours:
            self._drop(lambda *_: True)
            self.is_overridden = False
        elif time - self.last_call + self.reading.unrecorded >= self.reading.minute:
            met = [self._was_met(policy, time) for policy in self.pod.policies]
            self._drop(lambda index, _: met[index])

    def _was_met(self, policy, time):
        """Whether all its conditions were met for a minute since the last call."""
        kinds = [k for k in policy.kinds if k != "probe" or not self.reading.doubts_probes]
        is_asked = all(each.kinds == ("probe",) for each in self.pod.policies)
        if "probe" in kinds and not is_asked:
            return False
        met_since = silent_since = self.last_call - self.reading.unrecorded
        for begin, end in pairwise([silent_since, *self.pod.changes(silent_since, time), time]):
            moment = (begin + end) / 2
            if any(self.pod.met_at(policy, kind, moment) > moment for kind in kinds):
                met_since = end
            elif end - met_since >= self.reading.minute:
                return True
        return False

    def _drop(self, is_reset):
        self.starts = {key: start for key, start in self.starts.items() if not is_reset(*key)}
        orders = {order for _, order in self.starts}
        self.first = self.first if orders - {PROBE} else None
        self.first_probe = self.first_probe if PROBE in orders else None

    def _end_after_jump(self, end):
        return min(end, max(self.jump, end - self.ahead))

    def _run(self, time, *, may_defer=True):
        """Start the clocks, and return the end of each condition that holds the pod."""
        self.first = time if self.first is None else self.first
        self.first_probe = time if self.first_probe is None else self.first_probe
        ends = {}
        for order in (TIME, WORK, PROBE):
            earlier = {
                (index, kind): self._end_after_jump(end) if ORDER[kind] == TIME else end
                for (index, kind), end in ends.items()
            }
            for index, policy in enumerate(self.pod.policies):
                kinds = [kind for kind in policy.kinds if ORDER[kind] == order]
                if not kinds:
                    continue
                start = self.starts.get((index, order), math.inf)
                if may_defer or start > time:  # no policy uses up another's time
                    others = (end for (other, _), end in earlier.items() if other != index)
                    start = max([min(start, time), *others])
                self.starts[index, order] = start
                cap = (self.first_probe if order == PROBE else self.first) + self.pod.cap
                for kind in kinds:
                    end = min(self.pod.met_at(policy, kind, time), start + policy.at_most, cap)
                    if end > time:
                        ends[index, kind] = end
        return ends
