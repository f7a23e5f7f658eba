"""One webhook configuration cannot be read or updated. ``World`` checks trust at every write."""

from contextlib import suppress
from datetime import timedelta

import pytest

from certs.contents import CERTIFICATE, decode
from certs.renewal import WAIT, RenewalStep
from cluster.failures import ClusterFailure, Rejected, ServerFailure
from tests.fakes.certificate_cluster import Replica, World, settle


@pytest.fixture
def world():
    return World()


@pytest.fixture
def replicas(world):
    both = [Replica(world, 0), Replica(world, 1)]
    settle(world, *both)
    return both


def work(world, replicas, passes=6):
    """Give each agent some passes at its maximum backoff."""
    for _ in range(passes):
        for replica in replicas:
            with suppress(ClusterFailure):
                replica.finish()
        world.advance(timedelta(minutes=1))


def pass_days(world, replicas, days):
    for _ in range(0, days, 20):
        world.advance(timedelta(days=20))
        world.check_times()
        work(world, replicas)


@pytest.mark.parametrize("fault", ["rejecting", "ignoring", "unreadable"])
@pytest.mark.parametrize("index", [0, 1])
def test_certificate_is_renewed_with_the_same_ca(world, replicas, fault, index):
    world.empty(index)
    world.unchecked.add(index)
    getattr(world, fault).add(index)
    pass_days(world, replicas, 140)
    assert [replica.agent.not_ready() for replica in replicas] == [[], []]
    assert world.authorities_created == 1


@pytest.mark.parametrize(
    ("fault", "error"), [("rejecting", Rejected), ("unreadable", ServerFailure)]
)
def test_failure_is_still_reported_by_the_pass_that_renews(world, replicas, fault, error):
    world.empty(0)
    getattr(world, fault).add(0)
    world.advance(timedelta(days=61))
    before = world.files[CERTIFICATE]
    with pytest.raises(error):
        replicas[0].finish()
    assert world.files[CERTIFICATE] != before


def test_other_bundle_is_repaired_after_a_rejected_one(world, replicas):
    world.empty(0)
    world.empty(1)
    world.rejecting.add(0)
    work(world, replicas, passes=1)
    assert world.bundles == [None, decode(world.files).authorities]


def test_empty_bundle_stops_neither_a_rotation_nor_the_removal_of_the_old_ca(world, replicas):
    (old,) = decode(world.files).authorities
    world.empty(0)
    world.unchecked.add(0)
    world.rejecting.add(0)
    pass_days(world, replicas, 360)
    (trusted,) = world.bundles[1]
    assert trusted != old


def test_new_ca_signs_only_after_the_other_bundles_have_had_it_for_the_wait(world, replicas):
    world.empty(0)
    world.rejecting.add(0)
    replicas[0].force(RenewalStep.ADD_AUTHORITY)
    before = world.files[CERTIFICATE]
    work(world, replicas, passes=WAIT // timedelta(minutes=1))
    assert world.files[CERTIFICATE] == before
    work(world, replicas)
    assert world.files[CERTIFICATE] != before


@pytest.mark.parametrize("trigger", ["rotation", "deleted secret"])
def test_bundle_with_the_old_ca_stays_valid_until_the_last_hour(world, replicas, trigger):
    serving = decode(world.files).serving
    world.rejecting.add(0)
    if trigger == "rotation":
        replicas[0].force(RenewalStep.ADD_AUTHORITY)
    else:
        world.delete()
    work(world, replicas)
    world.advance(serving.leaf.not_valid_after_utc - world.now - timedelta(minutes=70))
    work(world, replicas, passes=10)
    assert {files[CERTIFICATE] for files in world.served.values()} == {serving.pair.certificate}
    world.unchecked.add(0)
    work(world, replicas, passes=3)
    world.advance(timedelta(hours=2))
    world.check_times()
    world.rejecting.clear()
    world.unchecked.clear()
    settle(world, *replicas)
    world.check_times()


def test_ca_that_no_bundle_has_signs_nothing(world, replicas):
    before = world.files[CERTIFICATE]
    world.rejecting.update({0, 1})
    replicas[0].force(RenewalStep.ADD_AUTHORITY)
    world.advance(timedelta(days=91))
    work(world, replicas)
    assert world.files[CERTIFICATE] == before


def test_unreadable_bundle_never_counts_as_having_the_new_ca(world, replicas):
    before = world.files[CERTIFICATE]
    replicas[0].force(RenewalStep.ADD_AUTHORITY)
    world.unreadable.add(0)
    world.advance(timedelta(days=61))
    work(world, replicas)
    assert world.files[CERTIFICATE] == before


def test_replaced_ca_of_a_restored_secret_signs_nothing_while_a_bundle_is_unreadable(
    world, replicas
):
    saved = world.files
    replicas[0].force(RenewalStep.ADD_AUTHORITY)
    work(world, replicas, passes=1)
    world.overwrite(saved)
    world.unreadable.add(0)
    world.advance(timedelta(days=61))
    work(world, replicas)
    assert world.files == saved


def test_first_start_stays_unready_while_a_bundle_is_rejected(world):
    replica = Replica(world, 0)
    world.rejecting.add(0)
    work(world, [replica])
    assert replica.agent.not_ready() == ["no key pair yet"]
