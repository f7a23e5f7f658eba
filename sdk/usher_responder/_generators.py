"""Refuses handlers and hooks that contain ``yield``, which has no meaning in a turn."""

import inspect
from collections.abc import Callable
from functools import partial
from types import CodeType
from typing import Final

_REFUSAL: Final = (
    "{} is a generator function, which the SDK does not run. Replace yield with "
    "await turn.report(...), or in a plain def with turn.report_sync(...)"
)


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
