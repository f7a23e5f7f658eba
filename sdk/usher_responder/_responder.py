"""The ``@responder`` decorator, which binds a handler and its undo hooks to a responder name."""

import inspect
from collections.abc import Callable
from functools import partial
from types import CodeType
from typing import Final

from usher_responder._turn import Work

_REFUSAL: Final = (
    "{} is a generator function, which the SDK does not run. Replace yield with "
    "await turn.report(...), or in a plain def with turn.report_sync(...)"
)


class Responder:
    """A named handler and its undo hooks. Create one with :func:`responder`."""

    def __init__(self, name: str, work: Work) -> None:
        domain, slash, key = name.partition("/")
        if not (domain and slash and key) or "/" in key:
            raise ValueError(
                f"invalid responder name {name!r}: use <domain>/<name>, such as db.acme.io/failover"
            )
        refuse_generator_function(work)
        self.name = name
        self.work = work
        self.undo: Work | None = None
        self.undo_completed: Work | None = None

    def on_cancel(self, undo: Work) -> Work:
        """Register a hook for an eviction that is withdrawn or misses its deadline during the turn.

        The hook runs after the handler has stopped. It does not run when a turn times out,
        because the next responder may be working on the pod. It can run again after a restart.
        """
        refuse_generator_function(undo)
        self.undo = undo
        return undo

    def on_pod_stays(self, undo: Work) -> Work:
        """Register a hook for an eviction that is withdrawn or misses its deadline after the turn.

        Use it to put the pod back into service. It can run again after a restart.
        """
        refuse_generator_function(undo)
        self.undo_completed = undo
        return undo


def responder(name: str) -> Callable[[Work], Responder]:
    """Turn a function into a responder. The function is called with a :class:`Turn` for each pod.

    Returning or raising :class:`GiveUp` completes the turn. After any other exception, and after a
    restart, the function is called again, so it must be idempotent. A plain ``def`` runs in a
    thread. A function that contains ``yield`` raises TypeError. One that returns a lazy iterator
    has failed, and is not called again.

    ``name`` is the ``<domain>/<name>`` that pods declare. Any other form raises ValueError.
    """
    return lambda work: Responder(name, work)


def refuse_generator_function(work: Callable[..., object]) -> None:
    """Raise TypeError if ``work`` is a generator function, unless ``@types.coroutine`` marks it.

    A decorator may run the generator that it wraps, so only its result can tell.
    """
    while isinstance(work, partial):
        work = work.func
    for function in (work, type(work).__call__):
        code = getattr(function, "__code__", None)
        if not isinstance(code, CodeType) or code.co_flags & inspect.CO_ITERABLE_COROUTINE:
            continue
        if code.co_flags & (inspect.CO_GENERATOR | inspect.CO_ASYNC_GENERATOR):
            raise TypeError(_REFUSAL.format(code.co_qualname))
