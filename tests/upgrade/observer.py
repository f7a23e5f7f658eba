"""Judges an upgrade by its pods, PDBs, Events and the clients' output. It imports nothing of Usher.

1. Usher evicts no pod that the client would not have evicted.
2. A protected pod is not evicted while its protection holds, unless Usher says so.
3. No workload falls below its PDB, and no pod is left out of service.
4. The limit that Usher shows is the limit that applies.
5. Usher does not harm what it does not protect.
"""

import json
import math
import re
import socket
import ssl
import threading
import time
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta
from http.client import HTTPException, HTTPSConnection

RESPONDER = "db.example.com/failover"
STARTED = "example.com/responder-started"
DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
SKIPPED = "example.com/not-drained"
"""The label of the pods that the drains' ``--pod-selector`` leaves out."""
STUCK_SECONDS = 10
"""``atMost`` of the Job that never ends. No other limit is ever reached."""
_KUBECTL_RETRY_SECONDS = 5
_IN_FLIGHT_SECONDS = 2
"""A removal may have been decided just before the pod started, or became busy again."""
_LIMIT = re.compile(r"until (\d{4}-\d\d-\d\dT[\d:]+Z) at most")


def name(pod):
    return pod["metadata"]["name"]


def label(pod, key):
    return pod["metadata"].get("labels", {}).get(key)


def annotation(pod, key):
    return pod["metadata"].get("annotations", {}).get(key)


def node(pod):
    return pod["spec"].get("nodeName")


def is_running(pod):
    return pod["status"]["phase"] == "Running"


def has_condition(pod, kind):
    conditions = pod["status"].get("conditions", ())
    return any((each["type"], each["status"]) == (kind, "True") for each in conditions)


def is_ready(pod):
    return has_condition(pod, "Ready")


def is_protected(pod):
    is_busy = label(pod, "busy") or annotation(pod, DO_NOT_DISRUPT) or label(pod, "app") == "job"
    return is_running(pod) and bool(is_busy)


def min_available(pdb, replicas):
    """What a PDB promises for a workload with the number of replicas that its owner chose."""
    ((field, value),) = ((k, v) for k, v in pdb["spec"].items() if k.endswith("vailable"))
    count = value if isinstance(value, int) else math.ceil(int(value[:-1]) * replicas / 100)
    return count if field == "minAvailable" else replicas - count


class Observer:
    """Follows one watch of a namespace's pods, so it sees every state in the API server's order."""

    def __init__(self):
        self.pods = {}
        """Undeleted pods by UID. The dict is replaced as a whole, so threads may read it."""
        self.minimums = {}
        """By ``app`` label, how many pods must be ready."""
        self.drained = set()
        """The nodes that a client is draining."""
        self.removed = {}
        self.violations = []
        self.timeline = []
        self._originals = set()
        self._protected_since = {}
        self._unguarded_until = {}
        """For a pod that started during its node's drain. The gate admits a Pending pod."""
        self._began = time.monotonic()

    @contextmanager
    def watching(self, plane, path):
        tls = ssl.create_default_context(cafile=plane.ca_file)
        connection = HTTPSConnection("127.0.0.1", plane.port, context=tls)
        headers = {"Authorization": f"Bearer {plane.token()}"}
        connection.request("GET", f"{path}?watch=1&resourceVersion=0", headers=headers)
        response = connection.getresponse()

        def follow():
            with suppress(OSError, HTTPException, json.JSONDecodeError):
                for event in map(json.loads, response):
                    self._see(event["object"], is_gone=event["type"] == "DELETED")

        thread = threading.Thread(target=follow)
        thread.start()
        try:
            yield
            assert thread.is_alive(), "the watch has ended early"
        finally:
            socket.socket.shutdown(connection.sock, socket.SHUT_RDWR)
            thread.join()
            response.close()
            connection.close()

    def of(self, app):
        return [pod for pod in self.pods.values() if label(pod, "app") == app]

    def ready(self, app):
        return sum(map(is_ready, self.of(app)))

    def note(self, text):
        self.timeline.append(f"{time.monotonic() - self._began:6.1f} {text}")

    def begin(self, nodes):
        self.drained, self._originals = set(nodes), set(self.pods)
        self.note(f"draining {', '.join(nodes)}")

    def _violation(self, invariant, text):
        self.violations.append((invariant, text))
        self.note(f"VIOLATION of {invariant}: {text}")

    def _see(self, pod, *, is_gone):
        uid, now = pod["metadata"]["uid"], time.monotonic()
        if uid in self.removed:
            return
        old = self.pods.get(uid)
        is_removed = is_gone or "deletionTimestamp" in pod["metadata"]
        self.pods = {
            k: v for k, v in (self.pods | {uid: pod}).items() if k != uid or not is_removed
        }
        if is_removed or not old or _state(old) != _state(pod):
            self.note(f"{name(pod)} {_state(pod)}{' REMOVED' * is_removed}")
        if not is_protected(pod):
            self._protected_since.pop(uid, None)
        elif uid not in self._protected_since:
            is_again = old and is_running(old)
            self._protected_since[uid] = now + (_IN_FLIGHT_SECONDS if is_again else 0)
        if old and not is_running(old) and is_running(pod) and node(pod) in self.drained:
            self._unguarded_until[uid] = now + _IN_FLIGHT_SECONDS
        is_guarded = now >= self._unguarded_until.get(uid, now)
        is_held = is_guarded and now >= self._protected_since.get(uid, math.inf)

        if old and annotation(pod, STARTED) and not annotation(old, STARTED):
            self._check_disruption(pod, "got its responder's turn", is_held=is_held)
        if is_removed:
            self.removed[uid] = pod
            # Surge may remove a replacement that is no longer needed.
            is_surplus = uid not in self._originals and label(pod, "usher.dev/surge")
            is_allowed = is_surplus and not has_condition(pod, "DisruptionTarget")
            self._check_disruption(pod, "was removed", is_held=is_held, is_allowed=is_allowed)
            needs_turn = is_guarded and label(pod, "responder") and is_running(pod)
            if needs_turn and not annotation(pod, STARTED):
                self._violation(2, f"{name(pod)} was removed before its responder's turn")
        app = label(pod, "app")
        is_lost = old and is_ready(old) and (is_removed or not is_ready(pod))
        if is_lost and self.ready(app) < self.minimums.get(app, 0):
            # The store has no PDB: only its endpoint protects it.
            invariant = 2 if app == "store" else 3
            self._violation(invariant, f"{name(pod)} left {app} with {self.ready(app)} ready pods")

    def _check_disruption(self, pod, what, *, is_held, is_allowed=False):
        if label(pod, SKIPPED) or not (is_allowed or node(pod) in self.drained):
            self._violation(1, f"{name(pod)} {what}, although no client evicts it")
        if is_held:
            self._violation(2, f"{name(pod)} {what} while it was protected")

    def check_drained(self, pods):
        for pod in pods:
            if node(pod) in self.drained and is_running(pod) and not label(pod, SKIPPED):
                self._violation(3, f"{name(pod)} is left on a drained node")

    def check_reports(self, outputs, events):
        """Check what the clients printed and what the Events say, once the drains have ended."""
        lines = [line for output in outputs for line in output.splitlines()]
        warned = {(e["reason"], e["involvedObject"].get("uid")) for e in events}
        for uid, pod in self.removed.items():
            own = [line for line in lines if re.search(rf"\b{name(pod)}\b", line)]
            if label(pod, "app") == "stuck" and is_running(pod):
                self._check_limit(pod, own)
                if ("EvictionWaitExpired", uid) not in warned:
                    self._violation(2, f"no Event says that {name(pod)} lost its protection")
            if label(pod, "app") == "web" and any("denied the request" in line for line in own):
                self._violation(5, f"the eviction of the unprotected {name(pod)} was denied")

    def _check_limit(self, pod, lines):
        shown = {limit for line in lines for limit in _LIMIT.findall(line)}
        if len(shown) != 1:
            self._violation(4, f"the clients showed the limits {sorted(shown)} for {name(pod)}")
            return
        grace = timedelta(seconds=pod["metadata"]["deletionGracePeriodSeconds"])
        removed = datetime.fromisoformat(pod["metadata"]["deletionTimestamp"]) - grace
        # Timestamps have whole seconds, and Usher estimates the API server's clock.
        if removed < datetime.fromisoformat(*shown) - timedelta(seconds=1):
            self._violation(4, f"{name(pod)} was removed at {removed}, before its limit {shown}")
        # A slow machine only makes kubectl's calls fewer. A restarted kubectl adds one.
        denials = sum("denied the request" in line and "at most" in line for line in lines)
        if denials > STUCK_SECONDS / _KUBECTL_RETRY_SECONDS + 2:
            self._violation(4, f"{name(pod)} was held for {denials} calls, past its limit {shown}")

    def leftovers(self, replicas):
        """Describe what differs from the state before the upgrade. ``replicas`` is by app."""
        found = [
            f"{app} has {len(self.of(app))} pods, of which {self.ready(app)} are ready"
            for app, count in replicas.items()
            if not len(self.of(app)) == self.ready(app) == count
        ]
        marks = (STARTED, "controller.kubernetes.io/pod-deletion-cost")
        pods = self.pods.values()
        return found + [f"{name(p)} has {key}" for p in pods for key in marks if annotation(p, key)]


def _state(pod):
    words = (
        node(pod) or "unscheduled",
        "Ready" if is_ready(pod) else pod["status"]["phase"],
        "protected" * is_protected(pod),
        "responding" * bool(annotation(pod, STARTED)),
    )
    return " ".join(filter(None, words))
