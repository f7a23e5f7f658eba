"""Handle an admission request: read, decode, fetch cluster state, decide and respond."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, nullcontext
from datetime import datetime
from functools import lru_cache, partial
from math import inf
from time import perf_counter
from typing import Final
from urllib.parse import parse_qs

import structlog
from aiohttp import web

from cluster.admission.facts import ClusterLookupError, ClusterStateFinder
from cluster.recorder import Record
from rules.evaluate import EnforcementPolicy
from rules.model.decode import DecodeError
from rules.model.facts import NO_FACTS, Facts
from rules.mutate import MutationPolicy
from rules.text.texts import printable, truncate
from rules.text.times import duration_seconds
from webhook.content import JSON, content_encoding, gunzip
from webhook.denial_recorder import DenialRecorder
from webhook.endpoints import MutatingEndpoint, PendingReview, ValidatingEndpoint
from webhook.gate.access import GateAuthenticator
from webhook.gate.decision import GateMode
from webhook.gate.endpoint import DisabledGate, Gate
from webhook.gate.lookup_queue import LookupQueue, lookup_seconds
from webhook.limits import SUBJECT, UID, ConnectionLimiter, OverloadedError
from webhook.metrics import WebhookMetrics
from webhook.oversized import HEAD_BYTES, deny_oversized
from webhook.recording.entry import RequestAndResponse
from webhook.recording.recorder import Recorder
from webhook.responder_keeper import ResponderKeeper
from webhook.review import Review, decode
from webhook.settings import ANSWER_MARGIN_SECONDS, WebhookSettings

PATH: Final = "/validate"
MUTATE_PATH: Final = "/mutate"
GATE_PATH: Final = "/gate"
type Endpoint = ValidatingEndpoint | MutatingEndpoint | GateAuthenticator

_log = structlog.get_logger()

_MAX_DETAIL: Final = 300
"""Characters of a decoding error in an HTTP 400 response."""


class ReviewHandlers:
    """The HTTP handlers of /validate, /mutate and /gate."""

    def __init__(  # noqa: PLR0913 - collaborators, passed by name
        self,
        *,
        settings: WebhookSettings,
        policy: EnforcementPolicy,
        metrics: WebhookMetrics,
        clock: Callable[[], datetime],
        finder: ClusterStateFinder,
        limiter: ConnectionLimiter,
        gate: Gate | DisabledGate,
        recorder: Recorder | None,
        record_event: Record | None,
        denials: DenialRecorder | None,
    ) -> None:
        """``recorder`` is None without ``--record``, and the last two without a cluster."""
        self._timeout = settings.timeout
        self._max_body = settings.max_body
        self._is_audit_only = policy.audit_only
        self._is_gate_holding = settings.gate is GateMode.HOLD
        access = GateAuthenticator(gate, settings, metrics, policy)
        self._endpoints: dict[str, Endpoint] = {
            PATH: ValidatingEndpoint(policy, metrics, denials),
            MUTATE_PATH: MutatingEndpoint(
                MutationPolicy(settings.mutations, settings.mode),
                metrics,
                ResponderKeeper(policy, record_event),
            ),
            GATE_PATH: access,
            GATE_PATH + "/{secret:[a-z0-9]+}": access,
        }
        self._clock = clock
        self._finder = finder
        self._limiter = limiter
        self._gate_queue = LookupQueue(limiter.shed_request)
        self._retry_queue = LookupQueue(limiter.shed_request)
        """For the retries of held pods, which last for hours and must not delay other pods."""
        self._metrics = metrics
        self._recorder = recorder

    def application(self) -> web.Application:
        # aiohttp would decompress before the size limits apply.
        app = web.Application(handler_args={"auto_decompress": False})
        for path, endpoint in self._endpoints.items():
            app.router.add_post(path, partial(self._handle, endpoint))
        return app

    async def _handle(self, endpoint: Endpoint, request: web.Request) -> web.Response:
        began = perf_counter()
        timeout = _timeout_from_url(request.raw_path)
        seconds = min(timeout, self._timeout)
        encoding = content_encoding(request)
        if (size := request.content_length or 0) > self._max_body and self._may_deny(endpoint):
            head = await self._limiter.read_head(request, seconds, HEAD_BYTES)
            if denial := deny_oversized(head, size, self._max_body):
                return web.Response(body=denial, content_type=JSON)
        body = await self._limiter.read_body(request, seconds)
        if encoding == "gzip":
            body = gunzip(body, self._max_body)
        now = self._clock()
        try:
            review = decode(body, now)
            request[UID] = review.uid
            request[SUBJECT] = _subject_fields(review)
            if isinstance(endpoint, GateAuthenticator):
                pending = endpoint.start_review(review, began, request.match_info.get("secret", ""))
            else:
                pending = endpoint.start_review(review, began)
        except DecodeError as error:
            _log.info("refused", code=400, error=str(error))
            detail = truncate(printable(str(error)), _MAX_DETAIL)
            raise web.HTTPBadRequest(text=f"{detail}\n") from None
        gate = None
        if isinstance(endpoint, GateAuthenticator):
            gate, seconds = endpoint, min(seconds, lookup_seconds(timeout))
        facts = await self._fetch_cluster_state(review, pending, len(body), began + seconds, gate)
        answer = pending.decide(facts)
        if self._recorder and review.request and isinstance(endpoint, ValidatingEndpoint):
            self._recorder.enqueue(RequestAndResponse(body, now, facts, answer))
        return web.Response(body=answer, content_type=JSON)

    def _may_deny(self, endpoint: Endpoint) -> bool:
        if isinstance(endpoint, GateAuthenticator):
            return self._is_gate_holding
        return not self._is_audit_only

    async def _fetch_cluster_state(
        self,
        review: Review,
        pending: PendingReview,
        size: int,
        deadline: float,
        gate: GateAuthenticator | None,
    ) -> Facts:
        """Fetch the cluster state that this review needs, from the cache if possible.

        Then run the endpoint's side effects. Both must finish by ``deadline``. A call to the
        ``gate`` first needs a place in a queue.
        """
        try:
            facts = self._finder.recall(review.user, pending.questions)
            side_effect = pending.prepare(facts) if facts is not None else None
            if facts is not None and side_effect is None:
                return facts
            place = self._gate_place(gate, review, deadline) if gate else nullcontext(lambda: None)
            with self._limiter.limit_concurrency(size):
                async with place as leave, asyncio.timeout(seconds := deadline - perf_counter()):
                    if facts is None:
                        facts = await self._finder.find(review.user, pending.questions, seconds)
                        side_effect = pending.prepare(facts)
                    if side_effect is not None:
                        await side_effect(leave)
                    return facts
        except OverloadedError as error:
            if not pending.answers_anyway(error):
                raise
            if gate:
                self._metrics.count_shed_gate_call()
            return NO_FACTS
        except (ClusterLookupError, TimeoutError) as error:
            _log.error(
                "API server lookup failed",
                uid=review.uid,
                **_subject_fields(review),
                error=str(error) or "timeout",
            )
            if pending.answers_anyway(error):
                return NO_FACTS
            # An HTTP error rather than a denial or a partial patch: failurePolicy decides.
            text = "a required API server lookup failed; see the webhook's log\n"
            raise web.HTTPInternalServerError(text=text) from None

    @asynccontextmanager
    async def _gate_place(
        self, gate: GateAuthenticator, review: Review, deadline: float
    ) -> AsyncIterator[Callable[[], None]]:
        """Hold a place for a gate call, and run the gate's prefetch beside the call's lookups."""
        queue = self._retry_queue if gate.is_held_retry(review) else self._gate_queue
        async with queue.place(deadline - perf_counter()) as leave:
            prefetch = asyncio.create_task(gate.prefetch(review))
            try:
                yield leave
            finally:
                prefetch.cancel()


def _subject_fields(review: Review) -> dict[str, str]:
    return {
        "resource": review.resource,
        "subresource": review.subresource,
        "namespace": review.namespace,
        "name": review.name,
    }


@lru_cache(maxsize=64)
def _timeout_from_url(target: str) -> float:
    """Return the seconds left to respond, from ``?timeout=``. Infinite if absent or invalid."""
    timeout = duration_seconds(parse_qs(target.partition("?")[2]).get("timeout", [""])[0])
    if not timeout:
        return inf
    # A caller that waits for less than the margin gets half of its time.
    return max(timeout - ANSWER_MARGIN_SECONDS, timeout / 2)
