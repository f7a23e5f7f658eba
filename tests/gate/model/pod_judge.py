"""The checks that both hold models make for a pod, with the two readings of the clock's rule."""

import math
import re

from tests.fakes.hold_cluster import seconds_of
from tests.gate.model.clock_rule import LASTING, Clock, Reading

SLACK = 4
"""Seconds of clock error and latency."""
PROBE_SLACK = 14
REVIEW = 30
"""How late the controller may see that a window has opened."""
RESTART = 40
"""How long a restart and its lost writes may delay anything."""
EARLY = "released early"


def delay_of(scene):
    """Return how late Usher may react in a scene of the availability model."""
    return SLACK + (RESTART if scene.restarts else 0) + 30 * (scene.read_seconds or 0)


def limit_in(message):
    """Return the limit that a 429 names, or None."""
    found = re.search(r"waiting until (\S+) at most", message)
    return found and seconds_of(found[1])


def is_lasting(clock, time):
    return any(kind in LASTING for _, kind in clock.holding(time))


class Judge:
    def __init__(self):
        self.violations = []

    def check(self, holds, time, what):
        if not holds:
            self.fail(time, what)

    def fail(self, time, what):
        self.violations.append(f"{time:.0f}: {what}")


class ClockJudge(Judge):
    def __init__(self, pod, *, delay, slack, doubts_probes):
        """Usher may see a change ``delay`` seconds late, and start a clock ``slack`` late."""
        super().__init__()
        self.pod, self.delay, self.slack = pod, delay, slack
        late = SLACK + delay + REVIEW * pod.has("window", "age", "probe")
        self.earliest = Clock(pod, Reading(7200 + SLACK, 60 + late, 0, doubts_probes=False))
        self.latest = Clock(pod, Reading(7200 - 300, 60 - SLACK, 30, doubts_probes))
        self.shown = None

    def show(self, time, limit):
        """The limit in a 429 or in the record must lie between the two readings."""
        if limit == self.shown or any(time - 3 * SLACK < flip <= time for flip in self.pod.flips):
            return
        self.shown = limit
        if self.pod.has("probe") and not self.pod.is_busy(time):
            return  # Usher cannot know that the endpoint will say yes
        earliest, latest = self.earliest.limit(time), self.latest.limit(time)
        self.check(
            earliest - SLACK <= limit <= latest + self.slack,
            time,
            f"wrong limit: shows {limit:.0f}, not {earliest:.0f} to {latest:.0f}",
        )

    def release(self, time, lag=0):
        """No condition may hold the pod that has been unmet all through the last moments."""
        pod = self.pod
        for (index, kind), end in self.earliest.holding(time).items():
            seconds = math.ceil(lag) + (PROBE_SLACK if kind == "probe" else SLACK)
            moments = [time - n for n in range(seconds)]
            is_unmet = all(pod.met_at(pod.policies[index], kind, m) > m for m in moments)
            is_early = is_unmet and end > time + SLACK
            self.check(not is_early, time, f"{EARLY}: {kind} holds until {end:.0f}")
