"""The scenes of workloads.jsonl, which tests/compat/test_stored_workloads.py describes."""

import json

from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.policies import SURGE_RESPONDER
from tests.cli.check.bed import ranked
from tests.compat.recorder.scene import CONTAINERS, NEVER_STARTS, REFUSED_BY_PDB, Scene
from tests.controller.add_ons.surge import bans
from tests.controller.add_ons.surge.bed import MEMORY
from tests.controller.rights import CONTROLLER
from tests.e2e.api import APPLY
from tests.e2e.waiting import eventually
from tests.fakes.programs import keda
from tests.fakes.programs.metrics_server import autoscaler_spec

_JOB = {"job": "true"}
_KARPENTER_NODE = {"karpenter.sh/nodepool": "default"}
_OWN_ANNOTATIONS = {
    "delayed": {
        "controller.kubernetes.io/pod-deletion-cost": "7",
        "cluster-autoscaler.kubernetes.io/pod-scale-up-delay": "9s",
    },
    "guarded": {"karpenter.sh/do-not-disrupt": "1s"},
    "starting": {RESPONDERS_ANNOTATION: json.dumps(ranked(SURGE_RESPONDER))},
}
_SURGING = ("surged", "autoscaled", "web", "delayed", "marked", "guarded", "late")
_DEPLOYMENTS = {"waiting": 3, "turn": 3, "budgeted": 2, "starting": 1, "banned": 1}
_DEPLOYMENTS |= dict.fromkeys(_SURGING, 1)
_STATEFUL_SETS = {"missing": 3, "single": 1, "last": 1, "arriving": 1}
_VIRTUAL_PODS = ("virtual-0", "virtual-1", "virtual-2")


class Workloads(Scene):
    """Each workload starts on a node with its own name. Replacements go to the node ``spare``."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self._originals = {}
        self._create_policies()
        for node in (*_DEPLOYMENTS, *_STATEFUL_SETS, "tied", "virtual", "spare"):
            self.add_node(node, _KARPENTER_NODE if node in ("marked", "guarded") else {})
        for resource, sizes in (("deployments", _DEPLOYMENTS), ("statefulsets", _STATEFUL_SETS)):
            for name, replicas in sizes.items():
                self._create_workload(resource, name, replicas)
                self._originals[name] = [self._start_pod(name, name) for _ in range(replicas)]
        self._create_tied_workload()
        self._create_virtual_workload()
        self._create_autoscalers()
        for node in ("last", "late", "tied"):
            self.run_pod(f"{node}-job", node, labels=_JOB)
        for name in ("budgeted", "single"):
            self.create_closed_budget(name, {"app": name})
        is_banned = (
            f'request.name.startsWith("banned") && request.userInfo.username == "{CONTROLLER}"'
        )
        bans.ban(self, "CREATE", "pods/eviction", is_banned)

    def _create_policies(self):
        self.create_policy("job", {"matchLabels": _JOB}, {"atMost": "30m"})
        others = {
            "matchExpressions": [
                {"key": "job", "operator": "DoesNotExist"},
                # Under keepAvailable, its surge would not time out before atMost.
                {"key": "app", "operator": "NotIn", "values": ["starting"]},
            ]
        }
        self.create_policy("keep-available", others, {"atMost": "10m", "keepAvailable": True})
        self.wait_until_policy_applies(_JOB)
        self.wait_until_policy_applies({})

    def _create_workload(self, resource, name, replicas, **spec):
        labels = {"app": name}
        metadata = {"labels": labels, "annotations": NEVER_STARTS | _OWN_ANNOTATIONS.get(name, {})}
        spec |= {
            "replicas": replicas,
            "selector": {"matchLabels": labels},
            "template": {"metadata": metadata, "spec": {"containers": CONTAINERS}},
        }
        if resource == "statefulsets":
            spec["updateStrategy"] = {"type": "OnDelete"}
        self.call("POST", self.path(resource), {"metadata": {"name": name}, "spec": spec})

    def _schedule_pod(self, workload, node):
        """Bind the workload's next unscheduled pod to ``node``, and return the pod's name."""
        query = f"labelSelector=app%3D{workload}&fieldSelector=spec.nodeName%3D"
        pending = eventually(
            lambda: self.call("GET", f"{self.path('pods')}?{query}").body["items"],
            f"{workload} has a new pod",
        )
        name = pending[0]["metadata"]["name"]
        binding = {"metadata": {"name": name}, "target": {"kind": "Node", "name": self.real(node)}}
        self.call("POST", self.path("pods", name, "binding"), binding)
        return name

    def _start_pod(self, workload, node):
        name = self._schedule_pod(workload, node)
        self.set_ready(name)
        return name

    def _create_tied_workload(self):
        nodes, size = ("tied", "spare"), {"storage": "1Gi"}
        access = {"accessModes": ["ReadWriteOnce"]}
        claim = access | {"resources": {"requests": size}}
        for number, node in enumerate(nodes):
            host = {"key": "kubernetes.io/hostname", "operator": "In", "values": [self.real(node)]}
            affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [host]}]}}
            spec = access | {"capacity": size, "local": {"path": "/data"}, "nodeAffinity": affinity}
            volume = {"metadata": {"name": f"local-{number}"}, "spec": spec}
            self.call("POST", "/api/v1/persistentvolumes", volume)
            bound = {
                "metadata": {"name": f"data-tied-{number}"},
                "spec": claim | {"volumeName": f"local-{number}"},
            }
            self.call("POST", self.path("persistentvolumeclaims"), bound)
        templates = [{"metadata": {"name": "data"}, "spec": claim}]
        self._create_workload("statefulsets", "tied", len(nodes), volumeClaimTemplates=templates)
        for node in nodes:
            self._start_pod("tied", node)

    def _create_virtual_workload(self):
        service = {"metadata": {"name": "tenant"}, "spec": {"clusterIP": "None"}}
        self._tenant_uid = self.call("POST", self.path("services"), service).body["metadata"]["uid"]
        for pod in _VIRTUAL_PODS:
            self._create_virtual_pod(pod, "virtual")
            self.set_ready(pod)

    def _create_virtual_pod(self, name, node):
        """Create a pod as vcluster does for a Deployment in its virtual cluster."""
        tenant = {"apiVersion": "v1", "kind": "Service", "name": "tenant", "uid": self._tenant_uid}
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "virtual-5d4", "uid": "1"}
        owners = json.dumps([owner | {"controller": True}])
        labels = {"app": "virtual", "pod-template-hash": "5d4"}
        self.create_pod(
            name,
            node=self.real(node),
            labels=labels | {"vcluster.loft.sh/namespace": "default"},
            annotations=NEVER_STARTS | {"vcluster.loft.sh/owner-references": owners},
            ownerReferences=[tenant | {"controller": True}],
        )

    def _create_autoscalers(self):
        hpa = {
            "apiVersion": "autoscaling/v2",
            "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": "autoscaled"},
            "spec": autoscaler_spec("autoscaled", 1, 5),
        }
        path = self.path("horizontalpodautoscalers", "autoscaled")
        self.call("PATCH", f"{path}?fieldManager=helm", hpa, content_type=APPLY)

        path = f"/apis/{keda.API_VERSION}/namespaces/{self.namespace}/scaledobjects/web"
        document = keda.scaled_object(minReplicaCount=1, maxReplicaCount=5)
        scaled = self.call(
            "PATCH", f"{path}?fieldManager=gitops", document, content_type=APPLY
        ).body
        self.call("POST", self.path("horizontalpodautoscalers"), keda.desired_autoscaler(scaled))

    def time_out_surge(self):
        """Let the surge of ``starting`` time out. The controller needs a short timeout for it."""
        self.cordon("starting")
        self._start_surge("starting")
        self._wait_for_stored_surge("starting", "heldSince")
        eventually(
            lambda: "surge-failures" in str(self.call("GET", MEMORY).body["metadata"]),
            "the failure is stored",
        )
        (pod,) = self._originals["starting"]
        self.wait_for("evictions", f"pod-1-{pod}", lambda found: "Gave up" in str(found))

    def _start_surge(self, deployment):
        """Start a surge, and return the name of its replacement, which is not ready."""
        (pod,) = self._originals[deployment]
        self.call_until_denied(pod, "surge")
        replacement = self._schedule_pod(deployment, "spare")
        self.wait_for("pods", pod, lambda found: "usher-surge" in str(found["metadata"]))
        return replacement

    def _wait_for_stored_surge(self, deployment, field):
        def has_field():
            entries = map(json.loads, self.call("GET", MEMORY).body["data"].values())
            (surge,) = (each["surge"] for each in entries if each["name"] == deployment)
            return field in surge["replacements"][0]

        eventually(has_field, f"the surge of {deployment} has {field}")

    def drain(self):
        for node in self.nodes().keys() - {"spare", "arriving"}:
            self.cordon(node)
        self._hold_last_pods()
        for deployment in _SURGING:
            self._start_surge(deployment)
        self.set_ready(self._start_surge("banned"))
        self._wait_for_stored_surge("banned", "needsEviction")
        for workload in ("budgeted", "single"):
            self.call_until_denied(self._originals[workload][0], REFUSED_BY_PDB)
        self._evict_first_replicas()
        self._start_short_waits()

    def _hold_last_pods(self):
        for node in ("last", "late", "tied"):
            self.call_until_denied(f"{node}-job", "holds the pod")
        for pod in ("last-0", "tied-0"):
            self.call_until_denied(pod, "after pod")

    def _evict_first_replicas(self):
        first, *others = self._originals["waiting"]
        self.call_until_gone(first)
        self._schedule_pod("waiting", "spare")
        self._hold_replicas(others, "is unavailable")

        # Admission rejects a pod with an unknown PriorityClass, so the replacement stays missing.
        change = {"spec": {"template": {"spec": {"priorityClassName": "unknown"}}}}
        self.patch(self.path("statefulsets", "missing"), change)
        first, *others = self._originals["missing"]
        self.call_until_gone(first)
        self._hold_replicas(others, "has not been replaced yet")

        first, *others = _VIRTUAL_PODS
        self.call_until_gone(first)
        self._create_virtual_pod("virtual-3", "spare")
        self._hold_replicas(others, "is unavailable")

    def _hold_replicas(self, pods, problem):
        for pod in pods:
            self.call_until_denied(pod, problem)

    def _start_short_waits(self):
        """Start the scenes that last only seconds, so the snapshot must follow at once."""
        first, *others = self._originals["turn"]
        self.call_until_gone(first)
        replacement = self._schedule_pod("turn", "spare")
        self._hold_replicas(others, "is unavailable")
        self.set_ready(replacement)

        def has_unused_turn():
            holds = self.holds()
            workloads = [holds[pod]["workload"] for pod in others]
            has_turn = any("turnTime" in each for each in workloads)
            return has_turn and any("goes first" in each.get("problem", "") for each in workloads)

        eventually(has_unused_turn, "one replica has its turn, and the other waits for it")
        self.cordon("arriving")
        self.call_until_denied("arriving-0", "holds the pod")
        self.wait_for_hold("arriving-0", lambda status: "last" in status.get("workload", {}))
