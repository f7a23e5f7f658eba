"""Which denials the webhook records, and how many. tests/gate has the real API server's side."""

import asyncio
import json

import pytest

from cluster.failures import NotFound
from rules.evaluate import EnforcementPolicy
from rules.model.facts import Facts, Permission
from rules.model.lifecycle.denied_reports import DENIED_REPORT_ANNOTATION
from rules.rule import Enforcement
from tests.builders.reviews import NOW, encoded, eviction, heartbeat, refused_creation
from webhook import denial_recorder
from webhook.denial_recorder import MAX_PER_MINUTE, MAX_WAITING, DenialRecorder
from webhook.endpoints import ValidatingEndpoint
from webhook.metrics import WebhookMetrics
from webhook.review import decode

GUARD = "responder-identity"


class Bench:
    """The validating endpoint, in a cluster that grants the caller no permission."""

    def __init__(self, mode=Enforcement.DENY, failure=None):
        self.patches, self.events = [], []
        self._failure = failure
        self._metrics = metrics = WebhookMetrics()
        self._recorder = DenialRecorder(self, self._record, metrics.events)
        self._endpoint = ValidatingEndpoint(
            EnforcementPolicy({GUARD: mode}), metrics, self._recorder
        )

    async def merge(self, _resource, key, changes):
        self.patches.append((key, changes["metadata"]))
        if self._failure:
            raise self._failure
        return eviction()

    def _record(self, event, regarding):
        self.events.append((event, [each["kind"] for each in regarding]))

    def is_allowed(self, call):
        pending = self._endpoint.start_review(decode(encoded(call), NOW), 0.0)
        facts = Facts({each: False for each in pending.questions if isinstance(each, Permission)})
        return json.loads(pending.decide(facts))["response"]["allowed"]

    async def write(self):
        task = asyncio.create_task(self._recorder.run())
        await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    def count(self, result):
        registry = self._metrics.registry
        return registry.get_sample_value("usher_webhook_events_total", {"result": result})


async def test_denied_report_is_recorded_once_and_after_the_response():
    bench, call = Bench(), heartbeat()
    assert not bench.is_allowed(call)
    assert bench.patches == []
    await bench.write()
    ((key, metadata),) = bench.patches
    assert (key, metadata["uid"]) == (("default", "pod-1-web-0"), eviction()["metadata"]["uid"])
    assert json.loads(metadata["annotations"][DENIED_REPORT_ANNOTATION])["rule"] == GUARD
    ((event, kinds),) = bench.events
    assert (event.reason, event.is_warning) == ("ResponderReportDenied", True)
    assert f"(rule {GUARD})" in event.message
    assert "'jane' may not respond as 'db.acme.io/failover'" in event.message
    assert kinds == ["Eviction", "Pod"]

    for part in ("object", "oldObject"):
        call["request"][part]["metadata"] |= metadata
    assert not bench.is_allowed(call)
    await bench.write()
    assert len(bench.patches) == 1


def without_uid():
    call = heartbeat()
    for part in ("object", "oldObject"):
        call["request"][part]["metadata"]["uid"] = ""
    return call


def report_of_a_waiting_responder():
    call = heartbeat("2026-07-01T11:59:00Z")
    call["request"]["object"]["status"]["responders"][1]["message"] = "early"
    return call


@pytest.mark.parametrize(
    "call",
    [
        pytest.param(heartbeat(dryRun=True), id="dry-run"),
        pytest.param(refused_creation(), id="no-report"),
        pytest.param(report_of_a_waiting_responder(), id="not-active"),
        pytest.param(without_uid(), id="no-uid"),
        pytest.param(heartbeat(name=""), id="no-name"),
        pytest.param(heartbeat(namespace="a" * 64), id="invalid-namespace"),
    ],
)
async def test_other_denials_are_not_recorded(call):
    bench = Bench()
    assert not bench.is_allowed(call)
    await bench.write()
    assert bench.patches == bench.events == []


async def test_report_that_only_gets_a_warning_is_not_recorded():
    bench = Bench(Enforcement.WARN)
    assert bench.is_allowed(heartbeat())
    await bench.write()
    assert bench.patches == bench.events == []


async def test_no_event_is_recorded_if_the_patch_fails():
    bench = Bench(failure=NotFound("no such Eviction"))
    assert not bench.is_allowed(heartbeat())
    await bench.write()
    assert (bench.events, bench.count("lost")) == ([], 1)


async def test_rate_limit_applies_to_one_namespace_for_one_minute(monkeypatch):
    seconds = 0
    monkeypatch.setattr(denial_recorder, "monotonic", lambda: seconds)
    bench = Bench()
    for seconds in range(MAX_PER_MINUTE + 20):  # noqa: B007 - the clock reads it
        bench.is_allowed(heartbeat(namespace="noisy"))
    bench.is_allowed(heartbeat(namespace="quiet"))
    seconds = 61
    bench.is_allowed(heartbeat(namespace="noisy"))
    await bench.write()
    namespaces = [key.namespace for key, _ in bench.patches]
    assert namespaces == ["noisy"] * MAX_PER_MINUTE + ["quiet", "noisy"]
    assert bench.count("dropped") == 20


async def test_full_queue_drops_the_denial_and_the_review_is_still_answered():
    bench = Bench()
    for number in range(MAX_WAITING + 1):
        assert not bench.is_allowed(heartbeat(namespace=f"team-{number}"))
    assert bench.count("dropped") == 1
