"""A whole controller beside one pod with many requests or Evictions."""

import pytest

from cluster.caches.store import build_cache_entry
from controller.eviction.caches import InformerCaches, eviction_cache_entry, read_request
from rules.model.lifecycle.current_eviction import new_eviction_name, relevant_eviction
from rules.model.lifecycle.request_metadata import QUEUED_ANNOTATION
from tests.builders.served_objects import NAMESPACE
from tests.controller.crowded_pod import (
    CROWDS,
    CrowdedCluster,
    active_request,
    canceled_eviction,
    lead,
    request_that_ended_in_the_queue,
)
from tests.counted_calls import count_calls


@pytest.mark.slow
@pytest.mark.parametrize("crowd", CROWDS)
def test_three_times_the_objects_cost_a_new_leader_about_three_times_the_calls(crowd):
    few, many = (CrowdedCluster([*map(CROWDS[crowd], range(count))]) for count in (120, 360))
    lead(CrowdedCluster([CROWDS[crowd](0)]))  # the first run also builds the decoders
    assert count_calls(lead, many) <= 3.3 * count_calls(lead, few)


def test_request_that_has_ended_in_the_queue_loses_its_annotations():
    cluster = CrowdedCluster([request_that_ended_in_the_queue(0)])
    lead(cluster)
    name, patch = cluster.patches[0]
    assert (name, patch["metadata"]["annotations"][QUEUED_ANNOTATION]) == ("r0", None)
    assert "spec" not in patch


def test_snapshot_has_few_evictions_but_the_relevant_one_and_the_highest_counter():
    documents = [canceled_eviction(number) for number in range(200)]
    del documents[70]["status"]
    documents[-1]["spec"] = {"target": {"pod": {"name": "db-0", "uid": "a predecessor"}}}
    view = InformerCaches()
    for document in documents:
        view.evictions.put(build_cache_entry(document, eviction_cache_entry(document)))
    snapshot = view.snapshot(NAMESPACE, read_request(active_request(0)), {})
    assert len(snapshot.evictions) <= 40
    assert relevant_eviction(snapshot.evictions).metadata.name == "pod-71-db-0"
    assert new_eviction_name("db-0", snapshot.eviction_names(NAMESPACE)) == "pod-201-db-0"
    oldest = next(iter(view.evictions))
    assert view.snapshot(NAMESPACE, oldest.value, {}).eviction(oldest.key) == oldest.value
