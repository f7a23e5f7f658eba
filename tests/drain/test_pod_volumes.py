"""Which of a pod's volumes without a claim a second pod could damage."""

import pytest

from cli.forecast.objects.pod_fields import IN_TREE_DRIVERS
from drain.disruption.surge import SurgeFacts, find_surge_obstacle
from drain.disruption.workload_protection import opts_in_to_surge
from drain.objects.pod_spec import PodSpec
from rules.model.decode import decode_model

POD_SCOPED = ["configMap", "downwardAPI", "emptyDir", "ephemeral", "gitRepo", "image", "secret"]
LASTING = sorted({"csi", "hostPath", "nfs", *IN_TREE_DRIVERS} - set(POD_SCOPED))
WRITE, READ = {"name": "data"}, {"name": "data", "readOnly": True}


def written(source, containers=(WRITE,), init_containers=()):
    spec = {
        "volumes": [{"name": "data"} | source],
        "containers": [{"volumeMounts": [each]} for each in containers],
        "initContainers": [{"volumeMounts": [each]} for each in init_containers],
    }
    return decode_model(PodSpec, spec).written_volumes


@pytest.mark.parametrize("type_", LASTING)
def test_volume_that_outlives_its_pod_counts_unless_it_is_read_only(type_):
    assert written({type_: {}}) == {f"{type_} volume data"}
    assert not written({type_: {"readOnly": True}})


@pytest.mark.parametrize("type_", [*POD_SCOPED, "projected", "persistentVolumeClaim"])
def test_claims_and_volumes_that_end_with_the_pod_do_not_count(type_):
    assert not written({type_: {}})


def test_volume_counts_only_if_some_container_can_write_to_it():
    source = {"hostPath": {"path": "/etc/localtime"}}
    assert not written(source, [])
    assert not written(source, [READ], [READ])
    assert written(source, [READ, WRITE])
    assert written(source, [READ], [WRITE])


def test_claims_are_named_whether_or_not_they_are_mounted():
    volumes = [{"persistentVolumeClaim": {"claimName": "data"}}, {"emptyDir": {}}]
    assert decode_model(PodSpec, {"volumes": volumes}).claims == ["data"]


def test_written_volume_is_a_certain_obstacle_that_names_the_label_which_lifts_it():
    obstacle = find_surge_obstacle(SurgeFacts(written_volumes=["nfs volume data"]))
    assert obstacle.is_certain
    assert obstacle.message.endswith("nfs volume data, and lacks the label usher.dev/surge=true")
    assert opts_in_to_surge({"usher.dev/surge": "true"})
    assert not opts_in_to_surge({"usher.dev/surge": "yes"})
