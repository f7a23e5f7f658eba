"""What becomes of each style of handler, and of the work that it returns."""

import asyncio
import collections
import io
import itertools
import queue
import sqlite3
import subprocess
import threading
import types
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import asynccontextmanager, closing, contextmanager
from dataclasses import dataclass
from functools import partial, wraps
from typing import NamedTuple
from unittest.mock import AsyncMock, MagicMock, Mock

import aiohttp
import pytest
from aiohttp import web
from kubernetes_asyncio import client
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


class Batch:
    """A container that keeps its items private."""

    def __init__(self, item):
        self._items = [item]

    def __iter__(self):
        return iter(self._items)


@dataclass(slots=True)
class Result:
    job: object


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

    def finished_futures(self, _):
        with ThreadPoolExecutor() as pool:
            return [pool.submit(self.work)]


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


def finished_context_manager():
    with (manager := timed()):
        return manager


class Slotted:
    __slots__ = ("job",)

    def __init__(self, job):
        self.job = job


class SlottedChild(Slotted):
    __slots__ = ("other",)


class OneSlot:
    __slots__ = "job"  # noqa: PLC0205 - Python accepts a single name

    def __init__(self, job):
        self.job = job


class Fields(NamedTuple):
    job: object


def closed_file():
    with io.StringIO("text") as file:
        return file


def closed_cursor():
    with closing(sqlite3.connect(":memory:")) as database:
        return database.execute("SELECT 1")


def in_queue(item):
    jobs = queue.Queue()
    jobs.put(item)
    return jobs


def in_cycle(item):
    items = [item]
    items.append(items)
    return items


class Unprinted(list):
    """A log that prints the local variables of a traceback would overflow the stack."""

    def __repr__(self):
        return "[...]"


def deeply_nested(item):
    for _ in range(5000):
        item = Unprinted([item])
    return item


RAN = "completed after the work"
SKIPPED = "completed without the work"
FAILED = "failed"
REPEATED = "failed after the work"
REFUSED = "refused"

STYLES = {
    "def": (lambda s: s.work, RAN),
    "async def": (lambda s: s.async_work, RAN),
    "partial": (lambda s: partial(s.work, 1), RAN),
    "async partial": (lambda s: partial(s.async_work, 1), RAN),
    "callable object": (lambda s: as_object(s.work), RAN),
    "async callable object": (lambda s: as_object(s.async_work), RAN),
    "mock": (lambda s: Mock(side_effect=s.work), RAN),
    "async mock": (lambda s: AsyncMock(side_effect=s.work), RAN),
    "wrapped async def": (lambda s: wrapped(s.async_work), RAN),
    "under a context manager": (lambda s: timed()(s.work), RAN),
    "under an async context manager": (lambda s: async_timed()(s.async_work), RAN),
    "types.coroutine": (lambda s: s.legacy, RAN),
    "partial of types.coroutine": (lambda s: partial(s.legacy, 1), RAN),
    "object with types.coroutine": (lambda s: as_object(s.legacy), RAN),
    "futures of a closed pool": (lambda s: s.finished_futures, RAN),
    "generator": (lambda s: s.steps, REFUSED),
    "async generator": (lambda s: s.async_steps, REFUSED),
    "wrapped generator": (lambda s: wrapped(s.steps), FAILED),
    "wrapped async generator": (lambda s: wrapped(s.async_steps), FAILED),
    "contextmanager": (lambda s: contextmanager(s.steps), FAILED),
    "asynccontextmanager": (lambda s: asynccontextmanager(s.async_steps), FAILED),
}

AWAITED = {
    "coroutine": lambda s: s.async_work(),
    "types.coroutine": lambda s: s.legacy(),
    "awaitable": lambda s: Later(s.async_work),
    "nested awaitables": lambda s: Later(partial(asyncio.sleep, 0, Later(s.async_work))),
    "request": lambda s: s.session.post(s.url),
    "concurrent future": lambda s: s.pool.submit(s.work),
}

AWAITED_ON_THE_LOOP = {
    "task": lambda s: asyncio.create_task(s.async_work()),
    "asyncio future": lambda s: asyncio.get_running_loop().run_in_executor(s.pool, s.work),
}

LAZY = {
    "map": lambda s: map(s.work, [1]),
    "filter": lambda s: filter(s.work, [1]),
    "starmap": lambda s: itertools.starmap(s.work, [()]),
    "endless iterator": lambda s: map(s.work, itertools.count()),
    "iterator": lambda s: Steps(s.work),
    "generator expression": lambda s: (s.work() for _ in [1]),
    "generator": lambda s: s.steps(),
    "async generator": lambda s: s.async_steps(),
    "map of coroutines": lambda s: map(s.async_work, [1]),
    "context manager": lambda s: contextmanager(s.steps)(),
    "async context manager": lambda s: asynccontextmanager(s.async_steps)(),
}

CONTAINERS = {
    "list": lambda item: ["text", item],
    "tuple": lambda item: (item,),
    "set": lambda item: {item},
    "deque": lambda item: collections.deque([item]),
    "key": lambda item: {item: 1},
    "value": lambda item: {"job": item},
    "values": lambda item: {"job": item}.values(),
    "items": lambda item: {"job": item}.items(),
    "mapping proxy": lambda item: types.MappingProxyType({"job": item}),
    "chain map": lambda item: collections.ChainMap({"job": item}),
    "namespace": lambda item: types.SimpleNamespace(job=item),
    "dataclass": Result,
    "inherited slot": SlottedChild,
    "single slot": OneSlot,
    "named tuple": Fields,
    "own container": Batch,
    "queue": in_queue,
    "cycle": in_cycle,
    "twice": lambda item: [item, item],
    "deep nesting": deeply_nested,
    "result of a coroutine": lambda item: asyncio.sleep(0, {"jobs": [item]}),
}

VALUES = {
    "list": lambda: [1, "two", [3]],
    "string": lambda: "done",
    "UserString": lambda: collections.UserString("done"),
    "dict": lambda: {"flushed": 3},
    "huge range": lambda: range(10**18),
    "closed file": closed_file,
    "finished context manager": finished_context_manager,
    "closed cursor": closed_cursor,
    "stream": lambda: asyncio.StreamReader(loop=Mock()),
    "finished process": lambda: subprocess.CompletedProcess(["true"], 0),
    "pod": client.V1Pod,
    "lock": threading.Lock,
    "class": lambda: Later,
    "module": lambda: asyncio,
    "client": Client,
    "Mock": Mock,
    "MagicMock": MagicMock,
    "AsyncMock": AsyncMock,
    "mock of a future": lambda: Mock(spec=Future),
    "list of mocks": lambda: [MagicMock()],
}

for forms, of_def, of_async_def in [
    (AWAITED, RAN, RAN),
    (LAZY, FAILED, FAILED),
    (AWAITED_ON_THE_LOOP, None, RAN),
]:
    for name, build in forms.items():
        if of_def:
            STYLES[f"def returns {name}"] = (lambda s, b=build: lambda _: b(s), of_def)
        STYLES[f"async def returns {name}"] = (
            lambda s, b=build: in_async_def(lambda _: b(s)),
            of_async_def,
        )
for name, make in VALUES.items():
    STYLES[f"def returns {name}"] = (lambda s, m=make: s.after_work(m), RAN)
    STYLES[f"async def returns {name}"] = (lambda s, m=make: in_async_def(s.after_work(m)), RAN)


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
async def test_turn_completes_only_after_the_work(style, scene):
    build, expected = STYLES[style]
    assert await result_of(build(scene), scene) == expected


@pytest.mark.parametrize("container", CONTAINERS)
@pytest.mark.parametrize(
    ("build", "expected"),
    [(AWAITED["coroutine"], RAN), (AWAITED["concurrent future"], RAN), (LAZY["map"], FAILED)],
    ids=["coroutine", "future", "iterator"],
)
async def test_work_is_finished_or_fails_in_any_container(container, build, expected, scene):
    assert await result_of(lambda _: CONTAINERS[container](build(scene)), scene) == expected


def request_ids():
    while True:
        yield from (1, 2)


async def heartbeats():
    while True:
        yield


ENDLESS = {
    "count": itertools.count,
    "cycle": lambda: itertools.cycle(["a", "b"]),
    "repeat": lambda: itertools.repeat(1),
    "map": lambda: map(str, itertools.count()),
    "generator expression": lambda: (str(number) for number in itertools.count()),
    "generator": request_ids,
    "async generator": heartbeats,
    "calls": lambda: iter(int, None),
}
OBJECTS = ["namespace", "dataclass", "inherited slot", "named tuple", "own container"]


@pytest.mark.parametrize("holder", OBJECTS)
@pytest.mark.parametrize("iterator", ENDLESS)
async def test_endless_iterator_in_an_attribute_is_no_work(holder, iterator, scene):
    hold, make = CONTAINERS[holder], ENDLESS[iterator]
    handler = scene.after_work(lambda: [hold(make()), hold({"ids": make()})])
    assert await result_of(handler, scene) == RAN


@pytest.mark.parametrize("container", ["list", "tuple", "set", "deque", "value", "chain map"])
@pytest.mark.parametrize("name", LAZY)
async def test_every_lazy_iterator_in_a_collection_fails(container, name, scene):
    assert await result_of(lambda _: CONTAINERS[container](LAZY[name](scene)), scene) == FAILED


@pytest.mark.parametrize("name", ["map", "filter", "generator expression", "pool.map"])
async def test_iterator_over_a_collection_fails_in_an_attribute(name, scene):
    build = LAZY.get(name, lambda s: s.pool.map(s.work, [1]))
    assert (await take_turn(lambda _: Result(build(scene)))).outcome == "failed"


async def test_returned_coroutines_run_in_order():
    steps = []

    async def step(number):
        steps.append(number)

    await take_turn(lambda _: [step(1), (step(2), step(3)), {"a": step(4), "b": step(5)}])
    assert steps == [1, 2, 3, 4, 5]


async def test_plain_function_that_needs_the_event_loop_is_called_once_and_fails(scene):
    def handler(_):
        scene.work()
        asyncio.get_running_loop()

    assert await result_of(handler, scene) == REPEATED


@pytest.mark.parametrize("name", [name for name in AWAITED if name != "request"])
@pytest.mark.parametrize(
    ("error", "message"),
    [(OSError, "Failed: OSError (see the responder's log)"), (GiveUp, "Gave up: no standby")],
)
async def test_error_of_returned_work_is_that_of_the_handler(name, error, message, scene):
    scene.error = error("no standby")
    eviction = await take_turn(lambda _: AWAITED[name](scene))
    assert eviction.messages[-1] == message


async def test_log_names_the_lazy_iterator(scene, caplog):
    await take_turn(contextmanager(scene.steps))
    assert "lazy iterator Scene.steps, which the SDK does not run" in caplog.text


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


@pytest.mark.parametrize(
    "make",
    [Future, lambda: [Future(), asyncio.sleep(0)], lambda: Later(asyncio.Event().wait)],
    ids=["future", "list", "awaitable"],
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
    responder.on_cancel(lambda _: events.append("undone"))
    eviction = evictions.add(responder)
    task = asyncio.create_task(respond(responder, evictions=evictions))
    await until(lambda: events)
    evictions.withdraw(eviction)
    await until(lambda: "undone" in events)
    await cancel(task)
    assert scene.runs == 0
