"""Truncates, pluralizes and escapes text for display."""

import unicodedata
from typing import Final

ELLIPSIS: Final = "…"
_BIDI_CONTROLS: Final = frozenset({"LRE", "RLE", "LRO", "RLO", "PDF", "LRI", "RLI", "FSI", "PDI"})
"""Bidirectional classes that reorder displayed text (UAX 9; CVE-2021-42574)."""
_LAST_BYTE: Final = 0xFF


def truncate(text: str, limit: int) -> str:
    """Truncate ``text`` to ``limit`` characters, ending with an ellipsis."""
    return text if len(text) <= limit else text[: limit - len(ELLIPSIS)] + ELLIPSIS


def truncate_middle(text: str, limit: int) -> str:
    """Truncate ``text`` to ``limit`` characters, with an ellipsis in place of its middle."""
    if len(text) <= limit:
        return text
    tail = limit // 2
    return truncate(text, limit - tail) + text[len(text) - tail :]


def pluralize(number: int, noun: str) -> str:
    """Format a count with its noun, such as "1 pod" or "2 pods"."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def printable(text: str) -> str:
    r"""Escape the control characters in ``text``, such as ``\x1b`` and ``\u202e``."""
    if text.isprintable():
        return text
    return "".join(_escape(char) if is_control_character(char) else char for char in text)


def is_control_character(character: str) -> bool:
    """Whether ``character`` is a terminal or bidirectional control character."""
    return (
        unicodedata.category(character) == "Cc"
        or unicodedata.bidirectional(character) in _BIDI_CONTROLS
    )


def _escape(character: str) -> str:
    code = ord(character)
    return f"\\x{code:02x}" if code <= _LAST_BYTE else f"\\u{code:04x}"
