"""Cuts JSON off at a depth that every decoder can read.

An API server accepts 10,000 levels, and a client can write them into ``managedFields``. A decoder
that gives up on them fails the whole page or watch, and not only that object.
"""

import re
from typing import Final

from rules.model.decode import MAX_DEPTH

_find_tokens: Final = re.compile(rb'"(?:[^"\\]++|\\.)*+"|([\[{])|([\]}])').finditer
_OPENING: Final = 1
_CLOSING: Final = 2


def without_deep_values(text: bytes) -> bytes:
    """Empty each object and list at the deepest level that ``rules.model.decode.load`` allows."""
    parts: list[bytes] = []
    depth, start = 0, 0
    for token in _find_tokens(text):
        if token.lastindex == _OPENING:
            depth += 1
            if depth == MAX_DEPTH:
                parts.append(text[start : token.end()])
        elif token.lastindex == _CLOSING:
            if depth == MAX_DEPTH:
                start = token.start()
            depth -= 1
    if depth < MAX_DEPTH:  # otherwise the text is truncated, and stays so
        parts.append(text[start:])
    return b"".join(parts)
