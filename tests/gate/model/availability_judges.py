"""Checks each answer under ``keepAvailable`` against the manual. It uses none of Usher's code.

Where timing leaves a doubt, an eviction is judged by the earliest clock that the manual allows,
and a denial by the latest.
"""

from itertools import pairwise

from tests.fakes.hold_cluster import BEGIN
from tests.fakes.stateful_set_cluster import GATE_TIMEOUT
from tests.gate.model.availability_history import INSTANT, UNANSWERED, moments
from tests.gate.model.availability_schedules import ALL_AT_ONCE, NEVER, Ban
from tests.gate.model.availability_unready import may_be_protected, must_stay
from tests.gate.model.pod_judge import SLACK, Judge, delay_of

TURN = 60
"""How long it may take to hand a turn from one pod to the next."""
RESET = 60
"""A clock is reset when its condition has been met for so long without a call."""
SURGE_HANDOVER = 15
"""How long surge may take to notice its limit and undo its changes."""
_LAST_READ = 0.5
"""How long before an eviction the gate's last read may have been answered."""
_NO_ANSWER = "has not allowed the pod to go yet"

EARLY = "was released early"
SKIPPED_TURN = "skipped its turn after a pause in which its workload had room"
NOT_LAST = "did not go last"
BLOCKED_BY_BROKEN_POD = "still waits for a pod that was broken before the drain"
BLOCKED_BY_ROLLOUT = "waits for a stuck rollout"


class PodJudge(Judge):
    def __init__(self, scene, pod):
        super().__init__()
        self.scene, self.pod, self.workload, self.spec = scene, pod, pod.workload, pod.spec
        self.delay = delay_of(scene)

    def first_violation(self):
        pod = self.pod
        for call in pod.calls:
            self.check(call.answered - call.began < GATE_TIMEOUT, call.began, "got a late answer")
            if call.denial not in ("", UNANSWERED) and not self.spec.has_responder:
                self._check_denial(call.began)
        for span in pod.prepared:
            self._check_disruption(span.start - INSTANT)
        if pod.is_evicted:
            self._check_disruption(pod.deleted - INSTANT)
        return next(iter(self.violations), None)

    def fail(self, time, what):
        super().fail(time, f"{self.pod.name} {what}")

    def _neighbors(self, time):
        pods = self.pod.node.pods_at(time)
        return [PodJudge(self.scene, pod) for pod in pods if pod is not self.pod and pod.calls]

    def _is_last_ready(self, time):
        return self.spec.is_service and self.workload.ready_pods(time) == [self.pod]

    def _is_among_last(self, time):
        """Whether drains have called for every ready pod, so that all would go at the limit."""
        ready = self.workload.ready_pods(time)
        are_called = all(pod.calls and pod.calls[0].began <= time for pod in ready)
        is_alone = self.spec.is_service and ready in ([], [self.pod])
        is_last = is_alone or (self.spec.takes_turns and are_called)
        return is_last and may_be_protected(self.pod, time)

    @property
    def _is_tied(self):
        return self.pod.is_tied and self.spec.size > 1

    def _is_among_too_many_tied(self, time):
        """Whether its node has more tied replicas than the workload can spare at once."""
        tied = [pod for pod in self.workload.ready_pods(time) if pod.is_tied and pod.calls]
        here = sum(pod.node is self.pod.node and pod.calls[0].began <= time for pod in tied)
        places = self.spec.quarter - len(self.workload.empty_places(time))
        return self._is_tied and here > max(places, 1)

    @property
    def _is_surged(self):
        return self.scene.has_surge and self.spec.kind == "Deployment" and self.spec.size == 1

    # --- the clock ------------------------------------------------------------------------------

    def _clock_start(self, time, is_reset):
        """``is_reset(start, end)`` judges the gap between two calls."""
        calls = [call.began for call in self.pod.calls]
        restarts = [end for start, end in pairwise(calls) if end <= time and is_reset(start, end)]
        return max(calls[0], self.pod.busy_until, *restarts)

    def _must_reset(self, start, end):
        seconds_with_room = 0
        for time in moments(start, end):
            has_room = self.workload.has_room(time) and not self._is_among_too_many_tied(time)
            seconds_with_room = seconds_with_room + 1 if has_room else 0
            if seconds_with_room > RESET + self.delay:
                return self.spec.takes_turns
        return False

    def _may_reset(self, start, end):
        cordons = self.pod.node.cordons
        return end - start > RESET - SLACK or cordons.at(start) is not cordons.at(end)

    def _earliest_limit(self, time):
        return self._clock_start(time, self._must_reset) + self.spec.at_most - SLACK

    def _latest_start(self, time):
        """If the policy need not hold an unready pod, its clock may start when it is ready."""
        recoveries = (span.start for span in self.pod.ready if span.start <= time)
        ready_since = max(
            (t for t in recoveries if not must_stay(self.pod, t - INSTANT)), default=0
        )
        start = max(self._clock_start(time, self._may_reset), ready_since)
        if (pdb := self.spec.passing_pdb) and BEGIN + pdb.created <= time:
            start = max(start, min(BEGIN + pdb.deleted, time))  # no clock runs under a PDB
        if self.scene.balancer and self._is_surged:
            start = max((start, *self._ends_of_other_surges(time)))
        if self._is_surged:
            start = max(start, self._first_answered_call(time))
        return next((call.began for call in self.pod.calls if call.began >= start), start)

    def _first_answered_call(self, time):
        """If the controller answers late, the next call starts both the surge and its clock."""
        calls = (call for call in self.pod.calls if call.began <= time)
        return next((call.began for call in calls if _NO_ANSWER not in call.denial), 0)

    def _ends_of_other_surges(self, time):
        """On a node that is not being drained, no clock runs while a neighbor is replaced."""
        for pod in self.pod.node.pods:
            replacements = pod.workload.pods[1:] if pod.spec.size == 1 else []
            if pod is not self.pod and any(each.created <= time for each in replacements):
                yield min(pod.deleted, time)

    # --- evictions ------------------------------------------------------------------------------

    def _check_disruption(self, time):
        self.check(time >= self.pod.busy_until, time, "was released while busy")
        ready = self.pod.ready.at(time)
        if not ready or time - ready.start < SLACK:
            return
        if self._is_tied and not self.spec.has_responder:
            others = self._neighbors(time)
            self._check_last(time, [e for e in others if not (e.spec is self.spec and e._is_tied)])
        if self._is_left_to_pdb(time):
            return
        if self.spec.takes_turns and not self._may_have_turn(time):
            first_limit = self._clock_start(time, lambda *_: False) + self.spec.at_most - SLACK
            self.check(time >= first_limit, time, EARLY)
            self.check(time >= self._earliest_limit(time), time, SKIPPED_TURN)
        if self._is_surged and self.spec.has_responder:
            return  # a user's responder runs before surge, which is meant to save the pod
        if self._is_last_ready(time) and not self._unseen_failures(time):
            self._check_last(time, self._neighbors(time))

    def _check_last(self, time, others):
        """The gate ends a wait at its limit, whatever a controller with a late cache has missed."""
        if self.scene.is_controller_late(time) and time >= self._earliest_limit(time):
            return
        for other in others:
            is_held = other._must_be_held(time)
            self.check(not is_held, time, f"{NOT_LAST}: {other.pod.name} is still held")

    def _is_left_to_pdb(self, time):
        """A PDB may also be deleted between the gate's last read and the eviction."""
        return self.spec.is_left_to_pdb(time) or self.spec.is_left_to_pdb(time - _LAST_READ)

    def _unseen_failures(self, time):
        """Return when other pods have become unready by themselves, too recently to be seen."""
        return [
            span.end
            for pod in self.workload.pods
            for span in pod.ready
            if time - self.delay < span.end <= time
            and not (pod.is_evicted and span.end == pod.deleted)
            and not pod.prepared.at(span.end)
        ]

    def _may_have_turn(self, time):
        """A quarter go at a time. After half of ``atMost``, one may go beside older failures."""
        spec, unseen = self.spec, self._unseen_failures(time)
        empty = [since for since in self.workload.empty_places(time) if since not in unseen]
        if len(empty) < spec.quarter or self._looks_scaled_down(time):
            return True
        first_call = min(pod.calls[0].began for pod in self.workload.pods if pod.calls)
        drain_began = self._latest_start(time) + SLACK  # Usher sees a drain only through its calls
        return (
            time >= first_call + spec.at_most / 2 - SLACK
            and max(empty) < drain_began
            and spec.size - len(empty) > 1
        )

    def _looks_scaled_down(self, time):
        """Usher counts pods, so it misses one that left without a turn and is never recreated."""
        return self.spec.recreation == NEVER and any(
            PodJudge(self.scene, pod)._may_have_left_without_turn()
            for pod in self.workload.pods
            if pod.deleted <= time and not pod.prepared
        )

    def _may_have_left_without_turn(self):
        """A tied pod takes no turn while it goes last, and its limit may pass meanwhile."""
        pod = self.pod
        if not (pod.is_evicted and pod.ready.at(pod.deleted - INSTANT)):
            return True
        return self._is_tied and pod.deleted >= self._earliest_limit(pod.deleted)

    def _must_be_held(self, time):
        """Whether the drain has called for the pod, and a policy holds it before and after."""
        pod, calls = self.pod, self.pod.calls_in_attempt(time)
        if not calls or not calls[-1].denial or pod.deleted < time + SLACK:
            return False
        if time + SLACK < pod.busy_until:
            return True
        if not self.spec.takes_turns or time + SLACK >= self._earliest_limit(time):
            return False
        around = moments(time - SLACK, time + SLACK)
        if any(map(self._is_left_to_pdb, (time - SLACK, time + SLACK))):
            return False
        return all(pod.ready.at(each) and not self._may_have_turn(each) for each in around)

    # --- denials --------------------------------------------------------------------------------

    def _check_denial(self, time):
        if time <= self._latest_start(time) + self.delay:
            return
        if self.spec.takes_turns:
            self._check_progress(time)
        if self._may_be_held(time - self.delay) or self._may_be_held(time):
            return
        if self._may_go_last(time):
            return
        if time > self._latest_start(time) + self.spec.at_most:
            self.fail(time, "was denied after its limit")
        elif not self._is_watch_late(time - self.delay, time):
            self.fail(time, "needs a second retry")

    def _is_watch_late(self, since, time):
        """A late cache can hide a free place, or the turn itself."""
        lag = self.scene.lag
        return lag is not None and lag.start <= time and since < lag.end

    def _may_be_held(self, time):
        """Whether a policy may hold the pod for its own sake."""
        pod, spec, start = self.pod, self.spec, self._latest_start(time)
        if time <= start + self.delay:
            return True
        if self._is_surged:
            return time <= start + spec.at_most + SURGE_HANDOVER + self.scene.period
        if spec.size == 1 and spec.stuck_nodes:  # the last ready pod of two gets no turn
            return time <= start + spec.at_most
        if not (spec.takes_turns and may_be_protected(pod, time)) or time > start + spec.at_most:
            return False
        if self._may_count_extra_pods(time):
            return True
        called = [each for each in self.workload.pods if each.calls and each.calls[0].began <= time]
        return len(called) > spec.quarter or bool(self.workload.empty_places(time))

    def _may_count_extra_pods(self, time):
        """If Usher may not read a Deployment's size, only a pod's age shows that it is stuck."""
        recent = time - self.spec.at_most / 2
        extra = [pod for pod in self.workload.pods if pod.is_extra]
        return not self.scene.may_read_scale and any(pod.created > recent for pod in extra)

    def _may_go_last(self, time):
        """A neighbor whose hold has ended leaves only at the tool's next retry."""
        seen = self.scene.seen_by_controller(time - self.delay)
        recent = [time, *moments(seen - self.scene.period, time)]
        return (self._is_tied or any(map(self._is_among_last, recent))) and any(
            other.pod.calls[0].began <= time + SLACK and other._may_be_held(each)
            for each in recent
            for other in self._neighbors(each)
        )

    def _may_follow_unused_turn(self, time):
        """Whether a tool has stopped calling for a replica, which keeps its turn for a while."""
        called = (p for p in self.workload.ready_pods(time) if p.calls and p.calls[0].began < time)
        return self.spec.ban is Ban.EVICTION or any(not p.node.attempts.at(time) for p in called)

    def _check_progress(self, time):
        """While a workload has a free place, each round of calls moves one of its pods."""
        scene, workload = self.scene, self.workload
        is_ordered = any(drain.style != ALL_AT_ONCE for drain in scene.drains)
        rounds = 3 if is_ordered else 1
        turns = 2 if self._may_follow_unused_turn(time) else 1
        since = time - rounds * scene.period - turns * TURN - self.delay
        if since < self.pod.busy_until or not self.pod.calls_in_attempt(since):
            return
        if self._is_watch_late(since, time):
            return
        if self.pod.node.attempts.at(since) is not self.pod.node.attempts.at(time):
            return
        changes = (
            change
            for pod in workload.pods
            for span in pod.ready
            for change in (span.start, span.end)
        )
        if not self.pod.ready.at(time) or any(since <= each <= time + SLACK for each in changes):
            return
        if self._may_count_extra_pods(since) or self._is_among_too_many_tied(time):
            return
        if self._is_tied and any(map(self._may_go_last, (since, time - TURN / 2, time))):
            return
        if workload.has_room(time):
            self.fail(time, BLOCKED_BY_ROLLOUT if self.spec.stuck_nodes else "gets no turn")
        elif max(workload.empty_places(time)) < BEGIN and not self._is_last_ready(time):
            half_time = self._latest_start(time) + self.spec.at_most / 2
            self.check(since < half_time, time, BLOCKED_BY_BROKEN_POD)
