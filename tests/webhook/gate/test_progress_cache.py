"""When the gate trusts the failure in its request."""

import json

from prometheus_client import Counter

from rules.model.api import PodReference
from rules.model.lifecycle.old_hold_format import HELD_LABEL
from rules.model.request import User
from tests.builders.reviews import NOW, POD_UID
from tests.fakes.gate_cluster import World, ended
from webhook.gate.cache import GateCache
from webhook.gate.decision import CallerKind, ClassifiedPod, EvictionState, PodState
from webhook.gate.gathered import EvictionCall, GatheredState
from webhook.gate.writes.request_plan import plan_write, request_document

POD = PodReference(name="web-0", uid=POD_UID)


def store_failed_request(cache, version, **labels):
    document = request_document("default", POD, "jane", NOW)
    document["metadata"] |= {"uid": "request", "generation": 1, "resourceVersion": str(version)}
    document["metadata"]["labels"] |= labels
    document["status"] = {"observedGeneration": 1, "conditions": ended()["status"]["conditions"]}
    cache.cache_response(json.dumps(document).encode())


def test_removing_the_held_label_does_not_delay_a_pod_past_its_deadline():
    cache = GateCache(World(), Counter("failures", "", registry=None), lambda *_: None)
    store_failed_request(cache, 10, **{HELD_LABEL: "true"})
    store_failed_request(cache, 11)
    progress = cache.progress("default", POD)
    assert progress.state is EvictionState.REQUESTED
    call = EvictionCall("default", POD.name, User("jane"), CallerKind.ANYBODY, NOW)
    assert plan_write(call, GatheredState(ClassifiedPod(PodState.GUARDED), progress)) is None
    cache._evictions.store.advance_version(10)
    assert cache.progress("default", POD).state is EvictionState.FAILED
