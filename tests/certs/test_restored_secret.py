"""A Secret from before a CA rotation is restored. ``World`` checks trust at every write."""

from dataclasses import replace
from datetime import timedelta

import pytest

from certs.contents import CERTIFICATE, decode, encode
from certs.issue import issue_authority
from certs.renewal import WAIT, RenewalStep
from tests.fakes.certificate_cluster import Replica, World, settle


def started():
    world = World()
    active, frozen = Replica(world, 0), Replica(world, 1)
    settle(world, active, frozen)
    return world, active, frozen


def rotate(world, *replicas):
    world.advance(timedelta(days=1))
    replicas[0].force(RenewalStep.ADD_AUTHORITY)
    settle(world, *replicas)


def distrust_old_cas(world):
    contents = decode(world.files)
    world.overwrite(encode(replace(contents, authorities=contents.authorities[:1])))


def pass_days(world, days, *replicas):
    for _ in range(0, days, 10):
        world.advance(timedelta(days=10))
        settle(world, *replicas)


@pytest.mark.parametrize("rotations", [1, 2])
@pytest.mark.parametrize("emptied", [None, 0, 1])
def test_frozen_replica_stays_trusted(rotations, emptied):
    world, active, frozen = started()
    saved = world.files
    for _ in range(rotations):
        rotate(world, active, frozen)
    in_use = decode(world.files).issuer
    world.overwrite(saved)
    if emptied is not None:
        world.empty(emptied)
    settle(world, active)
    assert all(in_use in bundle for bundle in world.bundles)
    world.check_times()


def test_every_ca_of_a_newer_bundle_is_kept_also_one_that_is_older_than_the_restored_ca():
    world, active, frozen = started()
    rotate(world, active)
    contents = decode(world.files)
    rotate(world, active)
    world.overwrite(encode(replace(contents, authorities=contents.authorities[:1])))
    settle(world, active)
    assert all(decode(world.served[1]).issuer in bundle for bundle in world.bundles)
    assert frozen.agent.not_ready() == []


def test_restored_ca_that_never_reached_a_bundle_is_stored_in_order_of_age():
    world, active, _ = started()
    first = world.files
    world.advance(timedelta(days=1))
    active.force(RenewalStep.ADD_AUTHORITY)
    abandoned = world.files
    world.overwrite(first)
    rotate(world, active)
    world.overwrite(abandoned)
    settle(world, active)
    starts = [ca.not_valid_before_utc for ca in decode(world.files).authorities]
    assert len(starts) == 4
    assert starts == sorted(starts, reverse=True)


def test_recovery_issues_one_ca_and_the_older_ones_leave_the_bundles():
    world, *replicas = started()
    saved = world.files
    rotate(world, *replicas)
    world.overwrite(saved)
    settle(world, *replicas)
    newest = decode(world.files).newest_ca
    assert newest not in decode(saved).authorities
    pass_days(world, 100, *replicas)
    assert world.bundles == [(newest,), (newest,)]


def test_restored_certificate_is_kept_for_new_pods_if_it_is_still_trusted():
    world, active, frozen = started()
    saved = world.files
    rotate(world, active, frozen)
    world.overwrite(saved)
    new = Replica(world, 2)
    new.finish()
    assert new.agent.not_ready() == []
    assert world.files[CERTIFICATE] == saved[CERTIFICATE]


@pytest.mark.parametrize("fate", ["distrusted", "expired", "dropped"])
def test_unusable_restored_certificate_is_not_served_and_the_new_ca_waits(fate):
    world, active, frozen = started()
    saved = world.files
    if fate == "expired":
        pass_days(world, 100, active, frozen)
    rotate(world, active, frozen)
    if fate == "distrusted":
        distrust_old_cas(world)
    pass_days(world, 100 if fate == "dropped" else 10, active, frozen)
    served = world.served[0][CERTIFICATE]
    world.overwrite(saved)
    restored_at = world.now
    while world.now - restored_at < WAIT:
        active.finish()
        assert world.served[0][CERTIFICATE] == served
        world.advance(timedelta(seconds=5))
    settle(world, active)
    assert world.served[0][CERTIFICATE] != served
    world.check_times()


def test_rotation_by_command_also_keeps_the_ca_in_use():
    world, active, frozen = started()
    saved = world.files
    rotate(world, active, frozen)
    in_use = decode(world.files).issuer
    world.overwrite(saved)
    active.force(RenewalStep.ADD_AUTHORITY)
    assert in_use in decode(world.files).authorities


def test_distrusted_ca_does_not_return_from_a_reverted_bundle():
    world, *replicas = started()
    leaked = decode(world.files).authorities
    rotate(world, *replicas)
    distrust_old_cas(world)
    wanted = decode(world.files).authorities
    settle(world, *replicas)
    world.unchecked.add(0)
    world.set_bundle(0, leaked)
    settle(world, *replicas)
    assert world.bundles == [wanted, wanted]


def test_distrusted_ca_from_a_clock_that_was_ahead_does_not_return():
    world = World()
    replica = Replica(world, 0)
    replica.offset = timedelta(hours=2)
    settle(world, replica)
    replica.offset = timedelta()
    settle(world, replica)
    world.advance(timedelta(days=1))
    newest, _ = decode(world.files).authorities
    distrust_old_cas(world)
    settle(world, replica)
    assert world.bundles == [(newest,), (newest,)]


def test_newer_certificate_that_is_no_ca_of_usher_is_removed_from_the_bundle():
    world, *replicas = started()
    contents = decode(world.files)
    world.set_bundle(0, (contents.serving.leaf, *contents.authorities))
    settle(world, *replicas)
    assert world.bundles == [contents.authorities] * 2


def test_rival_writer_of_a_bundle_cannot_make_the_agent_issue_cas_forever():
    world, active, _ = started()
    for _ in range(30):
        rival = issue_authority(world.now).certificate
        world.set_bundle(0, (rival, *world.bundles[0]))
        for _ in range(3):
            active.finish()
    assert 1 < world.authorities_created <= 10
