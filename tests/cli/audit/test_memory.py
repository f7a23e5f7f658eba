"""``usher audit`` keeps findings, and no objects."""

import json
import os
import subprocess
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from typing import Any, Final
from urllib.parse import parse_qs, urlsplit

import pytest

from tests.builders.served_objects import Document
from tests.cli.conftest import measured
from tests.controller.memory import eviction, pod, request
from tests.needs import needs_linux

pytestmark = pytest.mark.slow

MOST_MIB: Final = 150


def ended(number: int) -> Document:
    """A finished, valid Eviction."""
    made = eviction(number)
    for report in made["status"]["responders"]:
        report["completionTime"] = report["startTime"]
    return made


_MAKE: Final = {
    "evictions": (ended, 5_000),
    "evictionrequests": (request, 5_000),
    "pods": (pod, 5_000),
}


class Pages(BaseHTTPRequestHandler):
    """Serves lists of made-up objects as an API server does."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        make, number = _MAKE.get(url.path.rpartition("/")[2], (pod, 0))
        query = {name: int(values[0]) for name, values in parse_qs(url.query).items()}
        first = query.get("continue", 0)
        last = min(first + query.get("limit", 0), number)
        more = {"continue": str(last)} if last < number else {}
        answer: Any = {"metadata": more, "items": [make(each) for each in range(first, last)]}
        body = json.dumps(answer).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        """Log nothing."""


class Server(ThreadingHTTPServer):
    def handle_error(self, *_: object) -> None:
        """Ignore clients that disconnect early."""


@pytest.fixture
def kubeconfig(tmp_path: Path) -> Iterator[Path]:
    with Server(("127.0.0.1", 0), Pages) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        cluster = {"server": f"http://127.0.0.1:{server.server_port}"}
        context = {"cluster": "it", "user": "me"}
        config = {
            "current-context": "it",
            "contexts": [{"name": "it", "context": context}],
            "clusters": [{"name": "it", "cluster": cluster}],
            "users": [{"name": "me", "user": {}}],
        }
        path = tmp_path / "kubeconfig"
        path.write_text(json.dumps(config), encoding="utf-8")
        yield path
        server.shutdown()


@needs_linux("/proc")
def test_memory_is_bounded(kubeconfig: Path) -> None:
    run = subprocess.run(
        measured("audit", "--kubeconfig", str(kubeconfig)),
        capture_output=True,
        text=True,
        check=False,
        env=os.environ,
    )
    assert "10000 objects: 0 errors" in run.stdout, run.stderr
    peak = int(run.stderr.split()[-1]) / 1024
    print(f"{peak:.0f} MiB for {run.stdout.splitlines()[-1]}")
    assert peak <= MOST_MIB
