"""Answer admission reviews for ``pods/eviction``.

A retry for a held pod is answered from the informer caches. For any other call the gate looks up
the pod. A pod that has or had responders is admitted only after an uncached read.
"""

import asyncio
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from time import perf_counter
from typing import Final

import structlog

from cluster.client import Cluster
from cluster.event import Event, EventLevel, pod_reference
from cluster.facts import ClusterLookupError, ClusterStateFinder
from cluster.failures import ClusterFailure
from cluster.lookups import LookupClient
from cluster.recorder import EventRecorder
from rules.api import ApiType, ObjectMeta, PodReference
from rules.decode import read
from rules.delete_options import DeleteOptions
from rules.evaluate import Policy
from rules.facts import NO_FACTS, CordonLookup, Facts, PodToEvict, PodToEvictLookup
from webhook.endpoints import PendingReview, Work, review_log_fields
from webhook.gate import messages
from webhook.gate.answer import encode
from webhook.gate.cache import GateCache
from webhook.gate.calls import (
    HeldEvictionCall,
    build_request_and_patch,
    can_skip_pod_lookup,
    retries_for_replaced_pod,
    should_record_call,
)
from webhook.gate.decision import (
    Answer,
    CallerKind,
    ClassifiedPod,
    Decision,
    EvictionState,
    GateMode,
    PodState,
    classify_caller_kind,
    classify_pod,
    decide,
)
from webhook.gate.holds import HoldTracker
from webhook.gate.live_state import UncachedReader
from webhook.gate.metrics import GateMetrics
from webhook.gate.progress import GateProgress
from webhook.gate.requests import WRITE_RETRY_SECONDS, BackgroundWrites, WriteError, write
from webhook.limits import OverloadedError
from webhook.metrics import GATE, WebhookMetrics
from webhook.review import Review
from webhook.settings import WebhookSettings

_log = structlog.get_logger()

_COMPONENT: Final = "usher-webhook"
_RESTART_SECONDS: Final = 10.0
_DESCHEDULER: Final = ("requested-by", "sigs.k8s.io/descheduler")
"""The annotation on the descheduler's calls (pkg/descheduler/evictions/evictions.go, 0.36.0)."""
_UNKNOWN: Final = ClassifiedPod(PodState.UNKNOWN, problem=messages.UNKNOWN)
_UNASKED: Final = GateProgress(EvictionState.UNASKED)
_DECISION_LABELS: Final = {
    Answer.ADMIT: "allow",
    Answer.WARN: "warn",
    Answer.HOLD: "hold",
    Answer.NOT_FOUND: "hold",
}
"""The label ``decision`` of the metrics that all webhooks share."""


class _PolicyV1Eviction(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    delete_options: DeleteOptions = DeleteOptions()


class DisabledGate:
    """A disabled gate: it admits every call."""

    def __init__(self, metrics: WebhookMetrics) -> None:
        self._metrics = metrics

    async def run(self) -> None:
        """Return at once: a disabled gate watches nothing."""

    def not_ready_reason(self) -> None:
        """Return None: a disabled gate is always ready."""

    def start_review(self, review: Review, began: float) -> PendingReview:
        """Admit the eviction. ``began`` is its arrival time, for the latency metric."""
        decision = Decision(Answer.ADMIT, GateMode.OFF)

        def respond(_: Facts) -> bytes:
            label = _DECISION_LABELS[decision.answer]
            self._metrics.record_request(GATE, review, label, perf_counter() - began)
            return encode(review, decision, "")

        return PendingReview({}, respond)


@dataclass(slots=True)
class _EvictionCall:
    """One ``pods/eviction`` call, with the pod and eviction state found so far."""

    review: Review
    began: float
    now: datetime
    caller: CallerKind
    body: _PolicyV1Eviction
    target: PodToEvict | None = None
    found: ClassifiedPod = _UNKNOWN
    progress: GateProgress = _UNASKED

    @property
    def precondition_uid(self) -> str:
        """The pod UID in the eviction's ``deleteOptions.preconditions``, or ""."""
        return self.body.delete_options.preconditions.uid

    @property
    def pod_lookup(self) -> PodToEvictLookup:
        return PodToEvictLookup(self.review.namespace, self.review.name)

    @property
    def pod(self) -> PodReference:
        return PodReference(name=self.review.name, uid=self.target.pod.uid if self.target else "")

    @property
    def is_dry_run(self) -> bool:
        """Whether the AdmissionReview or the eviction's ``deleteOptions`` ask for a dry run."""
        return self.review.dry_run or bool(self.body.delete_options.dry_run)

    @property
    def is_from_descheduler(self) -> bool:
        return _DESCHEDULER in self.body.metadata.annotations.items()

    @property
    def held_call(self) -> HeldEvictionCall:
        is_background = self.is_from_descheduler and self.target and self.target.is_evict_only
        options = self.body.delete_options if is_background else None
        return HeldEvictionCall(self.review.user.name, self.now, options)


class Gate:
    """Delays the eviction of a pod until its responders have finished."""

    def __init__(
        self,
        settings: WebhookSettings,
        policy: Policy,
        cluster: Cluster,
        finder: ClusterStateFinder,
        metrics: WebhookMetrics,
    ) -> None:
        self._settings = settings
        self._policy = policy
        self._cluster = cluster
        self._finder = finder
        self._metrics = metrics
        self._now = now = cluster.time.now
        self._gate_metrics = GateMetrics(metrics.registry)
        self._recorder = EventRecorder(
            cluster, EventLevel.NOTABLE, self._gate_metrics.events, _COMPONENT
        )
        self._uncached = UncachedReader(cluster, settings.leases)
        self._writes = BackgroundWrites()
        self._cache = GateCache(
            cluster, self._gate_metrics.reading_failures, self._on_eviction_change
        )
        self._holds = HoldTracker(
            self._cache.progress, self._gate_metrics, self._recorder.record, now
        )

    async def run(self) -> None:
        """Run the informers and send Events until cancelled."""
        while True:
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(self._cache.run())
                    group.create_task(self._recorder.run())
            except ExceptionGroup:  # a bug; without a restart the caches would go stale
                _log.exception("the gate's informers failed; restarting them")
                await asyncio.sleep(_RESTART_SECONDS)

    def not_ready_reason(self) -> str | None:
        return self._cache.not_ready_reason()

    def _on_eviction_change(self, namespace: str, pod: PodReference) -> None:
        self._holds.update_hold(namespace, pod)

    def start_review(self, review: Review, began: float) -> PendingReview:
        """Start deciding an eviction call that arrived at the ``perf_counter`` time ``began``."""
        caller = classify_caller_kind(review.user, self._policy)
        call = _EvictionCall(
            review, began, self._now(), caller, read(_PolicyV1Eviction, review.raw)
        )
        respond = partial(self._respond, call)
        if caller is CallerKind.EVICTOR or self._hold_eviction_from_cache(call):
            return PendingReview({}, respond)
        prepare, hold = partial(self._prepare_decision, call), partial(self._hold_on_failure, call)
        return PendingReview({call.pod_lookup: True}, respond, prepare, answers_anyway=hold)

    def _hold_eviction_from_cache(self, call: _EvictionCall) -> bool:
        """Try to answer a retried eviction with 429 from the caches; return whether it worked.

        This never admits: the name may belong to a successor by now.
        """
        review = call.review
        cached = self._cache.eviction_in_progress(
            review.namespace, review.name, call.precondition_uid
        )
        if cached is None or call.is_from_descheduler:
            return False
        decision = decide(PodState.GUARDED, cached.progress.state, call.caller, self._settings.gate)
        if decision.answer is not Answer.HOLD or cached.own.has_offer:
            return False
        call.found, call.progress = ClassifiedPod(PodState.GUARDED), cached.progress
        if not can_skip_pod_lookup(cached.own, call.now, review.user.name):
            return False
        if self._must_record_call(call):
            pod = cached.own.pod
            self._writes.start(_dedup_key(call, pod), partial(self._record_retry, call, pod))
        return True

    def _prepare_decision(self, call: _EvictionCall, facts: Facts) -> Work | None:
        """Classify the pod, and return any API reads or writes to run before responding."""
        self._classify_pod(call, facts.pod_to_evict(call.pod_lookup))
        if call.found.state is PodState.UNREADABLE:
            self._emit_warning_event(call, "RespondersUnreadable", call.found.problem)
        if self._needs_uncached_read(call):
            return partial(self._recheck_pod_uncached, call)
        return partial(self._record_call, call) if self._must_record_call(call) else None

    def _classify_pod(self, call: _EvictionCall, target: PodToEvict | None) -> None:
        call.target, call.progress = target, _UNASKED
        call.found = classify_pod(target, call.precondition_uid, self._settings.mode, call.now)
        if call.found.state is PodState.GUARDED:
            if reason := self._cache.not_ready_reason():
                raise ClusterLookupError(reason)
            call.progress = self._cache.progress(call.review.namespace, call.pod)
            # A watch bookmark can settle the progress without any change being reported.
            self._holds.update_hold(call.review.namespace, call.pod)

    def _is_enforced_for(self, call: _EvictionCall) -> bool:
        return self._settings.gate is GateMode.HOLD and call.caller is CallerKind.ANYBODY

    def _needs_uncached_read(self, call: _EvictionCall) -> bool:
        """Whether to reread the pod uncached, because a stale copy could skip its responders."""
        if not self._is_enforced_for(call):
            return False
        if self._decide(call).answer is Answer.HOLD:
            return self._is_retry_for_replaced_pod(call)
        review = call.review
        return bool(call.found.responders or self._cache.requests(review.namespace, review.name))

    def _is_retry_for_replaced_pod(self, call: _EvictionCall) -> bool:
        requests = self._cache.requests(call.review.namespace, call.review.name)
        return not call.precondition_uid and retries_for_replaced_pod(
            call.held_call, requests, call.pod.uid
        )

    async def _recheck_pod_uncached(self, call: _EvictionCall) -> None:
        """Classify the pod again, reading the pause state and the pod from the API server."""
        try:
            pause = await self._uncached.pause_reason()  # first, so that the pod is fresher
            self._classify_pod(call, await self._uncached.get_pod(call.pod_lookup))
            node = call.target.node if call.target else ""
            # A missing pod gets its 404 here too: by the time the API server looks, the name may
            # belong to a successor.
            if self._is_retry_for_replaced_pod(call) and not (
                node and await self._uncached.is_draining(node)
            ):
                call.found = ClassifiedPod(PodState.REPLACED)
        except ClusterFailure as failure:
            raise ClusterLookupError(str(failure)) from failure
        if self._must_record_call(call):
            await self._record_call(call)
        if pause is not None and call.found.state is PodState.GUARDED:
            call.found = ClassifiedPod(PodState.PAUSED, problem=messages.paused_message(pause))

    def _must_record_call(self, call: _EvictionCall) -> bool:
        is_guarded = call.found.state is PodState.GUARDED
        if not is_guarded or call.is_dry_run or not self._is_enforced_for(call):
            return False
        request = call.progress.own
        if request is None or not request.is_active_or_queued:
            return self._decide(call).answer is Answer.HOLD
        return should_record_call(call.held_call, request)

    async def _record_call(self, call: _EvictionCall) -> None:
        """Record the eviction call in the EvictionRequest; await the write only before a 429."""
        key, begin = _dedup_key(call, call.pod), partial(self._write_eviction_request, call)
        if self._decide(call).answer is Answer.HOLD:
            await self._writes.run(key, begin)
        else:
            self._writes.start(key, begin)

    async def _record_retry(self, call: _EvictionCall, pod: PodReference) -> None:
        """Record a retried eviction call in the EvictionRequest, unless ``pod`` was replaced."""
        facts = await self._finder.find(
            call.review.user, {call.pod_lookup: True}, WRITE_RETRY_SECONDS
        )
        call.target = facts.pod_to_evict(call.pod_lookup)
        if call.pod == pod:
            await self._write_eviction_request(call)

    async def _write_eviction_request(self, call: _EvictionCall) -> None:
        review, own = call.review, call.progress.own
        is_first = not call.progress.is_requested
        # If the node cannot be read in time, the controller records the cordon later.
        node = call.target.node if call.target and is_first else ""
        cordon = CordonLookup(node)
        facts = await self._finder.find(review.user, {cordon: False}) if node else NO_FACTS
        document, patch = build_request_and_patch(
            review.namespace,
            call.pod,
            call.held_call,
            own,
            cordoned_node=node if facts.answers.get(cordon) is True else "",
            use_slots=self._settings.gate_slots,
        )
        slots = self._writes.places
        await write(
            self._cluster, document, self._cache.cache_response, slots, patch, exists=bool(own)
        )
        if is_first:
            names = [responder.name for responder in call.found.responders]
            self._holds.start_hold(review.namespace, call.pod, messages.held_event_message(names))
            _log.info("held", responders=names, **review_log_fields(review))

    def _hold_on_failure(self, call: _EvictionCall, failure: Exception) -> bool:
        """Turn ``failure`` into a 429, as ``failurePolicy: Ignore`` admits on an HTTP error."""
        if call.target is None and call.found.state is PodState.GUARDED:
            return True  # the caches say what the pod waits for
        if isinstance(failure, OverloadedError):
            call.found = ClassifiedPod(PodState.OVERLOADED, problem=messages.OVERLOADED)
        elif isinstance(failure, WriteError):
            call.found = ClassifiedPod(PodState.UNRECORDED, problem=str(failure))
        elif isinstance(failure, ClusterLookupError):
            problem = messages.lookup_failed_message(str(failure))
            call.found = ClassifiedPod(PodState.UNKNOWN, problem=problem)
        else:
            call.found = _UNKNOWN
        if self._is_enforced_for(call):
            message = f"The eviction of pod {call.review.name} is held: {call.found.problem}"
            self._emit_warning_event(call, "EvictionGateError", message)
        return True

    def _emit_warning_event(self, call: _EvictionCall, reason: str, message: str) -> None:
        if not call.is_dry_run:
            pod = pod_reference(call.review.namespace, call.pod)
            self._recorder.record(Event(reason, message, is_warning=True), [pod])

    def _decide(self, call: _EvictionCall) -> Decision:
        return decide(call.found.state, call.progress.state, call.caller, self._settings.gate)

    def _respond(self, call: _EvictionCall, _: Facts) -> bytes:
        decision, review, turn = self._decide(call), call.review, call.progress.turn
        text, responder = "", ""
        if decision.answer is Answer.HOLD:
            text = messages.hold_message(call.found, call.progress, call.now)
            responder = turn.responder if turn is not None and not turn.is_evictor else ""
        elif decision.answer is Answer.NOT_FOUND:
            text = messages.pod_replaced_message(review.name)
        elif decision.answer is Answer.WARN:
            text = messages.skipped_responders_warning(
                review.name, call.found, call.progress, call.now
            )
            _log.warning(
                "admitted without its responders", reason=text, **review_log_fields(review)
            )
        elif decision.reason == CallerKind.BREAK_GLASS:
            _log.warning("admitted for a break-glass group", **review_log_fields(review))
        self._gate_metrics.calls.labels(str(decision.answer), decision.reason).inc()
        label = _DECISION_LABELS[decision.answer]
        self._metrics.record_request(GATE, review, label, perf_counter() - call.began)
        return encode(review, decision, text, responder)


def _dedup_key(call: _EvictionCall, pod: PodReference) -> str:
    """Return the key that deduplicates concurrent EvictionRequest writes: pod UID and user."""
    return f"{pod.uid}/{call.review.user.name}"


def create_gate(
    settings: WebhookSettings,
    policy: Policy,
    facts: LookupClient | None,
    finder: ClusterStateFinder,
    metrics: WebhookMetrics,
) -> Gate | DisabledGate:
    """Return the gate that ``settings`` ask for. Without a cluster it is disabled."""
    if facts is None or settings.gate is GateMode.OFF:
        return DisabledGate(metrics)
    return Gate(settings, policy, facts.cluster, finder, metrics)
