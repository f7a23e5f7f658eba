"""A pod's template comes only from the owners in its own namespace."""

from cli.forecast.preflight.templates import Templates
from drain.objects.workload import Workload
from rules.model.decode import decode_model
from tests.builders.drained_pods import owner, pod


def replica_set(namespace, uid):
    metadata = {"namespace": namespace, "uid": uid, "ownerReferences": [owner("Deployment")]}
    return decode_model(Workload, {"metadata": metadata, "spec": {"replicas": 1}})


OWN = replica_set("shop", owner()["uid"])


def test_copied_replica_set_is_no_second_revision():
    def doubt(namespace):
        return Templates([OWN, replica_set(namespace, "other")]).replacement_of(pod()).doubt

    assert (doubt("shop"), doubt("copy")) == ("until its rollout has finished", "")


def test_copied_pod_does_not_get_the_originals_template():
    assert Templates([OWN]).template_of(pod()) is not None
    assert Templates([OWN]).template_of(pod(namespace="copy")) is None
