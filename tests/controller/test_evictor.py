"""The default evictor's plan: when it calls, what it reports, and what a restart forgets."""

from datetime import timedelta
from typing import Any, Final

from controller.evictor.planning import (
    FIRST_BACKOFF,
    FIRST_REPORT_DELAY,
    HEARTBEAT_INTERVAL,
    LONGEST_BACKOFF,
    NOT_YET_PAUSE,
    AttemptResult,
    EvictionAttempts,
    EvictorPlan,
    recover_attempts,
)
from rules.model.api import MAX_MESSAGE
from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE
from rules.model.lifecycle.request_metadata import BACKGROUND_ANNOTATION, GATE_REQUESTER
from rules.text.times import format_time
from tests.builders import served_objects
from tests.controller.evictor_scene import Scene
from tests.fakes.api_store import START

SECOND: Final = timedelta(seconds=1)
REFUSAL: Final = "Cannot evict pod. The disruption budget web needs 3 healthy pods."


def test_evictor_evicts_as_soon_as_it_is_active() -> None:
    scene = Scene()
    calls = scene.plan(timedelta()).calls
    assert calls is not None
    assert (calls.name, calls.uid) == ("web", served_objects.uid(1))


def test_evictor_does_nothing_unless_it_is_active_and_requested() -> None:
    changes: list[Any] = [
        lambda scene: scene.target.update(state="Inactive"),
        lambda scene: scene.target.update(state="Completed"),
        lambda scene: scene.eviction["status"].pop("observedGeneration"),
        lambda scene: scene.eviction["status"].update(responders=[]),
        lambda scene: scene.report.update(completionTime=format_time(START)),
        lambda scene: scene.request["spec"].update(intent="Withdrawn"),
        lambda scene: scene.request["metadata"].update(deletionTimestamp=format_time(START)),
        lambda scene: scene.eviction["status"].update(
            conditions=[{"type": "Failed", "status": "True", "reason": "X"}]
        ),
    ]
    for change in changes:
        scene = Scene()
        change(scene)
        assert scene.plan(timedelta()) == EvictorPlan()


def test_evictor_backs_off_after_an_accepted_eviction_call() -> None:
    scene = Scene()
    attempts = EvictionAttempts().with_attempt(START, AttemptResult.ACCEPTED)
    assert scene.plan(SECOND, attempts) == EvictorPlan(requeue_after=FIRST_BACKOFF - SECOND)


def test_refused_eviction_is_reported_and_retried_with_backoff() -> None:
    scene = Scene()
    attempts = EvictionAttempts().with_attempt(START, AttemptResult.REFUSED, REFUSAL)
    plan = scene.plan(timedelta(), attempts)
    assert plan.report is not None
    assert plan.report.message == f"Attempt 1 to evict the pod was refused: {REFUSAL}"
    assert plan.report.heartbeat_time == START
    assert plan.requeue_after == FIRST_BACKOFF
    scene.store(plan.report)
    assert scene.plan(FIRST_BACKOFF, attempts).calls is not None
    attempts = attempts.with_attempt(START + FIRST_BACKOFF, AttemptResult.REFUSED, REFUSAL)
    # The message has changed, but the last report is too recent.
    plan = scene.plan(FIRST_BACKOFF, attempts)
    assert (plan.report, plan.requeue_after) == (None, 2 * FIRST_BACKOFF)


def test_backoff_is_capped_and_honors_retry_after() -> None:
    many = EvictionAttempts(99, START, AttemptResult.REFUSED, REFUSAL)
    assert many.remaining_backoff(START) == LONGEST_BACKOFF
    asked = EvictionAttempts().with_attempt(
        START, AttemptResult.REFUSED, REFUSAL, timedelta(hours=1)
    )
    assert asked.remaining_backoff(START) == timedelta(hours=1)


def test_attempt_count_is_recovered_after_a_restart() -> None:
    scene = Scene()
    attempts = EvictionAttempts(3, START, AttemptResult.REFUSED, REFUSAL)
    scene.store(scene.plan(timedelta(), attempts).report)
    found = recover_attempts(scene.snapshot().evictions[0])
    assert found == attempts
    assert scene.plan(SECOND) == scene.plan(SECOND, attempts)


def test_evictor_sends_heartbeats_during_backoff() -> None:
    scene = Scene()
    attempts = EvictionAttempts(20, START, AttemptResult.REFUSED, REFUSAL)
    scene.store(scene.plan(timedelta(), attempts).report)
    plan = scene.plan(HEARTBEAT_INTERVAL - SECOND, attempts)
    assert (plan.report, plan.requeue_after) == (None, SECOND)
    plan = scene.plan(HEARTBEAT_INTERVAL, attempts)
    assert plan.report is not None
    assert plan.report.heartbeat_time == START + HEARTBEAT_INTERVAL


def test_fast_deletion_is_reported_once() -> None:
    scene = Scene()
    end = START + timedelta(seconds=30)
    scene.pod["metadata"]["deletionTimestamp"] = format_time(end)
    assert scene.plan(SECOND) == EvictorPlan(requeue_after=FIRST_REPORT_DELAY - SECOND)
    scene.pods = []
    plan = scene.plan(2 * SECOND)
    assert plan.report is not None
    assert plan.report.completion_time == plan.report.heartbeat_time == START + 2 * SECOND
    scene.store(plan.report)
    assert scene.plan(3 * SECOND) == EvictorPlan()


def test_slow_deletion_reports_its_expected_completion_time() -> None:
    scene = Scene()
    end = START + timedelta(seconds=30)
    scene.pod["metadata"]["deletionTimestamp"] = format_time(end)
    plan = scene.plan(FIRST_REPORT_DELAY)
    assert plan.report is not None
    assert plan.report.expected_completion_time == end
    scene.store(plan.report)
    # The pod has outlived its deletionTimestamp, because of a finalizer or an unreachable node.
    plan = scene.plan(FIRST_REPORT_DELAY + HEARTBEAT_INTERVAL)
    assert plan.report is not None
    assert plan.report.expected_completion_time == end


def test_terminated_pod_is_not_evicted() -> None:
    scene = Scene()
    scene.pod["status"]["phase"] = "Succeeded"
    plan = scene.plan(SECOND)
    assert plan.calls is None
    assert plan.report is not None
    assert plan.report.message == "The pod has ended."


def test_recreated_pod_with_the_same_name_is_not_evicted() -> None:
    scene = Scene()
    scene.pod["metadata"]["uid"] = served_objects.uid(9)
    plan = scene.plan(SECOND)
    assert plan.calls is None
    assert plan.report is not None
    assert plan.report.completion_time is not None


def test_report_waits_for_the_start_time_after_the_clock_was_set_back() -> None:
    scene = Scene()
    scene.pods = []
    assert scene.plan(-300 * SECOND) == EvictorPlan(requeue_after=300 * SECOND)
    assert scene.plan(timedelta()).report.completion_time == START


def test_denial_is_not_reported_before_the_start_time_after_the_clock_was_set_back() -> None:
    now = START - 300 * SECOND
    attempts = EvictionAttempts().with_attempt(now, AttemptResult.REFUSED, REFUSAL)
    assert Scene().plan(now - START, attempts) == EvictorPlan(requeue_after=FIRST_BACKOFF)


def test_completion_time_is_not_before_start_time_when_the_clock_is_behind() -> None:
    scene = Scene()
    scene.pods = []
    plan = scene.plan(timedelta(seconds=-2))
    assert plan.report is not None
    assert plan.report.completion_time == START


def test_long_refusal_message_is_truncated() -> None:
    scene = Scene()
    plan = scene.plan(
        timedelta(), EvictionAttempts(1, START, AttemptResult.REFUSED, "x" * 2 * MAX_MESSAGE)
    )
    assert plan.report is not None
    assert len(plan.report.message or "") == MAX_MESSAGE


def test_evacuation_in_progress_is_retried_at_a_fixed_interval() -> None:
    scene = Scene()
    words = "Eviction triggered evacuation of VMI db/web"
    attempts = EvictionAttempts(9, START, AttemptResult.NOT_YET, words)
    plan = scene.plan(timedelta(), attempts)
    assert plan.report is not None
    assert plan.report.message == f"Not yet, after attempt 9 to evict the pod: {words}"
    assert plan.requeue_after == attempts.remaining_backoff(START) == NOT_YET_PAUSE
    scene.store(plan.report)
    assert recover_attempts(scene.snapshot().evictions[0]) == attempts


def test_throttled_call_is_retried_without_counting_as_an_attempt() -> None:
    scene = Scene()
    attempts = EvictionAttempts().with_attempt(
        START, AttemptResult.NONE, "too many requests", timedelta(seconds=9)
    )
    assert attempts.count == 0
    assert scene.plan(SECOND, attempts) == EvictorPlan(requeue_after=timedelta(seconds=8))
    for _ in range(99):
        attempts = attempts.with_attempt(START, AttemptResult.NONE)
    assert attempts.remaining_backoff(START) == FIRST_BACKOFF


def test_evictor_sends_heartbeats_while_calls_get_no_answer() -> None:
    scene = Scene()
    now = START + HEARTBEAT_INTERVAL
    plan = scene.plan(HEARTBEAT_INTERVAL, EvictionAttempts().with_attempt(now, AttemptResult.NONE))
    assert plan.report is not None
    assert plan.report.heartbeat_time == now
    assert plan.report.message is None


def test_evictor_only_sends_heartbeats_for_a_gate_request_and_lets_the_caller_retry() -> None:
    scene = Scene()
    scene.request["spec"]["requester"] = GATE_REQUESTER
    for beat in range(10):
        after = FIRST_REPORT_DELAY + beat * HEARTBEAT_INTERVAL
        plan = scene.plan(after)
        assert plan.calls is None
        scene.store(plan.report)
        assert scene.report["message"] == AWAITING_RETRY_MESSAGE
        assert scene.report["heartbeatTime"] == format_time(START + after)


def test_evictor_evicts_the_pod_of_a_gate_request_that_is_marked_as_background() -> None:
    scene = Scene()
    scene.request["spec"]["requester"] = GATE_REQUESTER
    scene.request["metadata"]["annotations"] = {BACKGROUND_ANNOTATION: "true"}
    assert scene.plan(timedelta()).calls is not None
