"""A real API server resets what a write may not change, so Usher never says that it ignored it."""

import pytest

from tests.e2e.objects import eviction, initial_status, request

pytestmark = pytest.mark.e2e

_OTHER_TARGET = {"pod": {"name": "other", "uid": "11111111-2222-3333-4444-555555555555"}}


@pytest.mark.parametrize(
    ("build", "status"),
    [(eviction, initial_status), (request, lambda: {"observedGeneration": 1})],
    ids=["Eviction", "EvictionRequest"],
)
def test_ignored_status_and_ignored_spec_cause_no_warning(cluster, namespace, build, status):
    created = cluster.create(namespace, build() | {"status": status()})
    assert created.ok, created.message
    updated = cluster.replace(namespace, created.body | {"status": status()})
    assert updated.ok, updated.message
    spec = updated.body["spec"] | {"target": _OTHER_TARGET}
    reported = cluster.replace(
        namespace, updated.body | {"spec": spec, "status": status()}, "status"
    )
    assert reported.ok, reported.message
    warnings = (*created.warnings, *updated.warnings, *reported.warnings)
    assert [each for each in warnings if "judged" in each] == []
