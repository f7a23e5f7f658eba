"""What wait conditions see of a pod."""

import json

from drain.hold.pod_view import observe_pod, waiting_pod
from rules.model.api import RESPONDERS_ANNOTATION
from tools.generate.check_scene import pod

DB = "shop/StatefulSet/db"


def test_conditions_see_every_annotation_and_the_start_of_a_long_one():
    view = waiting_pod(observe_pod(pod(DB, annotations={"busy": "", "log": "x" * 9000})), [])
    assert view.annotations == {"busy": "", "log": "x" * 256}


def test_long_list_of_responders_is_kept_whole():
    names = [f"a-rather-long-domain-{number}.example.com/failover" for number in range(10)]
    declared = observe_pod(pod(DB, 0, *names)).declared.metadata.annotations
    assert [each["name"] for each in json.loads(declared[RESPONDERS_ANNOTATION])] == names


def test_only_a_replica_has_a_workload_to_keep_available():
    replica, job = (waiting_pod(observe_pod(pod(each)), []) for each in (DB, "shop/Job/export"))
    assert (replica.workload, job.workload) == ("its workload", "")
