"""An HTTP proxy that refuses every request, as a company's proxy does for localhost."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple

VARIABLES = ("http_proxy", "https_proxy", "all_proxy", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY")


class Proxy(NamedTuple):
    url: str
    requests: list[str]
    """The first line of each request so far."""

    @property
    def environment(self) -> dict[str, str]:
        """Variables that send every request here."""
        return dict.fromkeys(VARIABLES, self.url) | {"no_proxy": "", "NO_PROXY": ""}


@contextmanager
def refusing_proxy() -> Iterator[Proxy]:
    requests: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            requests.append(self.requestline)
            self.send_error(HTTPStatus.FORBIDDEN)

        do_CONNECT = do_POST = do_GET  # noqa: N815 - the names that http.server calls

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield Proxy(f"http://127.0.0.1:{server.server_port}", requests)
        finally:
            server.shutdown()
