"""The programs that the tests run in pods: ``python apps.py CLASS [ARGUMENT ...]``.

Each answers ``GET /METHOD/ARGUMENT`` on port 8080 with the method's result as JSON.
"""

import itertools
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import urlopen


def get(service, path="", timeout=30):
    with urlopen(f"http://{service}:8080/{path}", timeout=timeout) as response:
        return json.load(response)


class Server:
    """Serves HTTP requests, and does no background work."""

    def run(self):
        """Work in the background."""

    def stop(self):
        """Prepare to exit on SIGTERM."""

    def index(self):
        return {}

    def finish(self):
        threading.Timer(1, os._exit, [0]).start()
        return {}


class SlowServer(Server):
    """Listens only 15 seconds after its start."""

    def __init__(self):
        time.sleep(15)


class ColdServer(Server):
    """Is ready some seconds after its start, or as soon as it is called at /warm-up."""

    def __init__(self, seconds):
        self._ready_at = time.monotonic() + int(seconds)

    def warm_up(self):
        self._ready_at = 0

    def index(self):
        if time.monotonic() < self._ready_at:
            raise OSError("still warming up")


class Traffic(Server):
    """Calls each Service ten times a second, over a new connection each time."""

    timeout = 30

    def __init__(self, *services):
        self._results = {service: {"served": 0, "errors": []} for service in services}

    def run(self):
        for service in self._results:
            threading.Thread(target=self._call, args=[service]).start()

    def _call(self, service):
        result = self._results[service]
        while True:
            began = time.time()
            try:
                get(service, timeout=self.timeout)
                result["served"] += 1
            except (OSError, HTTPException, ValueError) as error:  # the last two: a cut-off answer
                if result["served"]:  # before that, the Service is still being set up
                    call = {"began": began, "ended": time.time(), "error": str(error)}
                    result["errors"].append(call)
            time.sleep(0.1)

    def results(self):
        return self._results


class ImpatientTraffic(Traffic):
    """Also notices a short outage, which TCP's retransmissions can hide from a patient client."""

    timeout = 10


class SteadyTraffic(Server):
    """Calls each Service five times a second, whether or not earlier calls have been answered."""

    def __init__(self, *services):
        self._services = services
        self._calls = []

    def run(self):
        with ThreadPoolExecutor(max_workers=1000) as threads:
            while True:
                for service in self._services:
                    self._calls.append((service, threads.submit(get, service, timeout=10)))
                time.sleep(0.2)

    def failures(self):
        """Count each Service's failed calls among those that began since the last count."""
        calls, self._calls = self._calls, []
        failed = [service for service, call in calls if call.exception()]
        return {service: failed.count(service) for service in self._services}


class Writer(Server):
    """Inserts numbered rows into PostgreSQL, over a new connection each time. Needs psql."""

    def __init__(self):
        self._commits = []

    def run(self):
        for row in itertools.count():
            with suppress(subprocess.SubprocessError):
                self._execute(f"INSERT INTO rows VALUES ({row})")
                self._commits.append({"row": row, "time": time.time()})
            time.sleep(0.25)

    def _execute(self, statement):
        # The timeout kills psql. If psql canceled the statement instead, PostgreSQL would stop
        # waiting for the standby and acknowledge the row.
        command = ["psql", "--no-psqlrc", "--tuples-only", "--command", statement]
        return subprocess.check_output(command, text=True, timeout=10)

    def commits(self):
        return self._commits

    def lost_rows(self):
        acknowledged = {each["row"] for each in self._commits}
        stored = {int(row) for row in self._execute("SELECT id FROM rows").split()}
        return sorted(acknowledged - stored)


class Coordinator(Server):
    """Tracks which members of a store are away or catching up, and the most at one time."""

    def __init__(self):
        self._missing = {f"store-{number}" for number in range(3)}
        self._worst = 0
        self._is_paused = False

    def pause(self):
        """Let no member finish catching up until ``resume``."""
        self._is_paused = True

    def resume(self):
        self._is_paused = False

    def leave(self, member):
        self._missing.add(member)
        self._worst = max(self._worst, len(self._missing))

    def catch_up(self, member):
        if not self._is_paused:
            self._missing.discard(member)
        return not self._is_paused

    def state(self):
        return {"missing": sorted(self._missing), "worst": self._worst}


class Member(Server):
    """A member of a replicated store. It is Ready at once, long before it has caught up."""

    def run(self):
        while True:
            time.sleep(3)
            with suppress(OSError):
                if get("coordinator", f"catch-up/{socket.gethostname()}"):
                    return

    def stop(self):
        get("coordinator", f"leave/{socket.gethostname()}")

    def safe_to_evict(self):
        if missing := get("coordinator", "state")["missing"]:
            raise OSError(f"waiting for {missing}")


class KubeletSwitch(Server):
    """Stops and continues the kubelet of its node. Needs root and the node's PID namespace."""

    def __init__(self):
        (self._pid,) = self._kubelets()

    def _kubelets(self):
        for name in Path("/proc").glob("[0-9]*/comm"):
            with suppress(OSError):
                if name.read_text() == "kubelet\n":
                    yield int(name.parent.name)

    def off(self):
        os.kill(self._pid, signal.SIGSTOP)

    def on(self):
        os.kill(self._pid, signal.SIGCONT)


def main(app):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            method, *arguments = self.path[1:].split("/")
            try:
                status, body = 200, getattr(app, method.replace("-", "_") or "index")(*arguments)
            except OSError as error:
                status, body = 503, str(error)
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(json.dumps(body).encode())

    def terminate(*_):
        try:
            app.stop()
        finally:
            os._exit(143)

    signal.signal(signal.SIGTERM, terminate)
    threading.Thread(target=app.run).start()
    ThreadingHTTPServer(("", 8080), Handler).serve_forever()


if __name__ == "__main__":
    main(globals()[sys.argv[1]](*sys.argv[2:]))
