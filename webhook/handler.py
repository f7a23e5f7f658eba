"""One request of an API server, from its bytes to the bytes of the answer."""

import asyncio
from collections.abc import Callable
from datetime import datetime
from functools import lru_cache, partial
from math import inf
from time import perf_counter
from typing import Final, TypeAlias
from urllib.parse import parse_qs

import structlog
from aiohttp import hdrs, web

from cluster.facts import Finder, SilentClusterError
from rules.decode import DecodeError
from rules.evaluate import Policy
from rules.facts import NO_FACTS, Facts
from rules.mutate import MutationPolicy
from rules.texts import cut, printable
from rules.times import parse_duration
from webhook.access import GateAccess
from webhook.bounds import UID, Bounds, OverloadedError
from webhook.endpoints import Mutating, Pending, Validating
from webhook.gate.endpoint import Gate, OpenGate
from webhook.metrics import Metrics
from webhook.recording.entry import Exchange
from webhook.recording.recorder import Recorder
from webhook.review import Review, decode
from webhook.settings import ANSWER_MARGIN_SECONDS, Settings

PATH: Final = "/validate"
MUTATE_PATH: Final = "/mutate"
GATE_PATH: Final = "/gate"
_JSON: Final = "application/json"
Endpoint: TypeAlias = Validating | Mutating | GateAccess

_log = structlog.get_logger()

_MAX_DETAIL: Final = 300
"""Characters of an error's text, in a refusal and in a log line. Our own choice."""


class Reviews:
    """Answers admission reviews."""

    def __init__(
        self,
        settings: Settings,
        policy: Policy,
        metrics: Metrics,
        clock: Callable[[], datetime],
        finder: Finder,
        bounds: Bounds,
        gate: Gate | OpenGate,
        recorder: Recorder | None = None,
    ) -> None:
        self._timeout = settings.timeout
        access = GateAccess(gate, settings, metrics)
        self._endpoints: dict[str, Endpoint] = {
            PATH: Validating(policy, metrics),
            MUTATE_PATH: Mutating(MutationPolicy(settings.mutations, settings.mode), metrics),
            GATE_PATH: access,
            GATE_PATH + "/{secret:[a-z0-9]+}": access,
        }
        self._clock = clock
        self._finder = finder
        self._bounds = bounds
        self._recorder = recorder

    def application(self) -> web.Application:
        """What is served."""
        app = web.Application()
        for path, endpoint in self._endpoints.items():
            app.router.add_post(path, partial(self._answer, endpoint))
        return app

    async def _answer(self, endpoint: Endpoint, request: web.Request) -> web.Response:
        began = perf_counter()
        seconds = min(_seconds(request.raw_path), self._timeout)
        _check_media(request)
        body = await self._bounds.read(request, seconds)
        instant = self._clock()
        try:
            review = decode(body, instant)
            request[UID] = review.uid
            if isinstance(endpoint, GateAccess):
                pending = endpoint.take(review, began, request.match_info.get("secret", ""))
            else:
                pending = endpoint.take(review, began)
        except DecodeError as error:
            _log.info("refused", code=400, error=str(error))
            raise web.HTTPBadRequest(text=f"{cut(printable(str(error)), _MAX_DETAIL)}\n") from None
        facts = await self._settle(review, pending, len(body), began + seconds)
        answer = pending.decide(facts)
        if self._recorder and review.request is not None and isinstance(endpoint, Validating):
            self._recorder.offer(Exchange(body, instant, facts, answer))
        return web.Response(body=answer, content_type=_JSON)

    async def _settle(self, review: Review, pending: Pending, size: int, deadline: float) -> Facts:
        """Get known and done what the answer depends on: at once, where all of that is so."""
        try:
            facts = self._finder.recall(review.user, pending.questions)
            work = pending.prepare(facts) if facts is not None else None
            if facts is not None and work is None:
                return facts
            seconds = deadline - perf_counter()
            with self._bounds.place(size):
                async with asyncio.timeout(seconds):
                    if facts is None:
                        facts = await self._finder.find(review.user, pending.questions, seconds)
                        work = pending.prepare(facts)
                    if work is not None:
                        await work()
                    return facts
        except OverloadedError as error:
            if pending.answers_anyway(error):
                return NO_FACTS
            raise
        except (SilentClusterError, TimeoutError) as error:
            _log.error("the cluster does not answer", uid=review.uid, error=str(error) or "in time")
            if pending.answers_anyway(error):
                return NO_FACTS
            # No answer is no denial, and no half of a change: failurePolicy decides.
            text = "the cluster gave no answer on which this one depends; see the log\n"
            raise web.HTTPInternalServerError(text=text) from None


def _check_media(request: web.Request) -> None:
    headers = request.headers
    if not _is_json(headers.get(hdrs.CONTENT_TYPE, "")):
        text = "Content-Type must be application/json in UTF-8\n"
    elif headers.get(hdrs.CONTENT_ENCODING, "identity").strip().lower() != "identity":
        text = "the body may not be compressed\n"
    else:
        return
    raise web.HTTPUnsupportedMediaType(text=text)


@lru_cache(maxsize=64)
def _seconds(target: str) -> float:
    """How long an answer to ``target`` may take; infinite without a usable ``?timeout=``."""
    asked = parse_duration(parse_qs(target.partition("?")[2]).get("timeout", [""])[0])
    if not asked:
        return inf
    # A caller that waits for less than the margin gets half of its time.
    return max(asked - ANSWER_MARGIN_SECONDS, asked / 2)


@lru_cache(maxsize=64)
def _is_json(content_type: str) -> bool:
    media, *parameters = (part.strip().lower() for part in content_type.split(";"))
    charsets = [
        value.strip('"')
        for name, _, value in (parameter.partition("=") for parameter in parameters)
        if name == "charset"
    ]
    return media == _JSON and all(charset == "utf-8" for charset in charsets)
