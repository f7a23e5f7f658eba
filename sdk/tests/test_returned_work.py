"""What becomes of each style of handler, and of the work that it returns."""

import asyncio
import io
import itertools
import sqlite3
import threading
import types
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import asynccontextmanager, closing, contextmanager
from functools import partial, wraps
from unittest.mock import AsyncMock, MagicMock, Mock

import aiohttp
import pytest
from aiohttp import web
from usher_responder import GiveUp, Responder, respond
from usher_responder.testing import FakeEvictions

NAME = "db.acme.io/failover"
PATIENCE = 120


class Later:
    """An awaitable that is neither a coroutine nor a future."""

    def __init__(self, work):
        self._work = work

    def __await__(self):
        return self._work().__await__()


class Client:
    """Awaits to itself, as the clients of some databases do."""

    def __await__(self):
        yield from asyncio.sleep(0).__await__()
        return self


class Steps:
    """An iterator that is no generator."""

    def __init__(self, work):
        self._left = [work]

    def __iter__(self):
        return self

    def __next__(self):
        if not self._left:
            raise StopIteration
        return self._left.pop()()


class Scene:
    """One piece of work, in the forms from which the table builds its handlers."""

    def __init__(self, pool):
        self.pool, self.runs, self.error = pool, 0, None
        self.session = self.url = None

    def work(self, *_):
        self.runs += 1
        if self.error:
            raise self.error

    async def async_work(self, *_):
        await asyncio.sleep(0.01)
        self.work()

    def steps(self, *_):
        yield
        self.work()

    async def async_steps(self, *_):
        yield
        self.work()

    @types.coroutine
    def legacy(self, *_):
        yield from self.async_work().__await__()

    def after_work(self, make_value):
        return lambda _: self.work() or make_value()

    def pool_map(self, _):
        with ThreadPoolExecutor() as pool:
            return pool.map(self.work, [1])

    def used_context_manager(self, _):
        with (manager := contextmanager(self.steps)()):
            return manager

    def thread_bound(self, _):
        database = sqlite3.connect(":memory:")
        return (step() for step in (database.close, self.work))


def in_async_def(make):
    async def handler(turn):
        return make(turn)

    return handler


def wrapped(work):
    return wraps(work)(lambda turn: work(turn))  # noqa: PLW0108


def as_object(call):
    return type("Handler", (), {"__call__": call})()


@contextmanager
def timed():
    yield


@asynccontextmanager
async def async_timed():
    yield


def closed_file():
    with io.StringIO("text") as file:
        return file


def closed_cursor():
    with closing(sqlite3.connect(":memory:")) as database:
        return database.execute("SELECT 1")


RAN = "completed after the work"
SKIPPED = "completed without the work"
FAILED = "failed"
REPEATED = "failed after the work"
REFUSED = "refused"

# Each style has a function that builds it, its result in 0.13, and its result today.
STYLES = {
    "def": (lambda s: s.work, RAN, RAN),
    "async def": (lambda s: s.async_work, RAN, RAN),
    "partial": (lambda s: partial(s.work, 1), RAN, RAN),
    "async partial": (lambda s: partial(s.async_work, 1), RAN, RAN),
    "callable object": (lambda s: as_object(s.work), RAN, RAN),
    "async callable object": (lambda s: as_object(s.async_work), RAN, RAN),
    "mock": (lambda s: Mock(side_effect=s.work), RAN, RAN),
    "async mock": (lambda s: AsyncMock(side_effect=s.work), RAN, RAN),
    "wrapped async def": (lambda s: wrapped(s.async_work), RAN, RAN),
    "under a context manager": (lambda s: timed()(s.work), RAN, RAN),
    "under an async context manager": (lambda s: async_timed()(s.async_work), RAN, RAN),
    "types.coroutine": (lambda s: s.legacy, RAN, RAN),
    "partial of types.coroutine": (lambda s: partial(s.legacy, 1), RAN, RAN),
    "object with types.coroutine": (lambda s: as_object(s.legacy), RAN, RAN),
    "generator": (lambda s: s.steps, SKIPPED, REFUSED),
    "async generator": (lambda s: s.async_steps, SKIPPED, REFUSED),
    "wrapped generator": (lambda s: wrapped(s.steps), SKIPPED, FAILED),
    "wrapped async generator": (lambda s: wrapped(s.async_steps), SKIPPED, FAILED),
    "contextmanager": (lambda s: contextmanager(s.steps), SKIPPED, FAILED),
    "asynccontextmanager": (lambda s: asynccontextmanager(s.async_steps), SKIPPED, FAILED),
    "used context manager": (lambda s: s.used_context_manager, RAN, RAN),
    "mock of a task": (lambda s: s.after_work(lambda: Mock(spec=asyncio.Task)), REPEATED, RAN),
    "map of a closed pool": (lambda s: s.pool_map, RAN, RAN),
    "iterator bound to its thread": (lambda s: s.thread_bound, SKIPPED, RAN),
}

# Each has a function that builds it, its results in 0.13 if a def and if an async def returns it,
# and its result today.
RETURNED = {
    "coroutine": (lambda s: s.async_work(), RAN, SKIPPED, RAN),
    "types.coroutine": (lambda s: s.legacy(), RAN, SKIPPED, RAN),
    "awaitable": (lambda s: Later(s.async_work), RAN, SKIPPED, RAN),
    "nested awaitables": (
        lambda s: Later(partial(asyncio.sleep, 0, Later(s.async_work))),
        SKIPPED,
        SKIPPED,
        RAN,
    ),
    "request": (lambda s: s.session.post(s.url), RAN, SKIPPED, RAN),
    "task": (lambda s: asyncio.get_running_loop().create_task(s.async_work()), RAN, SKIPPED, RAN),
    "asyncio future": (
        lambda s: asyncio.get_running_loop().run_in_executor(s.pool, s.work),
        RAN,
        SKIPPED,
        RAN,
    ),
    "concurrent future": (lambda s: s.pool.submit(s.work), SKIPPED, SKIPPED, RAN),
    "pool.map": (lambda s: s.pool.map(s.work, [1]), SKIPPED, SKIPPED, RAN),
    "map": (lambda s: map(s.work, [1]), SKIPPED, SKIPPED, RAN),
    "filter": (lambda s: filter(s.work, [1]), SKIPPED, SKIPPED, RAN),
    "starmap": (lambda s: itertools.starmap(s.work, [()]), SKIPPED, SKIPPED, RAN),
    "iterator": (lambda s: Steps(s.work), SKIPPED, SKIPPED, RAN),
    "generator expression": (lambda s: (s.work() for _ in [1]), SKIPPED, SKIPPED, RAN),
    "generator": (lambda s: s.steps(), SKIPPED, SKIPPED, RAN),
    "async generator": (lambda s: s.async_steps(), SKIPPED, SKIPPED, RAN),
    "map of coroutines": (lambda s: map(s.async_work, [1]), SKIPPED, SKIPPED, RAN),
    "map of generators": (lambda s: map(s.steps, [1]), SKIPPED, SKIPPED, RAN),
    "list of coroutines": (lambda s: ["text", s.async_work()], SKIPPED, SKIPPED, RAN),
    "set of futures": (lambda s: {s.pool.submit(s.work)}, SKIPPED, SKIPPED, RAN),
    "context manager": (lambda s: contextmanager(s.steps)(), SKIPPED, SKIPPED, FAILED),
    "async context manager": (
        lambda s: asynccontextmanager(s.async_steps)(),
        SKIPPED,
        SKIPPED,
        FAILED,
    ),
}

VALUES = {
    "list": lambda: [1, "two", [3]],
    "string": lambda: "done",
    "dict": lambda: {"flushed": 3},
    "huge range": lambda: range(10**18),
    "counter": itertools.count,
    "closed file": closed_file,
    "closed cursor": closed_cursor,
    "stream": lambda: asyncio.StreamReader(loop=Mock()),
    "lock": threading.Lock,
    "class": lambda: Later,
    "client": Client,
    "Mock": Mock,
    "MagicMock": MagicMock,
    "AsyncMock": AsyncMock,
    "mock of a future": lambda: Mock(spec=Future),
    "list of mocks": lambda: [MagicMock()],
}

for name, (build, of_def, of_async_def, today) in RETURNED.items():
    STYLES[f"def returns {name}"] = (lambda s, b=build: lambda _: b(s), of_def, today)
    STYLES[f"async def returns {name}"] = (
        lambda s, b=build: in_async_def(lambda _: b(s)),
        of_async_def,
        today,
    )
for name, make in VALUES.items():
    STYLES[f"def returns {name}"] = (lambda s, m=make: s.after_work(m), RAN, RAN)
    STYLES[f"async def returns {name}"] = (
        lambda s, m=make: in_async_def(s.after_work(m)),
        RAN,
        RAN,
    )


@pytest.fixture
async def scene(aiohttp_raw_server):
    async def answer(_):
        scene.work()
        return web.Response()

    with ThreadPoolExecutor(1) as pool:
        scene = Scene(pool)
        pool.submit(threading.Event().wait, 0.05)  # so that a turn that does not wait ends first
        scene.url = (await aiohttp_raw_server(answer)).make_url("/")
        async with aiohttp.ClientSession() as scene.session:
            yield scene


async def take_turn(handler):
    responder, evictions = Responder(NAME, handler), FakeEvictions()
    eviction = evictions.add(responder)
    await evictions.take_turn(responder, eviction)
    return eviction


async def result_of(handler, scene):
    try:
        eviction = await take_turn(handler)
    except TypeError:
        return REFUSED
    if eviction.outcome == "completed":
        return (SKIPPED, RAN)[scene.runs]
    return (FAILED, REPEATED)[scene.runs]


@pytest.mark.parametrize("style", STYLES)
async def test_turn_completes_only_after_the_work_and_no_working_style_is_lost(style, scene):
    build, released, today = STYLES[style]
    result = await result_of(build(scene), scene)
    assert result == today != SKIPPED
    assert result == RAN or released != RAN


@pytest.mark.parametrize(
    "name", [name for name, row in RETURNED.items() if row[-1] == RAN and name != "request"]
)
@pytest.mark.parametrize(
    ("error", "message"), [(OSError, "Failed: no standby"), (GiveUp, "Gave up: no standby")]
)
async def test_error_of_returned_work_is_that_of_the_handler(name, error, message, scene):
    scene.error = error("no standby")
    eviction = await take_turn(lambda _: RETURNED[name][0](scene))
    assert eviction.messages[-1] == message


async def test_failure_names_the_context_manager(scene):
    eviction = await take_turn(contextmanager(scene.steps))
    assert "context manager Scene.steps, whose code has not run" in eviction.messages[-1]


async def test_returned_file_and_response_are_not_read(scene):
    file = io.StringIO("text")
    async with scene.session.get(scene.url) as response:
        eviction = await take_turn(lambda _: (file, response))
    assert (eviction.outcome, file.read()) == ("completed", "text")


async def until(condition):
    async with asyncio.timeout(PATIENCE):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.001)


async def cancel(task):
    task.cancel()
    await asyncio.wait([task], timeout=PATIENCE / 2)
    assert task.cancelled()


async def test_blocked_iterator_stalls_neither_heartbeats_nor_cancellation():
    release, events = threading.Event(), []

    def steps(turn):
        try:
            turn.report_sync("blocked")
            yield release.wait(PATIENCE)
            events.append("next item")
        finally:
            events.append("closed")

    responder, evictions = Responder(NAME, in_async_def(steps)), FakeEvictions()
    eviction = evictions.add(responder)
    task = asyncio.create_task(evictions.take_turn(responder, eviction))
    await until(lambda: "blocked" in eviction.messages)
    await cancel(task)
    release.set()
    await until(lambda: events)
    assert (events, eviction.outcome) == (["closed"], "")


async def endless():
    while True:
        yield


@pytest.mark.parametrize(
    "make",
    [
        Future,
        lambda: [Future(), asyncio.sleep(0)],
        lambda: (Future() for _ in [1]),
        lambda: Later(asyncio.Event().wait),
        lambda: map(str, itertools.count()),
        endless,
    ],
    ids=["future", "list", "yielded future", "awaitable", "iterator", "async generator"],
)
async def test_cancellation_ends_the_wait_for_endless_work(make):
    responder, evictions = Responder(NAME, lambda _: make()), FakeEvictions()
    eviction = evictions.add(responder)
    task = asyncio.create_task(evictions.take_turn(responder, eviction))
    await until(lambda: eviction.messages)
    await cancel(task)
    assert eviction.outcome == ""


async def test_work_is_not_started_after_a_swallowed_cancellation(scene):
    events = []

    async def handler(_):
        try:
            events.append("started")
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            return scene.async_work()

    responder, evictions = Responder(NAME, handler), FakeEvictions()
    responder.on_cancel(lambda _: map(events.append, ["undone"]))
    eviction = evictions.add(responder)
    task = asyncio.create_task(respond(responder, evictions=evictions))
    await until(lambda: events)
    evictions.withdraw(eviction)
    await until(lambda: "undone" in events)
    await cancel(task)
    assert scene.runs == 0
