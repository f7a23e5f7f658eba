"""Which unready pods ``keepAvailable`` protects."""

import pytest

from cluster.admission.lookups import LookupClient
from drain.hold.pod_view import waiting_pod
from rules.model.hold_record import Phase
from rules.text.times import format_time
from tests.wait.parts import DB, pod_document, record
from tests.wait.times import at

HELD = record("a", workload=DB)
ON_A_TURN = record("z", Phase.GONE, DB, turn_time=at(100), ready=3)
RECOVERED = record("z", Phase.GONE, DB, turn_time=at(100)).with_status(last_call_time=at(100))
AT_ITS_LIMIT = record("z", Phase.GONE, DB).with_status(last_call_time=at(100), expired=True)
WAITING = record("z", workload=DB).with_status(last_call_time=at(100))
CRASHING = {"containerStatuses": [{"state": {"waiting": {"reason": "CrashLoopBackOff"}}}]}


def is_protected(unready_since, hold=None, others=(), **status):
    """The pod has started in second 10."""
    document = pod_document("a", DB)
    ready = {
        "type": "Ready",
        "status": "False",
        "lastTransitionTime": format_time(at(unready_since)),
    }
    document["status"] |= {"startTime": format_time(at(10)), "conditions": [ready]} | status
    pod = LookupClient.decode_pod_to_evict(document)
    return bool(waiting_pod(pod, [], hold, {DB.name: others}.get).workload)


def test_pod_that_turns_unready_while_it_is_held_stays_protected_until_it_crashes():
    assert is_protected(50, HELD)
    assert not is_protected(50, HELD, **CRASHING)
    assert not is_protected(50, HELD, containerStatuses=[{"state": {"terminated": {}}}])


def test_hold_of_an_earlier_drain_protects_nothing():
    assert not is_protected(50, HELD.with_status(phase=Phase.ABANDONED))


@pytest.mark.parametrize("lost", [ON_A_TURN, AT_ITS_LIMIT], ids=["turn", "atMost"])
def test_pod_that_turns_unready_after_its_workload_has_lost_a_pod_is_protected(lost):
    assert is_protected(105, others=[WAITING, lost])
    assert not is_protected(90, others=[WAITING, lost])


def test_pod_that_turns_unready_before_any_loss_is_not_protected():
    assert not is_protected(105)
    assert not is_protected(105, others=[WAITING])


def test_loss_that_the_workload_has_recovered_from_protects_nothing():
    assert not is_protected(105, others=[RECOVERED])


def test_replacement_that_has_never_been_ready_is_not_protected():
    started = format_time(at(105))
    assert not is_protected(105, others=[ON_A_TURN], startTime=started)
    assert not is_protected(105, others=[ON_A_TURN], conditions=[])
