"""The controller reports a silent responder as not running, unless it has reported or tried to."""

import json
from datetime import timedelta
from types import SimpleNamespace

import pytest

from cluster.caches.store import build_cache_entry
from controller.add_ons.gate_requests.absent import AbsentResponderAddOn
from controller.eviction.caches import InformerCaches, read_eviction
from rules.model.lifecycle.denied_reports import DENIED_REPORT_ANNOTATION
from tests.builders.reviews import NOW, eviction

DENIAL = json.dumps({"responder": "db.acme.io/failover", "rule": "responder-identity"})


@pytest.mark.parametrize(
    ("annotation", "message", "expected"),
    [
        ("", "", ["ResponderNotRunning"]),
        ("", "Failed: OSError (see the responder's log)", []),
        (DENIAL, "", []),
        (DENIAL + " " * 2000, "", ["ResponderNotRunning"]),
    ],
    ids=["silent", "failing", "denied", "oversized-annotation"],
)
async def test_report_or_denial_during_the_wait_for_a_first_heartbeat_prevents_the_event(
    annotation, message, expected
):
    queue, reasons, view = [], [], InformerCaches()
    core = SimpleNamespace(
        view=view,
        cluster=SimpleNamespace(time=SimpleNamespace(now=lambda: NOW + timedelta(minutes=5))),
        enqueue=lambda item, _: queue.append(item),
        record=lambda event, _: reasons.append(event.reason),
    )
    add_on, document = AbsentResponderAddOn(core), eviction(heartbeat=None)
    steps = (({}, ""), ({DENIED_REPORT_ANNOTATION: annotation}, message))
    for version, (annotations, text) in enumerate(steps, 1):
        document["status"]["responders"][0]["message"] = text
        document["metadata"] |= {"resourceVersion": str(version), "annotations": annotations}
        for change in view.evictions.put(build_cache_entry(document, read_eviction(document))):
            add_on.eviction_changed(change)
    assert queue
    for item in queue:
        await add_on.handlers[item.work](item)
    assert reasons == expected
