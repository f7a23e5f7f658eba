"""The node model's judges. They see only the calls, their answers and what happens to the pods."""

import math

from tests.fakes.hold_cluster import seconds_of
from tests.fakes.stateful_set_cluster import GATE_TIMEOUT
from tests.gate.model.node_autoscaler import DELAY_AFTER_TAINT, SCAN
from tests.gate.model.pod_judge import PROBE_SLACK, SLACK, ClockJudge, Judge, is_lasting, limit_in

TURN = 45
"""How long it may take to hand a workload's turn to the next pod."""
ROUNDS_FOR_A_TURN = 4
PREEMPTION = 90
"""A pod whose caller is silent for that long may lose its slot to another pod, but only once."""
PAUSE_CHECK = 10
"""How often Usher looks at a paused node."""
TAINT_AFTER_PAUSE = 120


class PodJudge(ClockJudge):
    def __init__(self, member, period, delay):
        """``period`` is the longest time between calls. Usher may be ``delay`` seconds late."""
        pod, workload = member.pod, member.workload
        slack = (period + SLACK + delay) * (len(pod.policies) - 1) + SLACK + delay
        is_asked_at_once = not workload.spec.takes_turns and len(pod.policies) == 1
        super().__init__(pod, delay=delay, slack=slack, doubts_probes=not is_asked_at_once)
        self.member, self.workload, self.period = member, workload, period
        self.last_answer = -math.inf
        self._rounds = []
        """The denied calls, not too close together, since the pod could have gone."""
        self._responder_starts = 0

    @property
    def is_called(self):
        return self.last_answer > -math.inf

    def answered(self, began, now, denial):
        self.check(now - began < GATE_TIMEOUT, now, "the gate answered too late")
        if not denial:
            self._admitted(began, now)
        elif self.workload.spec.is_protected:
            self._denied(began, now, denial)
        else:
            self.fail(now, f"unprotected pod denied: {denial}")
        self.last_answer = now

    def _admitted(self, began, now):
        if self.workload.spec.responder is not None:
            self.check(self.member.responder_finished, now, "released before its responder ended")
            return
        self.release(now, lag=now - began)
        if self.workload.spec.takes_turns:
            self.check(not self.workload.unavailable, now, "released out of turn")

    def _denied(self, began, now, denial):
        is_held = self.latest.holding(began - SLACK) or self.latest.holding(now)
        self.earliest.call(began)
        self.latest.call(now, is_denied=bool(self.latest.holding(now)))
        if limit := limit_in(denial):
            self.show(now, limit)
        if finished := self.member.responder_finished:
            is_recent = began - finished <= SLACK + self.delay
            self.check(is_recent, now, f"denied after its responder finished: {denial}")
        elif self.member.responder_started or is_held:
            self._rounds.clear()
        elif self.workload.spec.takes_turns or self.workload.spec.responder is not None:
            self._wait_for_turn(began, denial)
        elif all(self._is_unmet(policy, began, now) for policy in self.pod.policies):
            self.fail(now, f"denied after its limit: {denial}")
        else:
            rounds = self._count_round(began, PROBE_SLACK + self.delay)
            self.check(rounds < 2, now, f"denied twice with its conditions met: {denial}")

    def _is_unmet(self, policy, began, now):
        moments = (began - SLACK, now)
        return any(all(self.pod.met_at(policy, k, m) > m for m in moments) for k in policy.kinds)

    def _count_round(self, time, distance):
        if not self._rounds or time - self._rounds[-1] >= distance:
            self._rounds.append(time)
        return len(self._rounds)

    def _wait_for_turn(self, time, denial):
        """A pod may wait for as long as the other pods of its workload make progress."""
        self._rounds = [each for each in self._rounds if each > self.workload.last_change]
        if not self.workload.unavailable:
            rounds = self._count_round(time, TURN + self.delay)
            self.check(rounds <= ROUNDS_FOR_A_TURN, time, f"no pod gets a turn: {denial}")

    def recorded(self, time):
        self.check(self.workload.spec.is_protected, time, "an unprotected pod has an EvictionHold")

    def paused(self, time):
        """A paused scale-down counts as a call."""
        self.earliest.call(time, may_defer=False)
        self.latest.call(time, is_denied=False)

    def responder_started(self, time):
        self.release(time, lag=GATE_TIMEOUT)
        is_within_budget = not self.workload.spec.has_budget or self.workload.unavailable <= 1
        self.check(is_within_budget, time, "its responder took the workload below its PDB")
        self._responder_starts += 1
        may_lose_slot = self.workload.spec.takes_turns and self.period > PREEMPTION
        is_repeated = self._responder_starts > (2 if may_lose_slot else 1)
        self.check(not is_repeated, time, "prepared again, while its caller retried")

    def next_call_is_due(self, time, finished):
        is_stranded = not self.member.left and self.member.responder_finished == finished
        self.check(
            not is_stranded, time, f"stranded: prepared and out of service since {finished:.0f}"
        )

    def status_before(self, now, wait, denial):
        """Compare the status just before a call with the gate's answer to it."""
        limit = limit_in(denial)
        if not (wait and wait["limit"] and limit):
            return
        shown = seconds_of(wait["limit"])
        has_changed = self.pod.changes(self.last_answer - self.slack - PROBE_SLACK, now)
        agrees = has_changed or abs(shown - limit) <= SLACK + self.delay
        self.check(agrees, now, f"status shows the limit {shown:.0f}, the gate applies {limit:.0f}")

    def status_after(self, now, wait, limit):
        shown = wait and wait["limit"] and seconds_of(wait["limit"])
        has_changed = limit <= now + SLACK or self.pod.changes(now - PROBE_SLACK - self.delay, now)
        is_probed = self.pod.has("probe") and not self.pod.is_busy(now)
        agrees = has_changed or is_probed or (shown and abs(shown - limit) <= SLACK)
        self.check(agrees, now, f"status shows the limit {shown}, the gate has said {limit:.0f}")


class NodeJudge(Judge):
    """Follows the pauses of one node's scale-down."""

    def __init__(self, delay):
        super().__init__()
        self.delay = delay
        self.pods = []
        self.pauses = 0
        self.is_paused = False
        self.resumed = -math.inf
        """When the last pause ended."""
        self.drained = math.inf
        self._last_cause = -math.inf

    def _waiting(self):
        return [judge for judge in self.pods if judge.is_called and not judge.member.left]

    def set_paused(self, time, *, is_paused):
        if is_paused != self.is_paused:
            self._count_pause(time)
        if is_paused and not self.is_paused:
            self.pauses += 1
            self._last_cause = time
        elif self.is_paused and not is_paused:
            self.resumed = time
        self.is_paused = is_paused

    def _count_pause(self, time):
        for judge in self._waiting():
            judge.paused(time)

    def scan(self, time, *, has_pause_taint):
        if not self.is_paused:
            is_left_over = (
                time - max(self.resumed, self._last_call()) > TAINT_AFTER_PAUSE + self.delay
            )
            self.check(not (has_pause_taint and is_left_over), time, "the taint outlasts the pause")
            return
        self._count_pause(time)
        if any(is_lasting(judge.latest, time) for judge in self._waiting()):
            self._last_cause = time
        is_recent = time - self._last_cause <= SCAN + PAUSE_CHECK + SLACK + self.delay
        self.check(is_recent, time, "the pause has no cause")

    def _last_call(self):
        return max((judge.last_answer for judge in self.pods), default=-math.inf)

    def attempt_begins(self, time):
        """An attempt is wasted if every pod has had a lasting hold since its last call."""
        is_held = [
            all(is_lasting(judge.earliest, moment) for moment in (judge.last_answer, time))
            for judge in self._waiting()
        ]
        self.check(not (is_held and all(is_held)), time, "the scale-down was not paused")

    def status(self, time, wait):
        says_paused = wait and "scale-down is paused" in wait["message"]
        may_be_paused = self.is_paused or time - self.resumed <= PAUSE_CHECK + self.delay
        self.check(may_be_paused or not says_paused, time, "status shows a pause that has ended")

    def pod_arrives(self, time, name):
        self.check(not self.pauses, time, f"the pause let the new pod {name} onto the node")

    def compare(self, unpaused, autoscaler):
        """Each pause restarts the unneeded time, a few scans after its cause has ended."""
        each = autoscaler.unneeded + PAUSE_CHECK + 2 * SCAN + DELAY_AFTER_TAINT + SLACK + self.delay
        self.check(
            self.drained <= unpaused.drained + self.pauses * each,
            self.drained,
            f"{self.pauses} pauses delay the node's removal from {unpaused.drained:.0f}",
        )
