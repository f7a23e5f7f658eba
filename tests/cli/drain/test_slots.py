"""Which of another node's pods take a slot from ``usher drain``."""

from datetime import timedelta
from types import SimpleNamespace

import pytest

from cli.drain.pdb_limits import PdbLimiter
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.text.times import format_time
from tests.builders.drain_slots import budgets, pod
from tests.fakes.api_store import START
from tests.fakes.lists import fake_list

EARLIER = format_time(START - timedelta(minutes=5))
MISSED = {
    "type": "Failed",
    "status": "True",
    "reason": "DeadlineExceeded",
    "lastTransitionTime": EARLIER,
}


@pytest.mark.parametrize(
    ("metadata", "conditions", "blocked"),
    [
        ({}, [], ["b"]),
        ({"deletionTimestamp": format_time(START)}, [], ["b"]),
        ({"deletionTimestamp": EARLIER}, [], []),
        ({}, [MISSED], []),
    ],
    ids=["responding", "terminating", "stuck terminating", "past the cluster's deadline"],
)
async def test_only_an_eviction_in_progress_holds_a_slot(metadata, conditions, blocked):
    holder = pod("a", **metadata)
    request = {
        "metadata": {"generation": 1},
        "spec": {"intent": "Eviction", "target": {"pod": {"name": "a", "uid": "a"}}},
        "status": {"observedGeneration": 1, "conditions": conditions},
    }
    cluster = SimpleNamespace(list=fake_list(budgets), time=SimpleNamespace(now=lambda: START))
    observer = SimpleNamespace(
        pods=lambda: {holder.key: holder},
        requests=lambda: {holder.key: decode_model(EvictionRequest, request)},
    )
    assert list(await PdbLimiter(cluster, observer).reasons_to_wait([pod("b")])) == blocked
