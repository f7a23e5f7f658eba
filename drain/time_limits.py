"""Names the limit of a wait in a message, and keeps it there when the message is truncated.

A responder's status has no field for a limit, so its message carries it. Do not reword the text:
Evictions and EvictionHolds store it, and other releases read them.
"""

import re
from datetime import datetime
from typing import Final

from rules.text.texts import truncate, truncate_middle
from rules.text.times import format_time

_LIMIT: Final = re.compile(r"; waiting until (?P<time>[0-9T:-]{19}Z) at most")


def limit_text(time: datetime | None) -> str:
    """Return what to append to the reason for a wait that ends at ``time`` at the latest."""
    return f"; waiting until {format_time(time)} at most" if time else ""


def truncate_keeping_limit(message: str, length: int) -> str:
    """Truncate ``message`` to ``length`` characters, at the cost of its reason, not its limit."""
    if len(message) <= length:
        return message
    limits = list(_LIMIT.finditer(message))
    if not limits or limits[-1].end() < length:
        return truncate(message, length)
    limit = limits[-1]  # the reason may quote another one
    room = length - len(limit.group())
    if room <= 0:  # a narrow terminal
        return truncate(f"until {limit['time']}", length)
    return truncate_middle(message[: limit.start()], room) + limit.group()
