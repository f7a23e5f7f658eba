"""A pod whose request has ended no longer counts as held."""

import pytest
from prometheus_client import CollectorRegistry

from rules.model.api import PodReference
from tests.builders.reviews import NOW, POD_UID
from webhook.gate.metrics import GateMetrics
from webhook.gate.progress import GateEvictionRequest, gate_progress
from webhook.gate.request_tracker import RequestTracker

POD = PodReference(name="web-0", uid=POD_UID)


@pytest.mark.parametrize(
    ("outcome", "held"),
    [({"is_successful": True}, 0), ({"failure": "EvictionInvalid"}, 0), ({"failure": "Other"}, 1)],
)
def test_final_outcome_counts_before_the_eviction_watch_has_caught_up(outcome, held):
    own = GateEvictionRequest(POD, stands=True, call_time=NOW, **outcome)
    progress, registry = gate_progress(None, own, is_complete=False), CollectorRegistry()
    tracker = RequestTracker(lambda *_: progress, GateMetrics(registry), lambda *_: 0, lambda: NOW)
    tracker.start("default", POD, "held", ())
    tracker.update("default", POD)
    assert registry.get_sample_value("usher_webhook_gate_held_pods") == held
