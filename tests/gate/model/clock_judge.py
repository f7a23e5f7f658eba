"""The clock model's judge."""

import math

from tests.gate.model.clock_schedules import PATIENCE, PERIODS, UNNEEDED
from tests.gate.model.pod_judge import PROBE_SLACK, REVIEW, SLACK, ClockJudge, is_lasting
from tests.gate.model.usher import LEASE_RETRY

REQUEST_RETRY = 50
"""The controller's longest retry interval, with the wait responder's recheck before it."""

UNRECORDED = 300
"""Retries are recorded this rarely, so Usher may give up a drain this much after ``PATIENCE``."""


class ScheduleJudge(ClockJudge):
    """Follows one schedule with both readings of the rule, and collects what breaks either."""

    def __init__(self, schedule, delay, pause):
        """``delay`` is how long faults may delay anything."""
        pod, period = schedule.pod, PERIODS[schedule.tool]
        is_asked = len(pod.policies) == 1 and pod.policies[0].kinds == ("probe",)
        doubts_probes = not is_asked or bool(delay) or pause[0] < math.inf
        retry = period + SLACK if period else REQUEST_RETRY
        # Each policy's clock may start one retry after the previous policy has let go.
        slack = (retry + delay) * len(pod.policies) + SLACK + PROBE_SLACK * pod.has("probe")
        super().__init__(pod, delay=delay, slack=slack, doubts_probes=doubts_probes)
        self.schedule, self.pause = schedule, pause
        self.free_since = self.lasting_since = math.inf

    def is_paused(self, time):
        """Whether ``usher pause`` may be in effect. A resumed prober waits for 15 seconds."""
        return self.pause[0] <= time <= self.pause[1] + LEASE_RETRY + 15 + self.delay

    def call(self, time, *, is_held, is_certain=True, sent=math.inf):
        """Count a call, or a moment of an open request or of a paused scale-down.

        The gate may have missed a change of the pod that came after the call was ``sent``.
        """
        if not is_certain and self.is_paused(time):
            self.earliest.call(time, may_defer=False)
            self.free_since = math.inf
            return
        if time - self.latest.last_call > 25:  # the record may have been deleted
            self.latest.is_overridden = False
            self.free_since = math.inf
        if time - self.latest.last_call > PATIENCE - UNRECORDED - SLACK:
            self.latest.give_up()
        if time - self.earliest.last_call > PATIENCE + UNRECORDED + REVIEW + SLACK + self.delay:
            self.earliest.give_up()
        has_changed = any(sent < flip <= time for flip in self.pod.flips)
        self.earliest.call(time, is_denied=is_held, may_defer=is_certain and not has_changed)
        is_held = is_held and bool(self.latest.holding(time))
        is_free = self.latest.call(time, is_denied=is_held) is None
        if is_free and time >= self.schedule.refused_until and not self.is_paused(time):
            self.free_since = min(self.free_since, time)
        else:
            self.free_since = math.inf
        self.check(time - self.free_since <= self.slack, time, f"free since {self.free_since:.0f}")

    def give_up(self, time, *, is_certain):
        self.latest.give_up()
        if is_certain and self.schedule.gap[1] - time > 2 * SLACK + 5 + self.delay:
            self.earliest.give_up()

    def override(self):
        self.earliest.is_overridden = self.latest.is_overridden = True

    def scale_down_is_paused(self, time):
        self.call(time, is_held=True, is_certain=False)
        self.free_since = math.inf  # the autoscaler returns only after its unneeded time
        if is_lasting(self.latest, time) or self.is_paused(time):
            self.lasting_since = time
        self.check(time - self.lasting_since <= self.slack, time, "the pause has no cause")

    def start_attempt(self, time, last_denial):
        """A pod that has paused the scale-down since the last attempt must cost no other."""
        if self.delay or self.pause[0] < time or not time - last_denial < 2 * UNNEEDED:
            return
        moments = range(int(last_denial) - SLACK, int(time))
        is_wasted = all(is_lasting(self.earliest, moment) for moment in moments)
        self.check(not is_wasted, time, "the scale-down was not paused")
