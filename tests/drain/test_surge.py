"""Whether surge can replace a pod."""

import pytest

from drain.disruption.surge import (
    Claim,
    ObstacleReason,
    Shortfall,
    SurgeFacts,
    find_opt_out,
    find_surge_obstacle,
)
from rules.model.api import ObjectMeta, OwnerReference

DISK = Claim("data", ["ReadWriteOnce"])


def autoscaler_of(api_version, kind, *, controller=True):
    owner = OwnerReference(api_version, kind, "web", controller=controller)
    return SurgeFacts(autoscaler=ObjectMeta(owner_references=(owner,)))


@pytest.mark.parametrize(
    ("facts", "reason"),
    [
        (SurgeFacts(), None),
        (SurgeFacts(is_paused=True), "PAUSED"),
        (SurgeFacts(opt_out="its labels", must_try=True, is_paused=True), "OPT_OUT"),
        (SurgeFacts(strategy="Recreate"), "STRATEGY"),
        (SurgeFacts(max_surge="0%"), "STRATEGY"),
        (SurgeFacts(stalled_rollout=""), "ROLLOUT"),
        (autoscaler_of("acme.io/v1", "ScaledObject"), "AUTOSCALER_OWNER"),
        (autoscaler_of("acme.io/v1", "App", controller=False), None),
        (autoscaler_of("keda.sh/v1alpha1", "ScaledObject"), None),
        (SurgeFacts(claims=[Claim("data", [])]), "VOLUME"),
        (SurgeFacts(claims=[Claim("data", ["ReadWriteOnce", "ReadWriteMany"])]), None),
        (SurgeFacts(claims=[Claim("data", ["ReadWriteOnce", "ReadOnlyMany"])]), "VOLUME"),
        (SurgeFacts(claims=[Claim("data", ["ReadOnlyMany"])]), None),
        (SurgeFacts(claims=[Claim("data", ["ReadWriteOncePod"])], must_try=True), "VOLUME"),
        (SurgeFacts(claims=[Claim("files", ["ReadWriteMany"]), DISK]), "VOLUME"),
        (SurgeFacts(claims=[DISK], must_try=True), "VOLUME"),
        (SurgeFacts(shared_claims=[DISK]), "SHARED_VOLUME"),
        (SurgeFacts(shared_claims=[Claim("files", ["ReadWriteMany"])]), None),
        (SurgeFacts(quota=Shortfall("full", is_certain=True)), "QUOTA"),
    ],
)
def test_each_obstacle_to_a_surge_is_reported_with_its_reason_code(facts, reason):
    obstacle = find_surge_obstacle(facts)
    assert (obstacle and obstacle.reason.name) == reason


def test_definite_obstacle_to_a_surge_is_reported_before_possible_ones():
    facts = SurgeFacts(owner="App/web")
    assert not find_surge_obstacle(facts).is_certain
    facts = facts._replace(
        quota=Shortfall("tight", is_certain=False), placement=Shortfall("no node", is_certain=True)
    )
    assert find_surge_obstacle(facts) == (ObstacleReason.PLACEMENT, "no node", True)


def test_opt_out_counts_in_three_places_and_wins_over_true():
    off, on = {"usher.dev/surge": "false"}, {"usher.dev/surge": "true"}
    opted_in = ObjectMeta(labels=on, annotations=on)
    assert find_opt_out(ObjectMeta(labels=off, annotations=on), opted_in) == "its labels"
    assert find_opt_out(ObjectMeta(labels=on, annotations=off), opted_in) == "its annotations"
    assert find_opt_out(opted_in, ObjectMeta(annotations=off)) == "its pod template's annotations"
    assert find_opt_out(opted_in, opted_in) == ""
