"""Whatever a tenant has on a failed node, node health evicts another team's pods from it."""

from functools import partial

import pytest

from controller.add_ons.node_health.planning.plan import REQUESTER, request_name
from tests.tenant_sweep import samples
from tests.tenant_sweep.cases import large_objects, odd_objects
from tests.tenant_sweep.growth import growth_violations
from tests.tenant_sweep.samples import on_failed_node, renamed, uid_of
from tests.tenant_sweep.trial import TEAM, failed_node, play

pytestmark = pytest.mark.slow


@pytest.fixture(params=[False, True], ids=["unready", "tainted"])
def play_trial(request):
    return partial(_play, failed_node(is_tainted=request.param))


def _play(node, objects):
    return play([node, *map(on_failed_node, objects)], commands=(), is_drained=False)


def _as_node_healths(document):
    """Give a request the name and the requester that node health would give it."""
    if document["kind"] != "EvictionRequest" or "spec" not in document:
        return document
    uid = document["spec"].get("target", {}).get("pod", {}).get("uid", "")
    named = renamed(document, request_name(uid))
    return named | {"spec": document["spec"] | {"requester": REQUESTER}}


@pytest.mark.parametrize("sample", ["pod", "open-request"])
def test_odd_objects_keep_no_other_pod_on_the_node(play_trial, sample):
    objects = [_as_node_healths(each) for case in odd_objects(sample).values() for each in case]
    assert play_trial(objects).violations == []


def test_largest_pod_keeps_no_other_pod_on_the_node(play_trial):
    assert play_trial(large_objects("pod")).violations == []


def test_request_that_names_another_teams_pod_does_not_keep_it_on_the_node(play_trial):
    request = samples.request("a", "stranded-db-0")
    request["spec"]["target"]["pod"]["uid"] = uid_of(TEAM, "Pod", "stranded-db-0")
    request["metadata"]["finalizers"] = ["example.com/f"]
    assert play_trial([_as_node_healths(request)]).violations == []


def test_many_pods_cost_only_linear_work(play_trial):
    violations = growth_violations("pod", play_trial)
    assert not violations, "\n".join(violations)
