"""A namespace whose pods are placed and made ready by hand, and the snapshots of its objects."""

from rules.model.api import API_VERSION, RESPONDERS_ANNOTATION
from rules.model.policies import POLICY_API_VERSION
from tests.controller.add_ons.cluster_autoscaler.pool import Pool
from tests.controller.program import now_timestamp
from tests.e2e.waiting import eventually
from tests.fakes.programs import keda
from tools.controlplane.fake_kubelet import START_SECONDS

CONTAINERS = [{"name": "c", "image": "c"}]
NEVER_STARTS = {START_SECONDS: "inf"}
"""The annotation that keeps the fake kubelet from making a pod ready."""
REFUSED_BY_PDB = "would violate the pod's disruption budget"

_COLLECTIONS = {
    "ClusterResponderPolicy": (POLICY_API_VERSION, "clusterresponderpolicies"),
    "ConfigMap": ("v1", "configmaps"),
    "Eviction": (API_VERSION, "evictions"),
    "EvictionHold": (POLICY_API_VERSION, "evictionholds"),
    "EvictionRequest": (API_VERSION, "evictionrequests"),
    "HorizontalPodAutoscaler": ("autoscaling/v2", "horizontalpodautoscalers"),
    "Lease": ("coordination.k8s.io/v1", "leases"),
    "Node": ("v1", "nodes"),
    "PersistentVolume": ("v1", "persistentvolumes"),
    "PersistentVolumeClaim": ("v1", "persistentvolumeclaims"),
    "Pod": ("v1", "pods"),
    "PodDisruptionBudget": ("policy/v1", "poddisruptionbudgets"),
    "ResponderPolicy": (POLICY_API_VERSION, "responderpolicies"),
    "ScaledObject": (keda.API_VERSION, "scaledobjects"),
    "Secret": ("v1", "secrets"),
}
_SURGE_MANAGERS = ("usher-surge", "usher-karpenter-mark")
_DRAIN_KINDS = (
    "EvictionHold",
    "EvictionRequest",
    "Eviction",
    "Pod",
    "ResponderPolicy",
    "PodDisruptionBudget",
    "PersistentVolumeClaim",
)


def read_objects(cluster, kind, namespace="", *, managed_fields=False):
    """List the objects of a kind. Of their managed fields, keep by default only those of surge."""
    version, resource = _COLLECTIONS[kind]
    prefix = f"/apis/{version}" if "/" in version else f"/api/{version}"
    scope = f"/namespaces/{namespace}" if namespace else ""
    answer = cluster.api("GET", f"{prefix}{scope}/{resource}")
    assert answer.ok, answer.message
    objects = [{"apiVersion": version, "kind": kind} | each for each in answer.body["items"]]
    if not managed_fields:
        for each in objects:
            entries = each["metadata"].pop("managedFields", ())
            if of_surge := [entry for entry in entries if entry["manager"] in _SURGE_MANAGERS]:
                each["metadata"]["managedFields"] = of_surge
    return objects


class Scene(Pool):
    def add_node(self, node, labels=None):
        self.cluster.plane.add_node(
            self.real(node), labels={"pool": self.namespace, **(labels or {})}
        )

    def cordon(self, node, *, unschedulable=True):
        self.patch(f"/api/v1/nodes/{self.real(node)}", {"spec": {"unschedulable": unschedulable}})

    def create_policy(self, name, selector, wait, *, kind="ResponderPolicy"):
        document = {
            "apiVersion": POLICY_API_VERSION,
            "kind": kind,
            "metadata": {"name": name},
            "spec": {"podSelector": selector, "wait": wait},
        }
        answer = self.cluster.create(self.namespace, document)
        assert answer.ok, answer.message

    def wait_until_policy_applies(self, labels):
        """Wait until the webhook gives the wait responder to a new pod with these labels."""
        pod = {
            "metadata": {"name": "dry-run", "labels": labels},
            "spec": {"containers": CONTAINERS},
        }

        def applies():
            created = self.call("POST", f"{self.path('pods')}?dryRun=All", pod).body
            return RESPONDERS_ANNOTATION in created["metadata"].get("annotations", {})

        eventually(applies, f"a policy applies to {labels}")

    def create_closed_budget(self, name, labels):
        """Create a PDB that refuses every eviction."""
        spec = {"minAvailable": 9, "selector": {"matchLabels": labels}}
        document = {"metadata": {"name": name}, "spec": spec}
        self.call("POST", self.path("poddisruptionbudgets"), document)
        self.wait_for("poddisruptionbudgets", name, lambda pdb: pdb["status"]["currentHealthy"])

    def run_pod(self, name, node, *responders, annotations=None, **metadata):
        annotations = NEVER_STARTS | (annotations or {})
        pod = self.create_pod(
            name, *responders, node=self.real(node), annotations=annotations, **metadata
        )
        self.set_ready(name)
        return pod

    def set_ready(self, pod):
        now = now_timestamp()
        conditions = [
            {"type": name, "status": "True", "lastTransitionTime": now}
            for name in ("Initialized", "ContainersReady", "Ready")
        ]
        status = {"phase": "Running", "conditions": conditions, "podIP": "127.0.0.1"}
        self.patch(self.path("pods", pod, "status"), {"status": status | {"startTime": now}})

    def call_eviction(self, pod):
        return self.cluster.api(
            "POST", self.path("pods", pod, "eviction"), {"metadata": {"name": pod}}
        )

    def call_until_denied(self, pod, words):
        """Retry as a drain tool does, until the denial has ``words``. The pod must stay."""
        denials = []

        def has_words():
            answer = self.call_eviction(pod)
            assert answer.code == 429, f"the eviction of {pod} got {answer.code}: {answer.body}"
            denials.append(answer.message)
            return words in answer.message

        try:
            eventually(has_words, f"the denial of {pod} has {words!r}")
        except AssertionError as error:
            error.add_note(f"The last denial: {denials[-1:]}")
            raise
        self.wait_for_hold(pod, bool)

    def call_until_gone(self, pod):
        eventually(lambda: self.call_eviction(pod).ok, f"{pod} is evicted")
        self.wait_for_phase(pod, "Gone")

    def wait_for_hold(self, pod, condition):
        """Wait until the status of the pod's EvictionHold meets ``condition``."""
        try:
            eventually(lambda: condition(self.holds().get(pod, {})), f"the hold of {pod} changes")
        except AssertionError as error:
            error.add_note(f"Its status: {self.holds().get(pod)}")
            raise

    def wait_for_phase(self, pod, phase):
        self.wait_for_hold(pod, lambda status: status.get("phase") == phase)

    def snapshot(self, *cluster_kinds):
        """Return the namespace's objects, its nodes, and all objects of ``cluster_kinds``."""
        objects = []
        for kind in _DRAIN_KINDS:
            objects += read_objects(self.cluster, kind, self.namespace)
        for kind in cluster_kinds:
            objects += read_objects(self.cluster, kind)
        nodes = read_objects(self.cluster, "Node")
        return objects + [
            each for each in nodes if each["metadata"]["name"].endswith(self.real(""))
        ]
