"""Configure logging: one line per event, as JSON or text, with values escaped and truncated."""

import json
import logging
import os
import re
import sys
from bisect import bisect_right
from collections.abc import Mapping, MutableMapping
from contextlib import suppress
from typing import Any, Final, TextIO

import msgspec
import structlog

from rules.text.texts import ELLIPSIS

_MAX_UNTRUNCATED: Final = 4096
"""JSON lines up to this many bytes are written without truncation."""
_MAX_VALUE: Final = 2000
"""Bytes per string value, in JSON."""
_MAX_TRACE: Final = 8192
"""Bytes per traceback."""
_MAX_LINE: Final = 32 * 1024
"""Bytes of all strings in a line. Clients control names and much of each message."""
_TRUSTED_KEYS: Final = ("event", "level", "timestamp")
_is_plain: Final = re.compile(r"[\w./:@+-]+", re.ASCII).fullmatch


def configure(log_format: str, level: str, stream: TextIO | None = None) -> None:
    """Send logs of at least ``level`` to ``stream`` (default: standard error).

    ``log_format`` is ``json`` or ``text``; text is colored only on a terminal, and not if
    NO_COLOR is set.
    """
    out = stream or sys.stderr
    writer = _LineWriter(out)
    colors = log_format != "json" and out.isatty() and not os.environ.get("NO_COLOR")
    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso", utc=True),
            *(_json_processors() if log_format == "json" else _text_processors(colors=colors)),
        ],
        wrapper_class=structlog.make_filtering_bound_logger(level),
        logger_factory=lambda *_: writer,
    )
    logging.basicConfig(handlers=[_StructlogHandler()], level=logging.WARNING, force=True)


def _json_processors() -> list[Any]:
    # ASCII only: some readers treat U+2028 or U+0085 as the end of a line.
    encode = json.JSONEncoder(separators=(",", ":"), default=str).encode
    # structlog's JSONRenderer takes six times as long, and every denial is logged.
    encode_fast = msgspec.json.Encoder(enc_hook=str).encode

    def render_json(logger: Any, name: str, event: MutableMapping[str, Any]) -> str:
        try:
            line = encode_fast(event).decode("ascii")
        except ValueError, OverflowError:  # non-ASCII text, or a number that is too large
            line = encode(event)
        return (
            line if len(line) <= _MAX_UNTRUNCATED else encode(_truncate_event(logger, name, event))
        )

    return [structlog.processors.format_exc_info, render_json]


def _text_processors(*, colors: bool) -> list[Any]:
    # Plain tracebacks omit local variables, which may hold sensitive data.
    render = structlog.dev.ConsoleRenderer(
        colors=colors, pad_event_to=0, exception_formatter=structlog.dev.plain_traceback
    )
    return [_truncate_event, _quote_unsafe_values, render]


def _truncate_event(_: Any, __: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    limiter = _LineSizeLimiter()
    for key, value in event.items():
        if key not in (*_TRUSTED_KEYS, "exc_info"):
            event[key] = limiter.truncate(value, _MAX_TRACE if key == "exception" else _MAX_VALUE)
    return event


class _LineSizeLimiter:
    """Tracks the bytes remaining in a log line."""

    def __init__(self) -> None:
        self._remaining = _MAX_LINE

    def truncate(self, value: Any, limit: int = _MAX_VALUE) -> Any:
        """Truncate each string in ``value`` to ``limit`` bytes and the space left in the line."""
        match value:
            case str():
                text = _truncate_to_bytes(value, min(limit, self._remaining))
                self._remaining -= _json_size(text)
                return text
            case Mapping():
                return {key: self.truncate(item, limit) for key, item in value.items()}
            case list():
                return [self.truncate(item, limit) for item in value]
            case _:
                return value


def _truncate_to_bytes(text: str, limit: int) -> str:
    """Truncate ``text`` to ``limit`` bytes of JSON, ending in an ellipsis."""
    start = text[:limit]  # every character takes at least one byte
    if len(start) == len(text) and _json_size(text) <= limit:
        return text
    room = limit - _json_size(ELLIPSIS)
    kept = bisect_right(range(len(start) + 1), room, key=lambda count: _json_size(start[:count]))
    return start[: max(kept - 1, 0)] + ELLIPSIS


def _json_size(text: str) -> int:
    """Return the size of ``text`` as JSON in bytes, without the quotes."""
    return len(json.dumps(text)) - len('""')


def _quote_unsafe_values(
    _: Any, __: str, event: MutableMapping[str, Any]
) -> MutableMapping[str, Any]:
    """Quote values that could imitate another field, break the line or control a terminal."""
    for key, value in event.items():
        if isinstance(value, str) and key not in _TRUSTED_KEYS and not _is_plain(value):
            event[key] = _QuotedString(value)
    return event


class _QuotedString:
    """Makes the console renderer print a string's ``repr``."""

    def __init__(self, text: str) -> None:
        self._text = str(text)

    def __repr__(self) -> str:
        return repr(self._text)


class _LineWriter:
    """Writes log lines, ignoring I/O errors so that a full disk never fails a request."""

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    def msg(self, line: str) -> None:
        with suppress(OSError):
            self._stream.write(f"{line}\n")
            self._stream.flush()

    debug = info = warning = error = critical = msg


class _StructlogHandler(logging.Handler):
    """Forwards standard library logging, such as asyncio's, to structlog."""

    def emit(self, record: logging.LogRecord) -> None:
        structlog.get_logger().log(
            logging.DEBUG if _is_write_after_close(record) else record.levelno,
            "library",
            name=record.name,
            message=record.getMessage(),
            exc_info=record.exc_info,
        )


def _is_write_after_close(record: logging.LogRecord) -> bool:
    """Detect uvloop's harmless error about data that arrives on a closed connection.

    See github.com/MagicStack/uvloop/issues/506.
    """
    error = record.exc_info[1] if record.exc_info else None
    return (
        record.name == "asyncio"
        and isinstance(error, RuntimeError)
        and str(error).endswith("the handler is closed")
    )
