"""Records from watches when each workload has no ready pod, and which limit each hold shows."""

import http.client
import json
import socket
import ssl
import threading
import time
import uuid
from collections import defaultdict
from contextlib import contextmanager, suppress
from datetime import datetime

from tests.controller.add_ons.surge.bed import is_ready
from tests.e2e.waiting import eventually

_MARKER = "test.usher.dev/marker"


@contextmanager
def watching(plane, path, on_event):
    """Call ``on_event(type, object)`` from a thread, starting with the objects that exist."""
    tls = ssl.create_default_context(cafile=str(plane.ca_file))
    connection = http.client.HTTPSConnection("127.0.0.1", plane.port, context=tls)
    headers = {"Authorization": f"Bearer {plane.token()}"}
    connection.request("GET", f"{path}?watch=1", headers=headers)
    response = connection.getresponse()
    assert response.status == 200, response.read()

    def follow():
        with suppress(OSError, http.client.HTTPException):
            for line in response:
                event = json.loads(line)
                on_event(event["type"], event["object"])

    thread = threading.Thread(target=follow)
    thread.start()
    try:
        yield
        assert thread.is_alive(), f"the watch of {path} ended early"
    finally:
        # SSLSocket.shutdown would drop the TLS state under the reading thread.
        socket.socket.shutdown(connection.sock, socket.SHUT_RDWR)
        thread.join()
        connection.close()


class History:
    """What has happened to a pool's pods. Workloads are named by their label ``app``."""

    def __init__(self, pods):
        self._ready = defaultdict(set)
        for pod in filter(is_ready, pods):
            self._ready[app_of(pod)].add(pod["metadata"]["uid"])
        self._down_since = {}
        self._past_downtime = defaultdict(float)
        self._markers = set()
        self.fewest_ready = {app: len(ready) for app, ready in self._ready.items()}
        self.deletion_times = {}
        """By pod UID, when the watch first showed the pod as terminating."""
        self.last_deletions = {}
        """By node and workload, the latest of those times."""
        self.hold_starts = defaultdict(set)
        """By pod UID, each start time that its EvictionHold has shown."""
        self.hold_limits = defaultdict(set)
        """By pod UID, each limit that its EvictionHold has shown."""

    @property
    def went_down(self):
        return {app for app, count in self.fewest_ready.items() if count == 0}

    def seconds_down(self, app):
        now = time.time()
        return self._past_downtime[app] + now - self._down_since.get(app, now)

    def on_pod(self, event, pod):
        app, metadata, now = app_of(pod), pod["metadata"], time.time()
        ready = self._ready[app]
        if event != "DELETED" and is_ready(pod):
            ready.add(metadata["uid"])
        else:
            ready.discard(metadata["uid"])
        if event == "DELETED" or "deletionTimestamp" in metadata:
            deleted = self.deletion_times.setdefault(metadata["uid"], now)
            place = pod["spec"].get("nodeName"), app
            self.last_deletions[place] = max(deleted, self.last_deletions.get(place, 0))
        self.fewest_ready[app] = min(self.fewest_ready[app], len(ready))
        if ready:
            self._past_downtime[app] += now - self._down_since.pop(app, now)
        else:
            self._down_since.setdefault(app, now)
        self._markers.add(metadata.get("annotations", {}).get(_MARKER))

    def on_hold(self, _event, hold):
        uid, status = hold["spec"]["pod"]["uid"], hold.get("status", {})
        for clock in status.get("clocks", {}).get("policies", ()):
            self.hold_starts[uid].add(datetime.fromisoformat(clock["startTime"]).timestamp())
        if limit := status.get("limitTime"):
            self.hold_limits[uid].add(datetime.fromisoformat(limit).timestamp())

    def catch_up(self, pool, app):
        """Return when the watch has delivered every pod event so far. ``app`` must be settled."""
        marker = uuid.uuid4().hex
        pool.patch_pods(app, {"annotations": {_MARKER: marker}})
        eventually(lambda: marker in self._markers, "the watch has caught up")


def app_of(pod):
    return pod["metadata"]["labels"]["app"]


@contextmanager
def recording(pool):
    history, plane = History(pool.pods()), pool.cluster.plane
    holds = f"/apis/usher.dev/v1alpha1/namespaces/{pool.namespace}/evictionholds"
    with (
        watching(plane, pool.path("pods"), history.on_pod),
        watching(plane, holds, history.on_hold),
    ):
        yield history
