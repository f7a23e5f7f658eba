"""Write reviews to a file in the background, without delaying responses."""

import asyncio
import os
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Final

import structlog
from aiohttp import web

from webhook.metrics import WebhookMetrics
from webhook.recording.entry import RequestAndResponse, encode_entry
from webhook.settings import MIB

_log = structlog.get_logger()

_MAX_QUEUED_BYTES: Final = 16 * MIB
"""Exchanges are dropped beyond this. It fits two bodies of the default maximum size."""
_FLUSH_SECONDS: Final = 1.0
"""Flush interval. Opening the file per request would cost more than answering the request."""
_BATCH_DIVISOR: Final = 8
"""A batch is written once it reaches this fraction (1/n) of the recording's maximum size."""
_FILE_MODE: Final = 0o600
"""Recordings contain user names and their actions."""


class RecordingError(Exception):
    """The recording file is not writable."""


class Recorder:
    """Queues admission reviews with their responses, and appends them to a file in batches."""

    def __init__(self, path: Path, most: int, metrics: WebhookMetrics) -> None:
        """Record to a file limited to ``most`` bytes. Raises RecordingError if unwritable."""
        try:
            append(path, b"", most)
        except OSError as error:
            raise RecordingError(f"{path}: {error.strerror}") from None
        self._path = path
        self._max_bytes = most
        self._metrics = metrics
        self._exchanges: deque[RequestAndResponse] = deque()
        self._queued_bytes = 0
        self._stopping = asyncio.Event()
        self._is_failing = False

    def enqueue(self, exchange: RequestAndResponse) -> None:
        """Queue a review for writing, or drop it if it is too large or the queue is full."""
        is_too_large = exchange.size > self._max_bytes // 4  # its batch might not fit into a file
        if is_too_large or self._queued_bytes + exchange.size > _MAX_QUEUED_BYTES:
            self._metrics.count_recorded_reviews(1, "dropped")
            return
        self._queued_bytes += exchange.size
        self._exchanges.append(exchange)

    @asynccontextmanager
    async def write_in_background(self, _: web.Application) -> AsyncIterator[None]:
        """Write queued reviews while the application runs, and flush the rest when it stops."""
        task = asyncio.create_task(self._flush_periodically())
        try:
            yield
        finally:
            self._stopping.set()
            await task

    async def _flush_periodically(self) -> None:
        while not self._stopping.is_set():
            with suppress(TimeoutError):
                await asyncio.wait_for(self._stopping.wait(), _FLUSH_SECONDS)
            while self._exchanges:
                await self._write_batch(await self._next_batch())

    async def _next_batch(self) -> list[bytes]:
        lines, size = [], 0
        while self._exchanges and size < self._max_bytes // _BATCH_DIVISOR:
            exchange = self._exchanges.popleft()
            self._queued_bytes -= exchange.size
            try:
                lines.append(encode_entry(exchange))
                size += len(lines[-1])
            except Exception:  # noqa: BLE001 - one line is missing, not all that follow
                _log.exception("cannot encode a review for the recording")
                self._metrics.count_recorded_reviews(1, "dropped")
            await asyncio.sleep(0)  # let request handlers run
        return lines

    async def _write_batch(self, lines: list[bytes]) -> None:
        """Append ``lines`` to the recording in a thread, because the disk may be slow."""
        try:
            await asyncio.to_thread(append, self._path, b"".join(lines), self._max_bytes)
        except OSError as error:
            self._metrics.count_recorded_reviews(len(lines), "dropped")
            if not self._is_failing:  # once, not for each line
                _log.error("cannot write recording", file=str(self._path), error=error.strerror)
            self._is_failing = True
        else:
            self._metrics.count_recorded_reviews(len(lines), "written")
            self._is_failing = False


def append(path: Path, lines: bytes, most: int) -> None:
    """Append ``lines`` to ``path``, rotating a full file to ``NAME.1``. Raises OSError.

    The two files hold at most ``most`` bytes, if ``lines`` never exceeds half of that. The file is
    reopened for every call, so it may be moved away at any time.
    """
    if path.exists() and path.stat().st_size + len(lines) > most // 2:
        path.replace(path.with_name(f"{path.name}.1"))
    path.touch(_FILE_MODE)
    with path.open("ab+") as file:
        if file.tell():
            file.seek(-1, os.SEEK_END)
            if file.read() != b"\n":  # cut off by a crash or a full disk
                file.write(b"\n")
        file.write(lines)
