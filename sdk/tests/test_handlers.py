"""Retries, heartbeats, handler threads and undo hooks, against in-memory Evictions."""

import asyncio
import logging
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager, suppress
from datetime import UTC, datetime, timedelta
from functools import partial, wraps
from itertools import repeat
from unittest.mock import AsyncMock

import pytest
from usher_responder import GiveUp, PodDetails, Responder, _follower, respond
from usher_responder import _turn as turn_module
from usher_responder._metrics import REGISTRY
from usher_responder.evictions import ClusterError, ForbiddenError, RejectedError
from usher_responder.protocol import MAX_MESSAGE, format_time, pod_of
from usher_responder.testing import FakeEvictions

NAME = "db.acme.io/failover"


@pytest.fixture(autouse=True)
def no_delays(monkeypatch):
    for module in (turn_module, _follower):
        monkeypatch.setattr(module, "backoff_delays", lambda: repeat(0))
    for name in ("FIRST_REPORT", "REPORT_SPACING"):
        monkeypatch.setattr(turn_module, name, 0)


@asynccontextmanager
async def running(responder, evictions):
    task = asyncio.create_task(respond(responder, evictions=evictions))
    try:
        await settle()
        yield
        await settle()
    finally:
        task.cancel()
        await asyncio.wait([task])
    assert task.cancelled()


async def settle():
    """Let all tasks run until they wait for something other than the event loop."""
    for _ in range(200):
        await asyncio.sleep(0)


async def until(condition):
    async with asyncio.timeout(120):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.001)


def entry(eviction):
    return eviction.document["status"]["responders"][0]


def failure(types):
    return f"Failed: {types} (see the responder's log)"


async def returns(turn): ...


async def waits(turn):
    await asyncio.Event().wait()


def with_hooks(work):
    responder, calls = Responder(NAME, work), []

    @responder.on_cancel
    async def on_cancel(turn):
        calls.append("on_cancel")

    @responder.on_pod_stays
    async def on_pod_stays(turn):
        calls.append("on_pod_stays")

    return responder, calls


def set_condition(evictions, eviction, kind, reason):
    condition = {"type": kind, "status": "True", "reason": reason}
    eviction.document["status"]["conditions"] = [
        condition | {"lastTransitionTime": format_time(evictions.now())}
    ]
    evictions.end(eviction, "Completed")


async def test_failing_handler_is_retried():
    errors = [ConnectionResetError(), OSError("no route")]

    async def work(turn):
        if errors:
            raise errors.pop()
        await turn.report(60)

    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        await until(lambda: "completionTime" in entry(eviction))
    assert eviction.messages == [failure("OSError"), failure("ConnectionResetError"), "60"]
    assert eviction.outcome == "completed"


async def test_only_the_type_of_an_error_and_the_last_report_are_published(caplog):
    async def work(turn):
        await turn.report("promoting db-1")
        raise OSError("postgresql://admin:hunter2@db")

    eviction = await take_turn(work)
    assert eviction.messages[-1] == f"{failure('OSError')}. Last report: promoting db-1"
    assert "hunter2" not in str(eviction.document)
    assert "hunter2" in caplog.text


class Censored(FakeEvictions):
    """Rejects each report whose message has ``word``."""

    def __init__(self, word):
        super().__init__()
        self._word = word

    async def report(self, eviction, report):
        if self._word in report["message"]:
            raise RejectedError("the policy forbids it")
        await super().report(eviction, report)


@pytest.mark.parametrize(("error", "label"), [(None, "Completed"), (GiveUp("taboo"), "Gave up")])
async def test_rejected_report_is_replaced_by_a_plain_one(error, label, caplog):
    async def work(turn):
        await turn.report("taboo")
        await until(lambda: "heartbeatTime" in entry(eviction))
        if error:
            raise error

    responder, evictions = Responder(NAME, work), Censored("taboo")
    eviction = evictions.add(responder)
    await evictions.take_turn(responder, eviction)
    assert "completionTime" in entry(eviction)
    assert eviction.messages[-1] == f"{label}: the report was rejected (see the responder's log)"
    assert "'taboo' was rejected: the policy forbids it" in caplog.text


async def test_handler_is_retried_although_every_report_of_its_failure_is_rejected():
    responder = Responder(NAME, fails_once(lambda _: raises(OSError()), calls := []))
    evictions = Censored("Failed")
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        await until(lambda: eviction.outcome == "completed")
    assert len(calls) == 2


async def test_fake_stores_a_report_as_a_cluster_would():
    async def work(turn):
        await turn.report("caf\udce9 🚀", expected=timedelta(days=11 * 365))
        await until(lambda: "heartbeatTime" in entry(eviction))

    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    await evictions.take_turn(responder, eviction)
    assert eviction.messages[-1] == "caf? 🚀"
    assert not any("expectedCompletionTime" in each for each in eviction.reports)


async def test_crash_loop_sends_no_heartbeats():
    times = [datetime.now(UTC)]

    async def work(turn):
        times.append(times[-1] + timedelta(seconds=30))
        await turn.report("trying", expected=timedelta(hours=1))
        await settle()
        raise OSError

    responder, evictions = Responder(NAME, work), FakeEvictions(lambda: times[-1])
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        await until(lambda: len(times) > 10)
    assert entry(eviction)["heartbeatTime"] == format_time(times[1])


async def test_heartbeats_continue_until_the_estimate(monkeypatch):
    monkeypatch.setattr(turn_module, "_HEARTBEAT_SECONDS", 0)
    start = now = datetime.now(UTC)

    async def work(turn):
        await turn.report("copying", expected=timedelta(minutes=30))
        await waits(turn)

    responder, evictions = Responder(NAME, work), FakeEvictions(lambda: now)
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        now = start + timedelta(minutes=25)
        await until(lambda: entry(eviction).get("heartbeatTime") == format_time(now))
        now = start + timedelta(minutes=31)
        await settle()
        written = len(eviction.reports)
        now = start + timedelta(minutes=45)
    assert len(eviction.reports) == written


async def test_plain_functions_run_concurrently_and_can_read_their_pod():
    together = threading.Barrier(40, timeout=120)  # more than the default executor has

    def work(turn):
        together.wait()
        turn.report_sync(turn.get_pod_sync())

    responder, evictions = Responder(NAME, work), FakeEvictions()
    pod = {"ip": "192.0.2.1", "labels": {"app": "db"}, "node": "n1"}
    added = [evictions.add(responder, **pod) for _ in range(40)]
    await asyncio.gather(*(evictions.take_turn(responder, each) for each in added))
    assert {each.messages[-1] for each in added} == {str(PodDetails(**pod))}


async def test_plain_function_may_return_an_awaitable():
    responder, evictions = Responder(NAME, lambda turn: turn.report("done")), FakeEvictions()
    eviction = evictions.add(responder)
    await evictions.take_turn(responder, eviction)
    assert (eviction.outcome, eviction.messages[-1]) == ("completed", "done")


async def test_report_sync_on_the_event_loop_fails_instead_of_deadlocking(caplog):
    async def work(turn):
        turn.report_sync("stuck")

    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    await evictions.take_turn(responder, eviction)
    assert eviction.outcome == "failed"
    assert "await turn.report()" in caplog.text


async def test_on_cancel_hook_runs_after_the_handler_thread_stops_at_its_next_report():
    release = threading.Event()

    def work(turn):
        release.wait(120)
        calls.append("step 1")
        turn.report_sync("halfway")
        calls.append("step 2")

    (responder, calls), evictions = with_hooks(work), FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        evictions.withdraw(eviction)
        await settle()
        evictions.delete(eviction)
        await settle()
        release.set()
        await until(lambda: "on_cancel" in calls)
    assert calls == ["step 1", "on_cancel"]


async def test_handler_whose_cleanup_fails_is_not_retried_after_its_turn():
    async def work(turn):
        calls.append("work")
        try:
            await waits(turn)
        finally:
            raise OSError

    (responder, calls), evictions = with_hooks(work), FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        evictions.end(eviction, "Interrupted")
    assert calls == ["work"]


@pytest.mark.parametrize(
    ("work", "events", "expected"),
    [
        (waits, "withdraw", ["on_cancel"]),
        (waits, "delete", ["on_cancel"]),
        (waits, "withdraw delete", ["on_cancel"]),
        (waits, "interrupt delete", []),
        (waits, "remove-pod delete", []),
        (waits, "forbid withdraw", ["on_cancel"]),
        (waits, "forbid delete", []),
        (returns, "withdraw withdraw delete", ["on_pod_stays"]),
        (returns, "delete", ["on_pod_stays"]),
        (returns, "deadline", []),
        (returns, "deadline delete", ["on_pod_stays"]),
        (waits, "deadline", []),
        (waits, "deadline delete", ["on_cancel"]),
        (waits, "deadline terminate delete", []),
        (returns, "evict delete", []),
        (returns, "terminate withdraw", []),
    ],
)
async def test_undo_hook_is_chosen_by_how_the_eviction_ends(work, events, expected):
    (responder, calls), evictions = with_hooks(work), FakeEvictions()
    eviction = evictions.add(responder)
    terminating = {pod_of(eviction.document): PodDetails(None, {}, None, is_terminating=True)}

    async def forbidden(pod):
        raise ForbiddenError

    actions = {
        "withdraw": lambda: evictions.withdraw(eviction),
        "delete": lambda: evictions.delete(eviction),
        "interrupt": lambda: evictions.end(eviction, "Interrupted"),
        "deadline": lambda: set_condition(evictions, eviction, "Failed", "DeadlineExceeded"),
        "evict": lambda: set_condition(evictions, eviction, "TargetEvicted", "PodTerminal"),
        "remove-pod": evictions.pods.clear,
        "terminate": lambda: evictions.pods.update(terminating),
        "forbid": lambda: setattr(evictions, "get_pod", forbidden),
    }
    async with running(responder, evictions):
        for event in events.split():
            actions[event]()
    assert calls == expected


def miss_deadline(evictions, eviction, seconds_ago):
    end = evictions.now() - timedelta(seconds=seconds_ago)
    condition = {"type": "Failed", "status": "True", "reason": "DeadlineExceeded"}
    eviction.document["status"]["conditions"] = [
        condition | {"lastTransitionTime": format_time(end)}
    ]
    evictions.end(eviction, "Completed" if "completionTime" in entry(eviction) else "Interrupted")


@pytest.mark.parametrize(("work", "hook"), [(waits, "on_cancel"), (returns, "on_pod_stays")])
@pytest.mark.parametrize("pod", ["stays", "is gone", "is terminating", "is unreadable"])
async def test_undo_hook_runs_once_if_the_pod_outlasts_a_missed_deadline(work, hook, pod):
    (responder, calls), evictions = with_hooks(work), FakeEvictions()
    eviction = evictions.add(responder)
    if pod == "is gone":
        evictions.pods.clear()
    elif pod == "is terminating":
        evictions.pods[pod_of(eviction.document)] = PodDetails(None, {}, None, is_terminating=True)
    elif pod == "is unreadable":
        evictions.get_pod = AsyncMock(side_effect=ForbiddenError)
    expected = [hook] if pod == "stays" else []
    async with running(responder, evictions):
        miss_deadline(evictions, eviction, seconds_ago=31)
        await settle()
        assert calls == expected
        evictions.delete(eviction)
    assert calls == expected


async def test_undo_hook_of_a_missed_deadline_precedes_the_pods_next_turn():
    async def work(turn):
        calls.append("work")
        await waits(turn)

    (responder, calls), evictions = with_hooks(work), FakeEvictions()
    first = evictions.add(responder)
    async with running(responder, evictions):
        miss_deadline(evictions, first, seconds_ago=0)
        evictions.add(responder, uid=pod_of(first.document).uid)
    assert calls == ["work", "on_cancel", "work"]


@pytest.mark.parametrize(("minutes_ago", "expected"), [(1, ["on_cancel"]), (21, [])])
async def test_restarted_responder_undoes_only_a_recently_missed_deadline(minutes_ago, expected):
    (responder, calls), evictions = with_hooks(waits), FakeEvictions()
    miss_deadline(evictions, evictions.add(responder), seconds_ago=60 * minutes_ago)
    async with running(responder, evictions):
        pass
    assert calls == expected


async def test_on_cancel_alone_does_not_undo_a_completed_turn():
    (responder, calls), evictions = with_hooks(returns), FakeEvictions()
    responder.undo_completed = None
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        evictions.withdraw(eviction)
    assert calls == []


@pytest.mark.parametrize(("has_later_turn", "expected"), [(False, ["on_pod_stays"]), (True, [])])
async def test_restarted_responder_runs_undo_hooks_only_for_the_pods_latest_turn(
    has_later_turn, expected
):
    (responder, calls), evictions = with_hooks(returns), FakeEvictions()
    first = evictions.add(responder)
    await evictions.take_turn(responder, first)
    evictions.withdraw(first)
    if has_later_turn:
        second = evictions.add(responder, uid=pod_of(first.document).uid)
        await evictions.take_turn(responder, second)
    async with running(responder, evictions):
        evictions.delete(first)
    assert calls == expected


async def test_failing_undo_hook_is_retried():
    responder, evictions, calls = Responder(NAME, returns), FakeEvictions(), []

    @responder.on_pod_stays
    async def undo(turn):
        calls.append(turn.pod.name)
        if len(calls) == 1:
            raise OSError

    eviction = evictions.add(responder)
    async with running(responder, evictions):
        evictions.withdraw(eviction)
    assert calls == ["db-0", "db-0"]


async def test_turn_is_counted_as_completed_if_the_watch_event_precedes_the_write_response():
    class SlowResponses(FakeEvictions):
        async def report(self, eviction, report):
            await super().report(eviction, report)
            await asyncio.Event().wait()

    responder, evictions = Responder("db.acme.io/counted", returns), SlowResponses()
    async with running(responder, evictions):
        evictions.add(responder)
    labels = {"responder": responder.name, "outcome": "completed"}
    assert REGISTRY.get_sample_value("usher_responder_turns_total", labels) == 1


def generator(turn):
    yield "promoting"


async def async_generator(turn):
    yield "promoting"


class GeneratorObject:
    def __call__(self, _turn):
        yield "promoting"


@pytest.mark.parametrize(
    "work", [generator, async_generator, partial(async_generator), GeneratorObject()]
)
def test_generator_function_is_refused_as_a_handler_and_as_a_hook(work):
    responder = Responder(NAME, returns)
    for register in (partial(Responder, NAME), responder.on_cancel, responder.on_pod_stays):
        with pytest.raises(TypeError, match=r"generator function.*turn\.report"):
            register(work)


def plain_wrapper(work):
    return wraps(work)(lambda turn: work(turn))  # noqa: PLW0108


def async_wrapper(work):
    @wraps(work)
    async def wrapper(turn):
        return work(turn)

    return wrapper


def nested_wrappers(work):
    return plain_wrapper(async_wrapper(async_wrapper(work)))


WRAPPERS = [plain_wrapper, async_wrapper, nested_wrappers]


async def take_turn(work):
    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    await evictions.take_turn(responder, eviction)
    return eviction


@pytest.mark.parametrize("wrap", WRAPPERS)
@pytest.mark.parametrize("work", [generator, async_generator])
async def test_generator_that_a_wrapper_returns_fails_the_turn(wrap, work, caplog):
    eviction = await take_turn(wrap(work))
    assert eviction.outcome == "failed"
    assert "turn.report" in caplog.text
    assert "completionTime" not in entry(eviction)


async def test_handler_that_returns_unfinished_work_is_not_called_again_and_keeps_its_turn():
    async def work(turn):
        calls.append("work")
        return pool.map(str, [1])

    (responder, calls), evictions = with_hooks(work), FakeEvictions()
    eviction = evictions.add(responder)
    with ThreadPoolExecutor() as pool:
        async with running(responder, evictions):
            await until(lambda: eviction.outcome)
            await settle()
            assert (eviction.outcome, calls) == ("failed", ["work"])
            assert eviction.messages[-1] == failure("UnfinishedWorkError")
            assert "completionTime" not in entry(eviction)
            evictions.withdraw(eviction)
    assert calls == ["work", "on_cancel"]


async def test_type_error_of_the_handler_is_retried():
    responder = Responder(NAME, fails_once(lambda _: raises(TypeError()), calls := []))
    evictions = FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        await until(lambda: eviction.outcome == "completed")
    assert len(calls) == 2


async def test_wrapper_may_run_a_generator_itself():
    @wraps(async_generator)
    async def work(turn):
        async for step in async_generator(turn):
            await turn.report(step)

    eviction = await take_turn(work)
    assert (eviction.outcome, eviction.messages[-1]) == ("completed", "promoting")


@pytest.mark.parametrize("wrap", WRAPPERS)
@pytest.mark.parametrize("start", [lambda work: work, asyncio.ensure_future])
async def test_work_that_a_wrapper_returns_is_awaited(wrap, start):
    async def prepare(turn):
        await settle()
        await turn.report("done")

    async def work(turn):
        return start(prepare(turn))

    eviction = await take_turn(wrap(work))
    assert (eviction.outcome, eviction.messages[-1]) == ("completed", "done")


async def awaits_cancelled_task(turn):
    helper = asyncio.create_task(waits(turn))
    helper.cancel()
    await helper


async def cancels_own_task(turn):
    asyncio.current_task().cancel()
    await waits(turn)


def raises_cancelled_in_thread(turn):
    raise asyncio.CancelledError


LEAKS = [awaits_cancelled_task, cancels_own_task, raises_cancelled_in_thread]


def fails_once(first, calls):
    def work(turn):
        calls.append("call")
        return first(turn) if len(calls) == 1 else None

    return work


@pytest.mark.parametrize("work", LEAKS)
async def test_cancelled_error_of_the_handler_is_reported_and_retried(work, caplog):
    assert (await take_turn(work)).outcome == "failed"
    responder, evictions = Responder(NAME, fails_once(work, calls := [])), FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        await until(lambda: "completionTime" in entry(eviction))
    assert len(calls) == 2
    assert failure("RuntimeError") in eviction.messages
    assert "CancelledError, although the turn was not cancelled" in caplog.text


@pytest.mark.parametrize(
    "hook", [*LEAKS, contextmanager(generator), asynccontextmanager(async_generator)]
)
async def test_undo_hook_that_did_not_run_to_its_end_is_retried(hook, caplog):
    responder, evictions = Responder(NAME, returns), FakeEvictions()
    responder.on_pod_stays(fails_once(hook, calls := []))
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        evictions.withdraw(eviction)
        await until(lambda: len(calls) == 2)
    assert "undo hook failed" in caplog.text


async def swallows_cancellation(turn):
    with suppress(asyncio.CancelledError):
        await waits(turn)


@pytest.mark.parametrize("work", [waits, swallows_cancellation])
async def test_cancelled_test_helper_reports_neither_completion_nor_failure(work):
    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    task = asyncio.create_task(evictions.take_turn(responder, eviction))
    await settle()
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled()
    assert (eviction.outcome, eviction.messages) == ("", ["started"])


def complete_elsewhere(evictions, eviction):
    entry(eviction)["completionTime"] = format_time(evictions.now())
    evictions.end(eviction, "Completed")


@pytest.mark.parametrize(
    ("end", "cause"),
    [
        (FakeEvictions.withdraw, "the eviction was withdrawn"),
        (FakeEvictions.delete, "the Eviction was deleted"),
        (partial(FakeEvictions.end, state="Interrupted"), "20 minutes without a heartbeat"),
        (complete_elsewhere, "another replica has completed it"),
        (partial(set_condition, kind="Failed", reason="DeadlineExceeded"), "DeadlineExceeded"),
        (partial(set_condition, kind="TargetEvicted", reason="PodDeleted"), "the pod has ended"),
        (lambda *_: None, "the responder is stopping"),
    ],
)
@pytest.mark.parametrize("work", [waits, swallows_cancellation])
async def test_log_says_why_a_turn_ended_early(work, end, cause, caplog):
    caplog.set_level(logging.INFO, "usher_responder")
    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        end(evictions, eviction)
    (line,) = (each for each in caplog.messages if "ended early" in each)
    assert cause in line


async def test_log_has_the_cause_of_an_end_that_the_watch_has_missed(caplog):
    async def work(turn):
        eviction.document["status"]["targetResponders"][0]["state"] = "Canceled"
        await waits(turn)

    caplog.set_level(logging.INFO, "usher_responder")
    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        await until(lambda: "ended early" in caplog.text)
    assert "the turn is over: the eviction was withdrawn" in caplog.text


async def raises(error):
    raise error


async def in_task_group(*work):
    async with asyncio.TaskGroup() as group:
        for each in work:
            group.create_task(each)


@pytest.mark.parametrize(
    ("errors", "outcome", "message"),
    [
        ([GiveUp("no standby")], "given up", "Gave up: no standby"),
        ([GiveUp("a"), GiveUp("b"), GiveUp("a")], "given up", "Gave up: a; b"),
        ([OSError("no route"), GiveUp("no standby")], "given up", "Gave up: no standby"),
        (
            [OSError("no route"), TimeoutError()],
            "failed",
            failure("OSError; TimeoutError"),
        ),
    ],
)
@pytest.mark.parametrize("is_nested", [False, True])
async def test_errors_in_a_task_group_decide_the_outcome(
    errors, outcome, message, is_nested, caplog
):
    async def work(turn):
        tasks = in_task_group(*map(raises, errors))
        await (in_task_group(tasks, waits(turn)) if is_nested else tasks)

    eviction = await take_turn(work)
    assert (eviction.outcome, eviction.messages[-1]) == (outcome, message)
    assert ("no route" in caplog.text) == isinstance(errors[0], OSError)


@pytest.mark.parametrize(
    ("reason", "message"),
    [
        (GiveUp(), "Gave up: no reason given"),
        (GiveUp("x" * 5000), "Gave up: ".ljust(MAX_MESSAGE, "x")),
        (ExceptionGroup("", [GiveUp()]), "Gave up: no reason given"),
    ],
    ids=["empty", "long", "empty in a group"],
)
async def test_last_message_says_gave_up_whatever_the_reason(reason, message):
    eviction = await take_turn(lambda _: raises(reason))
    assert entry(eviction)["message"] == message
    assert "completionTime" in entry(eviction)


@pytest.mark.parametrize(
    ("error", "late_report", "message"),
    [(GiveUp("no standby"), "90%", "Gave up: no standby"), (None, "Gave up: on db-1", "started")],
)
async def test_report_of_a_leftover_task_does_not_replace_the_result(error, late_report, message):
    turns = []

    async def work(turn):
        turns.append(turn)
        evictions.trouble = ClusterError("unavailable")
        if error:
            raise error

    responder, evictions = Responder(NAME, work), FakeEvictions()
    eviction = evictions.add(responder)
    async with running(responder, evictions):
        await turns[0].report(late_report)
        evictions.trouble = None
        await until(lambda: "completionTime" in entry(eviction))
    assert entry(eviction)["message"] == message


async def test_handler_that_succeeds_never_seems_to_have_given_up():
    eviction = await take_turn(lambda turn: turn.report("Gave up: on db-1, and promoted db-2"))
    assert entry(eviction)["message"] == "Completed: Gave up: on db-1, and promoted db-2"


async def test_undo_hook_that_gives_up_in_a_task_group_is_not_retried(caplog):
    responder, evictions, calls = Responder(NAME, returns), FakeEvictions(), []

    @responder.on_pod_stays
    async def undo(turn):
        calls.append("call")
        await in_task_group(raises(GiveUp("no standby")))

    eviction = evictions.add(responder)
    async with running(responder, evictions):
        evictions.withdraw(eviction)
        await until(lambda: "giving up on the undo hook" in caplog.text)
    assert calls == ["call"]
