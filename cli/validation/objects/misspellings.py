"""Find misspellings of the responders' annotation, in a key or in any text."""

import re
from collections.abc import Iterator
from difflib import SequenceMatcher
from functools import lru_cache
from typing import Final

from rules.model.api import RESPONDERS_ANNOTATION
from rules.pod.responder_lists import OWN_RESPONDERS

_TYPO_SIMILARITY: Final = 0.85
"""The similarity that makes a key a typo. The real field ``targetResponders`` scores 0.7."""
_PREFIX_LENGTH: Final = RESPONDERS_ANNOTATION.index("/") + 1
# A typo leaves either the start of the key intact, or most of its name.
_FROM_START: Final = re.compile(r"[Uu](?i:sher)[\w./-]{15,32}")
_NAME: Final = re.compile(r"evict\w{0,4}[-_.]?[Rr]espon\w{0,8}")
_REAL_KEY: Final = re.compile(
    rf"({re.escape(RESPONDERS_ANNOTATION)}|{re.escape(OWN_RESPONDERS)})\b"
)


def typo_message(meant: str) -> str:
    return f"has no effect: unknown key; did you mean '{meant}'?"


@lru_cache(maxsize=1024)
def has_similar_spelling(key: str, name: str) -> bool:
    return SequenceMatcher(None, key.lower(), name.lower()).ratio() >= _TYPO_SIMILARITY


def has_misspelling(text: str) -> bool:
    """Whether a text has a misspelled annotation, even with the escapes of a pointer or a flag."""
    if "sher" not in text and "SHER" not in text and "evict" not in text:
        return False
    return any(map(_is_misspelled, _candidates(text)))


def _candidates(text: str) -> Iterator[str]:
    plain = re.sub(r"\\\\{0,7}(?=[./])", "", text).replace("~1", "/")
    yield from _FROM_START.findall(plain)
    for name in _NAME.finditer(plain):
        yield plain[max(0, name.start() - _PREFIX_LENGTH) : name.end()]


def _is_misspelled(word: str) -> bool:
    # Without a domain, it is rather the name of an object, an image or a file.
    has_domain = "." in word[:_PREFIX_LENGTH]
    is_right = _REAL_KEY.match(word)
    return has_domain and not is_right and has_similar_spelling(word, RESPONDERS_ANNOTATION)
