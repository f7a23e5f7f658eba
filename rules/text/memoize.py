"""Memoizes pure functions of short strings: names and timestamps repeat in every write."""

from collections.abc import Callable
from typing import Final

_SIZE: Final = 2048
"""Maximum cache entries per function; a cluster has far fewer names and reasons."""
_MAX_LENGTH: Final = 320
"""Longer strings are not cached, to bound memory. The longest valid key has 317 characters."""


class _Cache[ResultT](dict[str, ResultT]):
    """A dict that computes missing values with ``function``, so a hit runs no Python code."""

    def __init__(self, function: Callable[[str], ResultT]) -> None:
        super().__init__()
        self._function = function

    def __missing__(self, text: str) -> ResultT:
        result = self._function(text)
        if len(text) <= _MAX_LENGTH:
            if len(self) >= _SIZE:
                self.clear()  # entries still in use are soon cached again
            self[text] = result
        return result


def memoized[ResultT](function: Callable[[str], ResultT]) -> Callable[[str], ResultT]:
    """Cache the results of ``function`` for short strings, using less than 2 MB of memory."""
    return _Cache(function).__getitem__  # called about 25 times per heartbeat review
