"""One model reads the workloads of every kind."""

import pytest

from drain.objects.workload import Workload
from rules.model.decode import decode_model
from rules.model.policies import LabelSelector


def workload(spec=(), **status):
    document = {"metadata": {"generation": 2}, "spec": dict(spec), "status": status}
    return decode_model(Workload, document)


def test_workload_without_replicas_wants_one_pod():
    assert (workload().spec.declared_replicas, workload().spec.replicas) == (None, 1)
    assert workload({"replicas": 0}).spec.replicas == 0


@pytest.mark.parametrize(
    ("generation", "updated", "expected"), [(2, 3, False), (2, 2, True), (1, 3, True)]
)
def test_workload_has_old_pods_until_its_rollout_has_finished(generation, updated, expected):
    found = workload(observedGeneration=generation, replicas=3, updatedReplicas=updated)
    assert found.has_old_pods is expected


def test_selector_and_template_are_decoded_on_demand():
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"nodeName": "node-1"}}
    spec = workload({"selector": {"matchLabels": {"app": "web"}}, "template": template}).spec
    assert spec.label_selector == LabelSelector(match_labels={"app": "web"})
    pod = spec.template.as_pod()
    assert (pod.metadata.labels, pod.spec.node_name) == ({"app": "web"}, "node-1")


def test_odd_label_or_time_does_not_hide_a_workload():
    time = "10000-01-01T23:58:59Z"
    template = {"metadata": {"creationTimestamp": time, "deletionTimestamp": time}}
    spec = {"replicas": 2, "selector": {"matchLabels": "x"}, "template": template}
    found = workload(spec, conditions=[{"type": "Odd", "lastTransitionTime": time}])
    assert found.spec.replicas == 2
