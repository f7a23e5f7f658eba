"""Deployments on nodes that are drained, with a minimal scheduler and a history from a watch."""

import json
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from http.client import HTTPException
from typing import Any, Final, NamedTuple

from controller.add_ons.surge.model import FIRST_TO_GO
from controller.add_ons.surge.registration import NAME, PRIORITY
from rules.model.api import RESPONDERS_ANNOTATION
from tests.e2e.api import MERGE_PATCH, Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.gate.scene import Node, gated
from tools.controlplane import Mode
from tools.generate.rendering import NAMESPACE

VALUES: Final = {"surge": {"enabled": True}, "registration": {"pods": {"policies": True}}}
MEMORY: Final = f"/api/v1/namespaces/{NAMESPACE}/configmaps/usher-controller-surge"
_UNSCHEDULABLE: Final = {
    "type": "PodScheduled",
    "status": "False",
    "reason": "Unschedulable",
    "message": "0/2 nodes are available",
}
_BROKEN: Final = "broken"
"""The annotation of nodes on which every image pull fails."""
_NO_IMAGE: Final = {"reason": "ErrImagePull", "message": "no such image"}
_STUCK: Final = {
    # The fake kubelet leaves pods alone that have an address.
    "podIP": "10.0.0.1",
    "containerStatuses": [
        {"name": "c", "image": "c", "imageID": "", "restartCount": 0, "ready": False}
        | {"state": {"waiting": _NO_IMAGE}}
    ],
}
_POLL_SECONDS: Final = 0.1
NO_LEADER_ELECTION = ("--no-leader-elect", "--lease-namespace", NAMESPACE, "--surge")
"""So that no controller waits for the Lease of a killed one."""


class Scheduler:
    """Puts pods on a schedulable node of their namespace: on the one that has the fewest."""

    def __init__(self, cluster: Cluster) -> None:
        self._api = cluster.api
        self._has_ended = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    @contextmanager
    def running(self) -> Iterator[None]:
        self._thread.start()
        try:
            yield
        finally:
            self._has_ended.set()
            self._thread.join()

    def _run(self) -> None:
        while not self._has_ended.wait(_POLL_SECONDS):
            with suppress(OSError, HTTPException):  # the API server restarts
                self._schedule()

    def _schedule(self) -> None:
        pending = self._api("GET", "/api/v1/pods?fieldSelector=spec.nodeName%3D").body["items"]
        if not pending:
            return
        nodes = self._api("GET", "/api/v1/nodes").body["items"]
        known = self._api("GET", "/api/v1/pods").body["items"]
        load = Counter(pod["spec"].get("nodeName") for pod in known)
        for pod in pending:
            namespace, name = pod["metadata"]["namespace"], pod["metadata"]["name"]
            path = f"/api/v1/namespaces/{namespace}/pods/{name}"
            places = {
                node["metadata"]["name"]: _BROKEN in node["metadata"].get("annotations", {})
                for node in nodes
                if node["metadata"]["name"].endswith(f"-{namespace}")
                and not node["spec"].get("unschedulable")
            }
            if places:
                node = min(places, key=lambda each: (load[each], each))
                load[node] += 1
                if places[node]:
                    self._patch_status(path, _STUCK)
                target = {"apiVersion": "v1", "kind": "Node", "name": node}
                self._api("POST", f"{path}/binding", {"metadata": {"name": name}, "target": target})
            elif not pod["status"].get("conditions"):
                self._patch_status(path, {"conditions": [_UNSCHEDULABLE]})

    def _patch_status(self, pod: str, status: Object) -> None:
        self._api("PATCH", f"{pod}/status", {"status": status}, content_type=MERGE_PATCH)


class PodHistory(NamedTuple):
    """A summary of the watch events of a namespace's pods."""

    least_ready: int
    """The lowest number of ready, non-terminating pods at any moment."""
    made: int
    """Pods that were made."""


class Shop(Node):
    """Two nodes, and Deployments whose pods are replaced before they go.

    New pods go to the first node, which is to be drained, until the second one is opened.
    """

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.other = f"other-{self.namespace}"
        node = {"metadata": {"name": self.other}, "spec": {"unschedulable": True}}
        self.call("POST", "/api/v1/nodes", node)

    def cordon(self, node: str, *, is_on: bool = True) -> None:
        self.patch(f"/api/v1/nodes/{node}", {"spec": {"unschedulable": is_on}})

    def open(self) -> None:
        """Pods may go to the second node."""
        self.cordon(self.other, is_on=False)

    def break_other(self) -> None:
        """No container ever runs on the second node."""
        annotations = {_BROKEN: "true"}
        self.patch(f"/api/v1/nodes/{self.other}", {"metadata": {"annotations": annotations}})

    def deploy(self, *names: str, replicas: int = 1, **spec: Any) -> None:
        """Deployments whose pods are all ready; by default one, ``web``."""
        annotations = {RESPONDERS_ANNOTATION: json.dumps([{"name": NAME, "priority": PRIORITY}])}
        pod = {"containers": [{"name": "c", "image": "c"}]}
        for name in names or ("web",):
            labels = {"app": name}
            template = {"metadata": {"labels": labels, "annotations": annotations}, "spec": pod}
            filled = {"selector": {"matchLabels": labels}, "template": template}
            document = {"metadata": {"name": name}, "spec": {"replicas": replicas} | filled | spec}
            self.call("POST", self.path("deployments"), document)
        for name in names or ("web",):
            eventually(partial(self._is_ready, name, replicas), f"all pods of {name} are ready")

    def _is_ready(self, name: str, replicas: int) -> bool:
        return self.ready(name) == replicas

    def own(self, kind: str, pod: Object) -> None:
        """Create a workload named ``db`` that adopts ``pod``."""
        labels = pod["metadata"]["labels"]
        plain = {"containers": [{"name": "c", "image": "c"}], "restartPolicy": "Always"}
        spec: Object = {"selector": {"matchLabels": labels}}
        if kind == "Job":
            plain["restartPolicy"], spec = "Never", spec | {"manualSelector": True}
            # With the Job controller's finalizer, the pod might end as Failed instead of deleted.
            spec["managedBy"] = "example.com/none"
        if kind == "StatefulSet":
            spec["updateStrategy"] = {"type": "OnDelete"}
        spec["template"] = {"metadata": {"labels": labels}, "spec": plain}
        path = self.path(f"{kind.lower()}s")
        made = self.call("POST", path, {"metadata": {"name": "db"}, "spec": spec}).body
        owner = {"kind": kind, "name": "db", "uid": made["metadata"]["uid"], "controller": True}
        owner["apiVersion"] = path.removeprefix("/apis/").partition("/namespaces")[0]
        changes = {"metadata": {"ownerReferences": [owner]}}
        self.patch(self.path("pods", pod["metadata"]["name"]), changes)

    def protect(self, *names: str, least: int = 1) -> None:
        """Budgets that let none of the ``least`` pods of each Deployment go."""
        for name in names or ("web",):
            selector = {"matchLabels": {"app": name}}
            spec = {"minAvailable": least, "selector": selector}
            path = self.path("poddisruptionbudgets")
            self.call("POST", path, {"metadata": {"name": name}, "spec": spec})

        def is_counted(found: Object) -> bool:
            return bool(found.get("status", {}).get("currentHealthy") == least)

        for name in names or ("web",):
            self.wait_for("poddisruptionbudgets", name, is_counted)

    def pods(self, name: str = "web") -> list[Object]:
        """Return its pods that are not terminating."""
        return [
            pod
            for pod in self.list("pods")
            if pod["metadata"]["labels"].get("app") == name
            and "deletionTimestamp" not in pod["metadata"]
        ]

    def ready(self, name: str = "web") -> int:
        return sum(map(is_ready, self.pods(name)))

    def replicas(self, name: str = "web") -> int:
        found = self.get("deployments", name)
        assert found is not None
        return int(found["spec"]["replicas"])

    def scale(self, replicas: int, name: str = "web") -> None:
        self.patch(self.path("deployments", name, "scale"), {"spec": {"replicas": replicas}})

    def ask(self) -> list[str]:
        """Request the eviction of the first node's pods. Return the names of the Evictions."""
        self.cordon(self.name)
        leaving = [pod for pod in self.list("pods") if pod["spec"].get("nodeName") == self.name]
        for pod in leaving:
            self.request(pod, f"drain-{pod['metadata']['name']}")
        return [f"pod-1-{pod['metadata']['name']}" for pod in leaving]

    def wait_until_drained(self, evictions: list[str]) -> None:
        for name in evictions:
            self.wait_for_reason("evictions", name, "PodDeleted")

    def wait_for_message(self, eviction: str, words: str) -> str:
        """The last message of the responder, as soon as it has ``words`` in it."""

        def message() -> str:
            reports = self.eviction(eviction).get("status", {}).get("responders", [])
            found = [each.get("message", "") for each in reports if each["name"] == NAME]
            return next((each for each in found if words in each), "")

        return eventually(message, f"{eviction}: {words}")

    def events(self, kind: str) -> set[str]:
        """Reasons of the Events about objects of that kind."""
        found = self.list("events")
        return {each["reason"] for each in found if each["involvedObject"]["kind"] == kind}

    def version(self) -> str:
        """Return the current resource version, for :meth:`course`."""
        found = self.call("GET", self.path("pods")).body
        return str(found["metadata"]["resourceVersion"])

    def course(self, version: str, app: str = "") -> PodHistory:
        """What has happened since ``version`` to the pods whose names start with ``app``."""
        query = f"resourceVersion={version}&resourceVersionMatch=Exact"
        listed = self.call("GET", f"{self.path('pods')}?{query}").body["items"]
        listed = [pod for pod in listed if pod["metadata"]["name"].startswith(app)]
        pods = {pod["metadata"]["name"]: is_ready(pod) for pod in listed}
        least = sum(pods.values())
        for event in eventually(lambda: self._events_since(version), "the watch tells everything"):
            name = event["object"]["metadata"]["name"]
            if not name.startswith(app):
                continue
            pods[name] = event["type"] != "DELETED" and is_ready(event["object"])
            least = min(least, sum(pods.values()))
        return PodHistory(least, len(pods) - len(listed))

    def _events_since(self, version: str) -> list[Object]:
        """Return no events if the watch ends before it has caught up."""
        versions = {pod["metadata"]["resourceVersion"] for pod in self.list("pods")}
        path = f"{self.path('pods')}?watch=1&resourceVersion={version}&timeoutSeconds=1"
        text = self.cluster.plane.kubectl("get", "--raw", path, check=True).stdout
        events = [json.loads(line) for line in text.splitlines()]
        told = {event["object"]["metadata"]["resourceVersion"] for event in events}
        return events if told >= {each for each in versions if int(each) > int(version)} else []

    def marked(self) -> set[str]:
        """Names of the pods that are the first ones to be deleted."""
        found = (pod["metadata"] for pod in self.list("pods"))
        return {pod["name"] for pod in found if FIRST_TO_GO in pod.get("annotations", {}).values()}

    def nothing_is_left(self) -> bool:
        """Whether no surge is stored, and no pod has a deletion cost."""
        memory = self.cluster.api("GET", MEMORY)
        entries = map(json.loads, memory.body.get("data", {}).values() if memory.ok else ())
        return all(each["namespace"] != self.namespace for each in entries) and not self.marked()

    def wait_until_settled(self, replicas: int, name: str = "web") -> None:
        """Return when the Deployment has ``replicas``, all ready, and nothing is left."""

        def is_settled() -> bool:
            counts = {self.replicas(name), self.ready(name), len(self.pods(name))}
            return counts == {replicas} and self.nothing_is_left()

        eventually(is_settled, f"{name} has {replicas} replicas again, and nothing is left")


def is_ready(pod: Object) -> bool:
    """Whether the pod is Ready and not terminating."""
    conditions = pod.get("status", {}).get("conditions", [])
    is_deleted = "deletionTimestamp" in pod["metadata"]
    return not is_deleted and any(
        c["type"] == "Ready" and c["status"] == "True" for c in conditions
    )


@contextmanager
def surging() -> Iterator[Cluster]:
    """A cluster with Deployments behind the gate, and the chart's permissions."""
    with gated(Mode.CRD_1_34, VALUES, workloads=True) as (cluster, _), Scheduler(cluster).running():
        yield cluster
