"""The scenes of holds.jsonl, which tests/compat/test_stored_drains.py describes."""

import threading
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.compat.recorder.scene import REFUSED_BY_PDB, Scene
from tests.controller.add_ons.cluster_autoscaler.pool import BUSY, CANDIDATE, PAUSED, TO_BE_DELETED
from tests.controller.program import now_timestamp
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST

_HELD = "holds the pod"
_STRICT = {"pdb": "strict"}
_YOUNG = {"tier": "young"}
_LABELS = {
    "waiting": {"app": "runner"},
    "young": _YOUNG,
    "probed": {"app": "store"},
    "met": {"app": "runner"} | _YOUNG,
    "not-ready": {"app": "job"},
    "requested": {"app": "runner"},
    "released": {"app": "runner"} | _STRICT,
    "passed": {"app": "synced"} | _STRICT,
    "overridden": {"app": "job"} | _STRICT,
    "expired": {"app": "short"} | _STRICT,
    "abandoned": {"app": "job"},
    "gone": {"app": "runner"},
    "scaled-down": {"app": "runner"},
    "paused": {"app": "job"},
    "paused-young": _YOUNG,
}
_PAUSED_PODS = ("paused", "paused-young")


class _ProbeHandler(BaseHTTPRequestHandler):
    def do_GET(self):
        passes = self.path in self.server.passing_paths
        self.send_response(HTTPStatus.OK if passes else HTTPStatus.SERVICE_UNAVAILABLE)
        self.end_headers()

    def log_message(self, *_):
        """Keep the recorder's output quiet."""


@contextmanager
def probe_endpoint():
    """Serve the pods' probes. A path gets a 503 until it is in the server's ``passing_paths``."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _ProbeHandler) as server:
        server.passing_paths = set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


class Holds(Scene):
    def __init__(self, cluster, endpoint):
        super().__init__(cluster)
        self._endpoint = endpoint
        self.container = self.container | {"ports": [{"containerPort": endpoint.server_port}]}
        self._create_policies()
        for pod, labels in _LABELS.items():
            self.add_node(pod)
            self.run_pod(pod, pod, labels=BUSY | labels)
        self.add_node("responding")
        self.run_pod("responding", "responding", FIRST)
        self.create_closed_budget("strict", _STRICT)

    def _create_policies(self):
        def until(path):
            probe = {"path": path, "port": self._endpoint.server_port}
            return {"atMost": "30m", "until": {"httpGet": probe}}

        waits = {
            "job": {"atMost": "6h"},
            "runner": {"atMost": "4h", "while": {"matchLabels": BUSY}},
            "short": {"atMost": "3s"},
            "store": until("/safe-to-evict"),
            "synced": until("/ready"),
        }
        for app, wait in waits.items():
            self.create_policy(app, {"matchLabels": {"app": app}}, wait)
            self.wait_until_policy_applies({"app": app})
        wait = {"atMost": "2h", "minAge": "1h"}
        self.create_policy("young", {"matchLabels": _YOUNG}, wait, kind="ClusterResponderPolicy")
        self.wait_until_policy_applies(_YOUNG)

    def drain(self):
        self._start_holds()
        self._release_holds()
        self._pause_scale_downs()
        self._change_running_holds()

    def _start_holds(self):
        for pod in _LABELS:
            if pod == "requested":
                self.request(self.get("pods", pod), "drain")
                self.wait_for_phase(pod, "Waiting")
                continue
            if pod in ("scaled-down", *_PAUSED_PODS):
                self.taint(pod, CANDIDATE, TO_BE_DELETED)
            else:
                self.cordon(pod)
            self.call_until_denied(pod, _HELD)
        self.cordon("responding")
        self.call_until_denied("responding", FIRST)
        self.eviction("pod-1-responding")

    def _release_holds(self):
        self._endpoint.passing_paths.add("/ready")
        self.finish_work("released")
        uid = self.get("pods", "overridden")["metadata"]["uid"]
        override = {"metadata": {"annotations": {"usher.dev/release": "true"}}}
        self.patch(f"{self.holds_path}/{uid}", override)
        for pod in ("released", "overridden", "expired", "passed"):
            self.call_until_denied(pod, REFUSED_BY_PDB)
            self.wait_for_phase(pod, "Released")
        self.finish_work("gone")
        self.call_until_gone("gone")

    def _pause_scale_downs(self):
        self.wait_for_annotations(_PAUSED_PODS)
        for node in _PAUSED_PODS:
            self.taint(node)  # the autoscaler drops its taints
        eventually(
            lambda: all(self.taints(node) == [PAUSED] for node in _PAUSED_PODS),
            "the paused nodes have Usher's taint",
        )

    def _change_running_holds(self):
        self.cordon("abandoned", unschedulable=False)
        self.wait_for_phase("abandoned", "Abandoned")

        silent = {"type": "Ready", "status": "Unknown", "lastTransitionTime": now_timestamp()}
        path = f"/api/v1/nodes/{self.real('not-ready')}/status"
        self.patch(path, {"status": {"conditions": [silent]}})
        self.call_until_denied("not-ready", _HELD)
        self.wait_for_hold("not-ready", lambda status: "nodeNotReadyTime" in status)

        self.finish_work("met")
        self.wait_for_hold("met", lambda status: "metTime" in str(status["clocks"]))
