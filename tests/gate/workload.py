"""A StatefulSet on two nodes of its own, with the real scheduler and controllers."""

import json
import math
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from rules.model.api import RESPONDERS_ANNOTATION
from tests.controller.program import reasons, states
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, Node
from tools.controlplane.fake_kubelet import START_SECONDS, STOP_SECONDS

LABELS = {"app": "db"}


class Workload(Node):
    """The pods start on the node ``name``; their successors can go to ``spare``."""

    def __init__(self, cluster: Cluster, *, has_responder: bool) -> None:
        super().__init__(cluster)
        self.has_responder = has_responder
        self.spare = f"{self.name}-spare"
        self.most_started = 0
        """The most pods that ``observe`` has seen with a started Eviction at one time."""
        self.fewest_ready = math.inf
        """The fewest ready pods that ``respond`` has left behind."""

    def deploy(
        self,
        replicas: int = 1,
        start: str = "1",
        stop: str = "1",
        statefulset: Object | None = None,
        **budget: object,
    ) -> None:
        """Return when all pods are ready. ``budget`` is the spec of a PDB, if any."""
        pool = {"pool": self.namespace}
        self.patch(f"/api/v1/nodes/{self.name}", {"metadata": {"labels": pool}})
        annotations = {START_SECONDS: start, STOP_SECONDS: stop}
        pod = {"containers": [{"name": "c", "image": "c"}], "nodeSelector": pool}
        responders = [{"name": FIRST, "priority": 9000}]
        if self.has_responder and self.cluster.is_native:
            pod["evictionResponders"] = responders
        elif self.has_responder:
            annotations[RESPONDERS_ANNOTATION] = json.dumps(responders)
        selector = {"selector": {"matchLabels": LABELS}}
        template = {"metadata": {"labels": LABELS, "annotations": annotations}, "spec": pod}
        spec = {"replicas": replicas, "podManagementPolicy": "Parallel", "template": template}
        spec |= statefulset or {}
        path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets"
        self.call("POST", path, {"metadata": {"name": "db"}, "spec": spec | selector})
        eventually(lambda: len(self.running()) == replicas, "all pods run")
        self.cluster.plane.add_node(self.spare, labels=pool)
        if budget:
            self.add_budget(replicas, **budget)

    def add_budget(self, healthy: int, labels: Object = LABELS, **spec: object) -> None:
        """Create the PDB ``db``, and wait until it counts ``healthy`` pods."""
        body = {"metadata": {"name": "db"}, "spec": spec | {"selector": {"matchLabels": labels}}}
        self.call("POST", self.path("poddisruptionbudgets"), body)
        self.wait_for(
            "poddisruptionbudgets", "db", lambda b: b["status"]["currentHealthy"] == healthy
        )

    def ready(self) -> int:
        """How many pods are in service."""
        return sum(
            condition["type"] == "Ready" and condition["status"] == "True"
            for pod in self.list("pods")
            if "deletionTimestamp" not in pod["metadata"]
            for condition in pod["status"].get("conditions", ())
        )

    def running(self) -> dict[str, str]:
        """The node of each pod that runs and is not terminating, by the pod's UID."""
        return {
            pod["metadata"]["uid"]: pod["spec"]["nodeName"]
            for pod in self.list("pods")
            if pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]
        }

    def cordon(self, *, unschedulable: bool = True, **spec: object) -> None:
        self.patch(f"/api/v1/nodes/{self.name}", {"spec": {"unschedulable": unschedulable, **spec}})

    def observe(self) -> None:
        started = {
            e["spec"]["target"]["pod"]["uid"] for e in self.list("evictions") if not reasons(e)
        }
        self.most_started = max(self.most_started, len(started & self.running().keys()))

    def respond(self) -> None:
        self.observe()
        super().respond()
        self.fewest_ready = min(self.fewest_ready, self.ready())

    def respond_until(self, condition: Callable[[], object]) -> None:
        eventually(lambda: self.respond() or condition(), "the responders bring it about")

    def respond_by_deleting(self) -> None:
        for eviction in self.list("evictions"):
            if states(eviction).get(FIRST) == "Active":
                pod = eviction["spec"]["target"]["pod"]
                options = {"preconditions": {"uid": pod["uid"]}}
                self.cluster.api("DELETE", self.path("pods", pod["name"]), options)

    def pods_created(self) -> int:
        """How many pods the StatefulSet has had, by the audit log."""
        return sum(
            event["verb"] == "create"
            and event["objectRef"]["resource"] == "pods"
            and "subresource" not in event["objectRef"]
            and event["responseStatus"]["code"] == 201
            for event in self._events()
        )


def run_both[T](cluster: Cluster, scenario: Callable[[Workload], T]) -> list[T]:
    """Run a scenario twice at once: without a responder, as the control, and with one."""
    workloads = [Workload(cluster, has_responder=each) for each in (False, True)]
    with ThreadPoolExecutor() as pool:
        return list(pool.map(scenario, workloads))


def compare[T](cluster: Cluster, scenario: Callable[[Workload], T]) -> T:
    """Return the result of a scenario, which must equal that of its control."""
    control, gated = run_both(cluster, scenario)
    assert gated == control, f"with a responder: {gated}; control: {control}"
    return gated
