"""A Deployment for real eviction clients to work on, with responders or as the control."""

import json

from rules.model.api import RESPONDERS_ANNOTATION
from tests.controller.program import Users, now_timestamp, states
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, set_ready

WITH_RESPONDER = {RESPONDERS_ANNOTATION: json.dumps([{"name": FIRST, "priority": 10000}])}


class Replicas(Users):
    """The Deployment ``web`` in a new namespace of a CRD-mode cluster with a scheduler."""

    def __init__(self, cluster: Cluster, count: int, annotations: Object, **spec: object) -> None:
        super().__init__(cluster)
        labels = {"app": "web"}
        container = {"name": "c", "image": "c", "resources": {"requests": {"cpu": "10m"}}}
        template = {
            "metadata": {"labels": labels, "annotations": annotations},
            "spec": {"containers": [container], **spec},
        }
        body = {"replicas": count, "selector": {"matchLabels": labels}, "template": template}
        self.call("POST", self.path("deployments"), {"metadata": {"name": "web"}, "spec": body})
        self._count = count
        self.wait_until_ready()

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            pods = self.list("pods")
            return len(pods) == self._count and all(
                pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]
                for pod in pods
            )

        eventually(is_ready, "all replicas run")

    def evicted(self) -> set[str]:
        """The pods that have been evicted so far, from the audit log."""
        return set(self.evictions_called(200, 201))

    def responding(self) -> dict[str, str]:
        """The pods whose responder is Active, each with the name of its Eviction."""
        return {
            each["spec"]["target"]["pod"]["name"]: each["metadata"]["name"]
            for each in self.list("evictions")
            if states(each).get(FIRST) == "Active"
        }

    def finish_only_turn(self) -> str:
        """Wait for a turn, check that it is the only one, complete it and return the pod."""
        turns = eventually(self.responding, "a responder is Active")
        assert len(turns) == 1
        ((pod, eviction),) = turns.items()
        set_ready(self, self.eviction(eviction)["spec"]["target"]["pod"], is_ready=False)
        self.report(eviction, FIRST, completionTime=now_timestamp())
        eventually(lambda: pod not in self.responding(), "the turn ends")
        return pod
