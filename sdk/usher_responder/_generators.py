"""Refuses handlers and hooks that contain ``yield``: a call runs none of their code."""

import inspect
from collections.abc import AsyncGenerator, Callable, Generator
from typing import Final

_REMEDY: Final = (
    "which the SDK does not run. Replace yield with await turn.report(...), "
    "or in a plain def with turn.report_sync(...)"
)


def refuse_generator_function(work: Callable[..., object]) -> None:
    """Raise TypeError if ``work`` is a generator function.

    A decorator may run the generator that it wraps, so only its result can tell.
    """
    for function in (work, type(work).__call__):
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            name = getattr(function, "__qualname__", repr(function))
            raise TypeError(f"{name} is a generator function, {_REMEDY}")


def refuse_generator(result: object) -> None:
    """Raise TypeError if a handler or hook has returned a generator."""
    if isinstance(result, Generator | AsyncGenerator):
        raise TypeError(f"the function returned a generator, {_REMEDY}")
