"""The scenes of requests.jsonl, which tests/compat/test_stored_requests.py describes."""

import json

from rules.model.api import API_VERSION, RESPONDERS_ANNOTATION
from tests.compat.recorder.scene import CONTAINERS, Scene
from tests.controller.program import now_timestamp
from tests.controller.rights import RESPONDERS
from tests.gate.scene import FIRST, SECOND

_JOB = {"app": "job"}


class Requests(Scene):
    """Create it before the webhook is registered, which would deny the pod ``denied-0``."""

    def __init__(self, cluster):
        super().__init__(cluster)
        for node in ("filled", "drained", "denied", "shared", "reported"):
            self.add_node(node)
        reserved = json.dumps([{"name": FIRST, "priority": 500}])
        self._run_stateful_set("denied", {RESPONDERS_ANNOTATION: reserved})

    def _run_stateful_set(self, name, annotations):
        labels = {"app": name}
        template = {
            "metadata": {"labels": labels, "annotations": annotations},
            "spec": {"nodeName": self.real(name), "containers": CONTAINERS},
        }
        spec = {"selector": {"matchLabels": labels}, "template": template}
        self.call("POST", self.path("statefulsets"), {"metadata": {"name": name}, "spec": spec})
        self.wait_for("statefulsets", name, lambda found: found["status"].get("readyReplicas"))

    def play(self):
        """Play all scenes, but leave it to the caller to drain the node ``drained``."""
        self._finish_request_without_uid()
        self.cordon("denied")
        self.call_until_denied("denied-0", "would deny the pod's replacement")
        self._wait_for_other_namespace()
        self._deny_report()
        self.run_pod("drained", "drained", FIRST)

    def _finish_request_without_uid(self):
        self.run_pod("filled", "filled")
        spec = {
            "requester": "drain.acme.io/drain",
            "intent": "Eviction",
            "target": {"pod": {"name": "filled"}},
        }
        kind = {"apiVersion": API_VERSION, "kind": "EvictionRequest"}
        document = kind | {"metadata": {"name": "filled"}, "spec": spec}
        self.call("POST", self.path("evictionrequests"), document)
        self.wait_for_reason("evictionrequests", "filled", "PodDeleted")

    def _wait_for_other_namespace(self):
        other = Scene(self.cluster)
        other.create_policy("neighbor", {"matchLabels": _JOB}, {"atMost": "30m"})
        other.wait_until_policy_applies(_JOB)
        job = other.create_pod("job", node=self.real("shared"), labels=_JOB)
        other.wait_for("pods", "job", lambda found: found["status"]["phase"] == "Running")

        labels, wait = {"app": "shared"}, {"atMost": "10m", "keepAvailable": True}
        self.create_policy("shared", {"matchLabels": labels}, wait)
        self.wait_until_policy_applies(labels)
        self._run_stateful_set("shared", {})

        self.cordon("shared")
        other.call_until_denied("job", "holds the pod")
        self.call_until_denied("shared-0", "holds the pod")
        self.wait_for_hold("shared-0", lambda status: job["metadata"]["uid"] in str(status))

    def _deny_report(self):
        """Send the first responder's heartbeat as the user of the second."""
        self.run_pod("reported", "reported", FIRST)
        self.cordon("reported")
        self.call_until_denied("reported", FIRST)
        self.wait_for("evictions", "pod-1-reported", lambda found: "Active" in str(found))
        path = "/status/responders/0/heartbeatTime"
        answer = self.cluster.api(
            "PATCH",
            self.path("evictions", "pod-1-reported", "status"),
            [{"op": "add", "path": path, "value": now_timestamp()}],
            content_type="application/json-patch+json",
            identity=RESPONDERS[SECOND],
        )
        assert "responder-identity" in answer.message, answer.message
        self.wait_for("evictions", "pod-1-reported", lambda found: "denied-report" in str(found))
