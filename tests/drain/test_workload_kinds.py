"""What ``keepAvailable`` assumes about each kind of workload."""

import pytest

from drain.disruption.workload_protection import (
    SURGE,
    can_surge,
    has_pod_template,
    is_service,
    replaces_early,
)

TRAITS = (is_service, has_pod_template, replaces_early, can_surge)
REPLICA_SET = {is_service, has_pod_template, replaces_early}
KINDS = {
    "Deployment": set(TRAITS),
    "ReplicaSet": REPLICA_SET,
    "Rollout": REPLICA_SET,
    "workload": REPLICA_SET,
    "DeploymentConfig": REPLICA_SET,
    "ReplicationController": REPLICA_SET,
    "StatefulSet": {is_service, has_pod_template},
    "Cluster": {is_service},
    "Job": set(),
    "DaemonSet": set(),
}


@pytest.mark.parametrize("kind", KINDS)
def test_kind_decides_how_a_workload_is_protected(kind):
    assert {trait for trait in TRAITS if trait(f"{kind}/web")} == KINDS[kind]


def test_surge_has_the_lowest_priority_that_is_not_reserved():
    assert SURGE.priority == 1000
