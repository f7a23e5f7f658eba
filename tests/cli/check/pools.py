"""Small clusters that share one control plane: a namespace, and nodes that only it tolerates."""

import json
import uuid
from types import SimpleNamespace

from rules.model.api import RESPONDERS_ANNOTATION
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tools.generate.check_scene import HOSTNAME, REQUIRED

ZONE = "topology.kubernetes.io/zone"
GPU_RESOURCE = "example.com/gpu"
MANY_GPUS = {GPU_RESOURCE: "100"}
NEEDS_GPU = {
    "containers": [{"name": "c", "image": "c", "resources": {"limits": {GPU_RESOURCE: 1}}}]
}
_CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
DATA_CLAIMS = [{"metadata": {"name": "data"}, "spec": _CLAIM}]
_CORDON = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
_GROUPS = {
    "deployments": "apis/apps/v1",
    "replicasets": "apis/apps/v1",
    "statefulsets": "apis/apps/v1",
    "horizontalpodautoscalers": "apis/autoscaling/v2",
    "jobs": "apis/batch/v1",
    "poddisruptionbudgets": "apis/policy/v1",
    "evictionholds": "apis/usher.dev/v1alpha1",
    "responderpolicies": "apis/usher.dev/v1alpha1",
}


def node_terms(key, operator, *values):
    requirement = {"key": key, "operator": operator, "values": values}
    return {"nodeSelectorTerms": [{"matchExpressions": [requirement]}]}


def node_affinity(*requirement):
    return {"affinity": {"nodeAffinity": {REQUIRED: node_terms(*requirement)}}}


def is_ready(pod):
    return pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]


def is_healthy(pod):
    """Unlike ``is_ready``, this also honors ``Pool.set_ready``."""
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", ())}
    return is_ready(pod) and conditions.get("Ready") == "True"


def _selects(selector, pod):
    labels = pod["metadata"].get("labels", {})
    return selector.get("matchLabels", {}).items() <= labels.items() and all(
        labels.get(each["key"]) in each["values"] for each in selector.get("matchExpressions", ())
    )


class Pool:
    def __init__(self, cluster):
        self.cluster, self.namespace, self.nodes = cluster, cluster.new_namespace(), []
        self.taint = {"key": "pool", "value": self.namespace, "effect": "NoSchedule"}

    def path(self, resource, name=""):
        group = _GROUPS.get(resource, "api/v1")
        return f"/{group}/namespaces/{self.namespace}/{resource}/{name}".rstrip("/")

    def call(self, method, path, body=None):
        more = {"content_type": MERGE_PATCH} if method == "PATCH" else {}
        answer = self.cluster.api(method, path, body, **more)
        assert answer.ok, answer.message
        return answer.body

    def pods(self, app=""):
        query = f"?labelSelector=app%3D{app}" if app else ""
        return self.call("GET", self.path("pods") + query)["items"]

    def patch_pods(self, app, metadata):
        """During a drain or rollout, a listed pod may be gone before its patch."""
        body = {"metadata": metadata}
        for pod in self.pods(app):
            path = self.path("pods", pod["metadata"]["name"])
            answer = self.cluster.api("PATCH", path, body, content_type=MERGE_PATCH)
            assert answer.ok or answer.code == 404, answer.message

    def node(self, number):
        """A node as the drain tools take it."""
        return SimpleNamespace(name=self.nodes[number], cluster=self.cluster)

    def zone(self, letter):
        return f"{self.namespace}-{letter}"

    def add_node(self, zone="a", capacity=None, **labels):
        name = f"{self.namespace}-{len(self.nodes)}"
        labels |= {HOSTNAME: name, ZONE: self.zone(zone)}
        node = {"metadata": {"name": name, "labels": labels}, "spec": {"taints": [self.taint]}}
        self.call("POST", "/api/v1/nodes", node | {"status": {"capacity": capacity or {}}})
        self.nodes.append(name)

        def is_usable():
            return "cpu" in self.call("GET", f"/api/v1/nodes/{name}")["status"].get(
                "allocatable", ()
            )

        eventually(is_usable, "the node has capacity")
        return name

    def change_node(self, name, **spec):
        self.call("PATCH", f"/api/v1/nodes/{name}", {"spec": spec})

    def label_node(self, name, labels):
        self.call("PATCH", f"/api/v1/nodes/{name}", {"metadata": {"labels": labels}})

    def read_node(self, name):
        """A deleted node reads as a cordoned one."""
        answer = self.cluster.api("GET", f"/api/v1/nodes/{name}")
        assert answer.ok or answer.code == 404, answer.message
        return answer.body if answer.ok else {"metadata": {}, "spec": {"unschedulable": True}}

    def is_cordoned(self, name):
        return self.read_node(name)["spec"].get("unschedulable", False)

    def cordon(self, name):
        """Also add the taint, because no node lifecycle controller runs."""
        self.change_node(name, unschedulable=True, taints=[_CORDON, *self._other_taints(name)])

    def uncordon(self, name):
        self.change_node(name, unschedulable=False, taints=self._other_taints(name))

    def _other_taints(self, name):
        return [each for each in self.read_node(name)["spec"]["taints"] if each != _CORDON]

    def wait_for_scheduler(self):
        """Wait until the scheduler has seen all changes to nodes, which it gets in order."""
        label = {"test.usher.dev/seen": uuid.uuid4().hex}
        self.label_node(self.nodes[0], label)
        spec = {"containers": [{"name": "c", "image": "c"}], "nodeSelector": label}
        spec["tolerations"] = [{"operator": "Exists"}]
        self.call("POST", self.path("pods"), {"metadata": {"name": "probe"}, "spec": spec})
        path = self.path("pods", "probe")
        eventually(lambda: self.call("GET", path)["spec"].get("nodeName"), "the probe is scheduled")
        self.call("DELETE", f"{path}?gracePeriodSeconds=0")

    def add_volume(self, claim, terms, mode="ReadWriteOnce", **source):
        """Bind a claim by hand, because no volume controller runs."""
        name, size = f"{self.namespace}-{claim}", {"storage": "1Gi"}
        common = {"accessModes": [mode], "storageClassName": ""}
        volume = {
            "capacity": size,
            **(source or {"hostPath": {"path": "/data"}}),
            "claimRef": {"namespace": self.namespace, "name": claim},
            "nodeAffinity": {"required": terms},
        }
        body = {"metadata": {"name": name}, "spec": common | volume}
        self.call("POST", "/api/v1/persistentvolumes", body)
        metadata = {"name": claim, "annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
        spec = common | {"volumeName": name, "resources": {"requests": size}}
        self.call("POST", self.path("persistentvolumeclaims"), {"metadata": metadata, "spec": spec})

    def create(
        self,
        name,
        replicas,
        pod=None,
        *,
        kind="deployments",
        responder="",
        labels=None,
        annotations=None,
        **spec,
    ):
        pod = {"containers": [{"name": "c", "image": "c"}], **(pod or {})}
        pod["tolerations"] = [self.taint, *pod.get("tolerations", ())]
        declared = json.dumps([{"name": responder, "priority": 1000}])
        annotations = dict(annotations or {})
        annotations |= {RESPONDERS_ANNOTATION: declared} if responder else {}
        metadata = {"labels": {"app": name} | (labels or {}), "annotations": annotations}
        spec |= {"replicas": replicas, "selector": {"matchLabels": {"app": name}}}
        spec["template"] = {"metadata": metadata, "spec": pod}
        self.call("POST", self.path(kind), {"metadata": {"name": name}, "spec": spec})

    def deploy(self, name, replicas, pod=None, *, kind="deployments", **options):
        """Create a workload, and wait for its pods. Return their number."""
        self.create(name, replicas, pod, kind=kind, **options)
        return self.wait_for_workload(name, kind)

    def wait_for_workload(self, name, kind="deployments"):
        """Wait until all of its pods run, and its status says so. Return their number."""

        def has_settled():
            workload = self.call("GET", self.path(kind, name))
            status, replicas = workload["status"], workload["spec"]["replicas"]
            return (
                status.get("observedGeneration") == workload["metadata"]["generation"]
                and status.get("replicas", 0) == status.get("updatedReplicas", 0) == replicas
                and list(map(is_ready, self.pods(name))) == [True] * replicas
            )

        eventually(has_settled, f"all pods of {self.namespace}/{name} run")
        return len(self.pods(name))

    def set_ready(self, pod, status):
        body = {"status": {"conditions": [{"type": "Ready", "status": status}]}}
        self.call("PATCH", self.path("pods", pod) + "/status", body)

    def age_pods(self, app=""):
        """Make the ready pods look settled. On a drained node, Usher does not rely on a new one.

        An old timestamp could come from a wrong clock, so this leaves none.
        """
        for pod in filter(is_healthy, self.pods(app)):
            self.set_ready(pod["metadata"]["name"], "True")

    def autoscale(self, name, minimum, maximum, **metadata):
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
        spec = {"scaleTargetRef": target, "minReplicas": minimum, "maxReplicas": maximum}
        body = {"metadata": {"name": name, **metadata}, "spec": spec}
        self.call("POST", self.path("horizontalpodautoscalers"), body)

    def budget(self, name, *apps, owners=(), **spec):
        selected = {"key": "app", "operator": "In", "values": apps or [name]}
        spec["selector"] = {"matchExpressions": [selected]}
        path = self.path("poddisruptionbudgets")
        self.call(
            "POST", path, {"metadata": {"name": name, "ownerReferences": owners}, "spec": spec}
        )
        self.wait_for_pdb(name)

    def wait_for_pdb(self, name):
        """Wait until its status matches its pods. The controller's caches may lag behind."""

        def has_counted():
            pdb = self.call("GET", self.path("poddisruptionbudgets", name))
            status, selector = pdb["status"], pdb["spec"]["selector"]
            pods = [pod for pod in self.pods() if _selects(selector, pod)]
            if "does not implement the scale subresource" in str(status):
                return True
            wanted = (pdb["metadata"]["generation"], len(pods), sum(map(is_healthy, pods)))
            keys = ("observedGeneration", "expectedPods", "currentHealthy")
            return tuple(map(status.get, keys)) == wanted

        eventually(has_counted, f"the PDB {self.namespace}/{name} has counted its pods")

    def pdbs(self):
        items = self.call("GET", self.path("poddisruptionbudgets"))["items"]
        return {each["metadata"]["name"]: each for each in items}

    def expire_disruptions(self, drained):
        """Remove replacements from each PDB's ``disruptedPods`` instead of waiting two minutes.

        A PDB mistakes a replacement for the evicted pod of the same name if the disruption
        controller is too slow to see the old pod's deletion.
        """
        for name, pdb in self.pdbs().items():
            disrupted = pdb["status"].get("disruptedPods", {})
            pods = self.pods() if disrupted else ()
            moved = {
                p["metadata"]["name"] for p in pods if p["spec"].get("nodeName") not in drained
            }
            if stale := moved.intersection(disrupted):
                pdb["status"]["disruptedPods"] = {
                    n: t for n, t in disrupted.items() if n not in stale
                }
                # After a conflict, the next call tries again.
                self.cluster.api("PUT", self.path("poddisruptionbudgets", name) + "/status", pdb)

    def policy(self, name, **spec):
        spec["podSelector"] = {"matchLabels": {"app": name}}
        kind = {"apiVersion": "usher.dev/v1alpha1", "kind": "ResponderPolicy"}
        body = kind | {"metadata": {"name": name}, "spec": spec}
        self.call("POST", self.path("responderpolicies"), body)
