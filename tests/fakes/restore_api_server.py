"""An HTTP server that answers ``usher export`` and ``usher restore`` with scripted statuses."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import yaml


class _Api(BaseHTTPRequestHandler):
    """An API server that fails as it is told."""

    answers: Iterator[int]
    """The statuses of creations, one after the other."""
    list_status: int = 200
    made: list[str]

    def do_GET(self) -> None:
        self._answer(self.list_status if self.path.split("?")[0].endswith("s") else 404)

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = next(self.answers)
        if status == 201 and "dryRun" not in self.path:
            self.made.append(body["metadata"]["name"])
        self._answer(status)

    def _answer(self, status: int) -> None:
        message = {403: 'evictionrequests is forbidden: User "u" cannot create', 422: "is invalid"}
        body = {"items": [], "metadata": {}, "message": message.get(status, f"said {status}")}
        content = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def api(*statuses: int, listing: int = 200) -> Iterator[list[str]]:
    """Run an API server for the kubeconfig ``k``. Yield the names of the created objects."""
    members = {"answers": iter(statuses), "list_status": listing, "made": []}
    handler = type("Handler", (_Api,), members)
    server = ThreadingHTTPServer(("127.0.0.1", 0), handler)
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
    thread.start()
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": "c",
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        "clusters": [
            {"name": "c", "cluster": {"server": f"http://127.0.0.1:{server.server_port}"}}
        ],
        "users": [{"name": "u", "user": {"token": "secret"}}],
    }
    Path("k").write_text(yaml.safe_dump(config))
    try:
        yield handler.made
    finally:
        server.shutdown()
        thread.join()
        server.server_close()
