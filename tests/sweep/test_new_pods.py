"""Faults of ``/mutate`` that the sweep's own cases do not include."""

import pytest

from tests.sweep import replay
from tests.sweep.faults import ALL, TIMEOUT, Fault
from tests.sweep.scenes import SCENES
from tests.sweep.trial import play
from tests.sweep.users import WEBHOOK

NEW_PODS = [name for name in SCENES if name.startswith("new-pods")]
READS = ("list responderpolicies", "list clusterresponderpolicies", "get namespaces")


def requests(trial):
    return [each for each in trial.network.exchanges if each.request.user == WEBHOOK]


@pytest.mark.parametrize("scene", ["new-pods", "new-pods-without-gate"])
def test_pods_need_no_read_of_policies_while_they_are_watched(scene):
    later = {each.request.kind for each in requests(play(SCENES[scene])) if each.time > 1}
    assert later - {"get leases"} == {"get evictions"}


@pytest.mark.parametrize("scene", NEW_PODS)
@pytest.mark.parametrize("breaks_watches", [False, True])
def test_404_does_not_remove_known_policies(scene, breaks_watches):
    fault = Fault(WEBHOOK, ALL, "404", 4, breaks_watches)
    trial = play(SCENES[scene], fault)
    assert any(each.is_failed for each in requests(trial))
    assert not trial.violations, replay.command(scene, fault)


@pytest.mark.parametrize("kind", READS)
def test_direct_read_that_gets_a_404_before_the_first_list_is_not_believed(kind, monkeypatch):
    def hits_direct_read(_fault, request, _time):
        is_first = request.kind == kind and not failed
        failed.extend([request] if is_first else [])
        return is_first

    failed = []
    monkeypatch.setattr(Fault, "hits", hits_direct_read)
    fault = Fault(WEBHOOK, kind, "404", 0, breaks_watches=False)
    trial = play(SCENES["new-pods-without-gate"], fault)
    assert failed
    assert not trial.violations


def test_pod_does_not_join_a_first_read_that_hangs():
    fault = Fault(WEBHOOK, "get evictions", TIMEOUT, 0, breaks_watches=False)
    exchanges = play(SCENES["new-pods"], fault).network.exchanges
    pods = [each.result.split()[0] for each in exchanges if each.request.kind.endswith(" pods")]
    assert pods[:2] == ["500", "201"]
