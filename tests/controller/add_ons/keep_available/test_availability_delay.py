"""How soon a change of one pod makes the leader plan its workload again."""

from unittest.mock import Mock

import pytest

from cluster.caches.store import Change, Store, build_cache_entry
from controller.add_ons.keep_available.add_on import AvailabilityAddOn
from controller.eviction.caches import read_pod
from controller.holds.replacements import Replacements
from drain.objects.key import Key
from rules.model.hold_record import WorkloadStatus
from tests.builders.holds import NEW, at

DB = Key("shop", "StatefulSet/db")


def cached(number=0, ready="True", owner="db", **metadata):
    owners = [{"kind": "StatefulSet", "name": owner, "controller": True}]
    identity = {"namespace": "shop", "name": f"db-{number}", "uid": f"uid-{number}"}
    status = {"phase": "Running", "conditions": [{"type": "Ready", "status": ready}]}
    document = {"metadata": identity | {"ownerReferences": owners} | metadata, "status": status}
    return build_cache_entry(document, read_pod(document))


def delay(size, change, hold=None):
    core = Mock()
    core.view.pods, core.cluster.time.now = Store(), lambda: at(0)
    core.wait_checker.holds.get.return_value = hold
    core.wait_checker.replacements = Replacements()
    core.view.pods.replace(map(cached, range(size)), 1)
    add_on = AvailabilityAddOn(core, Mock(), has_surge=False)
    add_on._records[DB].add("called")
    add_on._index.follow([DB])
    add_on.pod_changed(change)
    return core.enqueue.call_args.args[1]


@pytest.mark.parametrize(("size", "seconds"), [(9, 0), (50, 0.25), (1000, 0.5)])
def test_changes_of_a_large_workload_share_a_pass(size, seconds):
    assert delay(size, Change(cached(ready="False"), cached())) == seconds
    assert delay(size, Change(cached(), cached(labels={"role": "primary"}))) == seconds
    assert delay(size, Change(cached(ready="False"), cached(ready="Unknown"))) == seconds


@pytest.mark.parametrize(
    "after",
    [
        pytest.param(cached(ready="False"), id="unready"),
        pytest.param(cached(deletionTimestamp="2026-07-01T12:00:00Z"), id="terminating"),
        pytest.param(cached(owner="other"), id="adopted"),
        pytest.param(None, id="gone"),
    ],
)
def test_loss_of_a_ready_pod_is_planned_at_once_unless_it_had_a_turn(after):
    with_turn = NEW.with_status(workload=WorkloadStatus(turn_time=at(0)))
    assert delay(1000, Change(cached(), after)) == 0
    assert delay(1000, Change(cached(), after), NEW) == 0
    assert delay(1000, Change(cached(), after), with_turn) == 0.5
