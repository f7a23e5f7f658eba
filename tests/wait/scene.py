"""Policies, Jobs and CI runners on a real control plane, with the chart's default values."""

from datetime import timedelta

import yaml

from rules.model.policies import POLICY_API_VERSION, WAIT_RESPONDER
from tests.e2e.times import shifted
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page
from tests.gate.scene import Node
from tools.controlplane.fake_kubelet import RUN_SECONDS

JOB_POLICY = yaml.safe_load(blocks(page("policies.md"), "yaml")[0])
BUSY = {"atMost": "4h", "while": {"matchLabels": {"busy": "true"}}}


def policy_for(node, wait, *, cluster_wide=False):
    """A policy for all pods in the node's namespace."""
    kind, spec = "ResponderPolicy", {"podSelector": {}, "wait": wait}
    metadata = {"name": node.namespace, "namespace": node.namespace}
    if cluster_wide:
        kind, metadata = "ClusterResponderPolicy", {"name": node.namespace}
        spec["namespaceSelector"] = {"matchLabels": {"kubernetes.io/metadata.name": node.namespace}}
    return {"apiVersion": POLICY_API_VERSION, "kind": kind, "metadata": metadata, "spec": spec}


def job_policy_for(node):
    return JOB_POLICY | {"metadata": JOB_POLICY["metadata"] | {"namespace": node.namespace}}


def job_on(node):
    containers = [{"name": "c", "image": "c"}]
    spec = {"nodeName": node.name, "restartPolicy": "Never", "containers": containers}
    template = {"metadata": {"annotations": {RUN_SECONDS: "inf"}}, "spec": spec}
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": "backup", "namespace": node.namespace},
        "spec": {"backoffLimit": 0, "template": template},
    }


def apply(node, *documents):
    """Run one ``kubectl apply`` for all of ``documents``."""
    file = node.cluster.plane.folder / f"{node.namespace}.yaml"
    file.write_text(yaml.safe_dump_all(documents), encoding="utf-8")
    node.cluster.plane.kubectl("apply", "-f", str(file), check=True)


def busy_runner(cluster, wait=BUSY, *responders, **options):
    """A node with a busy pod that is older than its policy."""
    node = Node(cluster)
    pod = node.run_pod("runner", *responders, labels={"busy": "true", "app": "runner"})
    apply(node, policy_for(node, wait, **options))
    return node, pod


def running_pod(node):
    (pod,) = eventually(lambda: node.list("pods"), "the pod exists")
    name = pod["metadata"]["name"]
    return node.wait_for("pods", name, lambda found: found["status"]["phase"] == "Running")


def finish_job(node, pod):
    path = node.path("pods", pod["metadata"]["name"], "status")
    node.patch(path, {"status": {"phase": "Succeeded"}})


def set_busy(node, *, busy):
    node.patch(node.path("pods", "runner"), {"metadata": {"labels": {"busy": str(busy).lower()}}})


def cordon(node, *, unschedulable=True):
    node.patch(f"/api/v1/nodes/{node.name}", {"spec": {"unschedulable": unschedulable}})


def is_running(node, pod):
    found = node.get("pods", pod["metadata"]["name"])
    return found is not None and "deletionTimestamp" not in found["metadata"]


def hold_path(node, pod):
    holds = f"/apis/{POLICY_API_VERSION}/namespaces/{node.namespace}/evictionholds"
    return f"{holds}/{pod['metadata']['uid']}"


def hold_status(node, pod):
    answer = node.cluster.api("GET", hold_path(node, pod))
    return answer.body["status"] if answer.ok else {}


def is_marked(node, pod):
    """Whether the chart's admission policy keeps the pod held."""
    return hold_status(node, pod).get("phase") in ("Waiting", "Responding")


def hold_start(node, pod):
    return hold_status(node, pod).get("clocks", {}).get("startTime")


def met_times(node, pod):
    """Since when the pod's record shows each of its conditions as met."""
    clocks = hold_status(node, pod).get("clocks", {}).get("policies", ())
    return [clock["metTime"] for clock in clocks if "metTime" in clock]


def age_hold(node, pod, *, only_clocks=False, **span):
    """Move the times in the pod's record back, as if that much time had passed."""

    def attempt():
        hold = node.cluster.api("GET", hold_path(node, pod))
        if not hold.ok:
            return False
        status = hold.body["status"]
        keys = ("clocks", "limitTime") if only_clocks else status
        status |= {key: shifted(status[key], -timedelta(**span)) for key in keys if key in status}
        return node.cluster.api("PUT", hold_path(node, pod), hold.body).ok

    eventually(attempt, "the record is changed")


def wait_report(node, field="heartbeatTime"):
    """The wait responder's status entry, once it has ``field``."""

    def entries():
        statuses = (each.get("status", {}) for each in node.list("evictions"))
        reports = (entry for status in statuses for entry in status.get("responders", ()))
        return [entry for entry in reports if entry["name"] == WAIT_RESPONDER and field in entry]

    return eventually(entries, f"the wait responder reports {field}")[0]


def wait_for_denial(drain, words, *, times=1):
    """Return when the drain has printed ``words`` so many more times."""
    seen = drain.count(words)
    eventually(lambda: drain.has_ended() or drain.count(words) >= seen + times, words)
    assert not drain.has_ended(), drain.text


def warnings(node, reason):
    found = (each for each in node.list("events") if each["involvedObject"]["kind"] == "Pod")
    return [e["message"] for e in found if (e["reason"], e["type"]) == (reason, "Warning")]
