"""A stand-in for a Service or a load balancer: one address that forwards to its backends."""

import itertools
import selectors
import socket
import socketserver
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

_HOST: Final = "127.0.0.1"
_CHUNK: Final = 65536


class Service:
    """Forwards connections on :attr:`port`; open ones stay where they are, as in a cluster."""

    def __init__(self, server: socketserver.ThreadingTCPServer) -> None:
        self.port: int = server.server_address[1]
        self.backends: list[int] = []
        """The ports that new connections lead to, in turn."""
        self._connections = itertools.count()

    def next_backend(self) -> int:
        backends = self.backends
        return backends[next(self._connections) % len(backends)]


@contextmanager
def running_service(port: int = 0) -> Iterator[Service]:
    """A service without a backend yet."""

    class Forward(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            if not service.backends:
                return
            address = (_HOST, service.next_backend())
            with suppress(OSError), socket.create_connection(address) as backend:
                _pump(self.request, backend)

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = True
        daemon_threads = True
        block_on_close = False
        request_queue_size = 128

    with Server((_HOST, port), Forward) as server:
        service = Service(server)
        thread = threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True)
        thread.start()
        try:
            yield service
        finally:
            server.shutdown()
            thread.join()


def _pump(client: socket.socket, backend: socket.socket) -> None:
    """Copy both ways until both sides have closed."""
    other = {client: backend, backend: client}
    with selectors.DefaultSelector() as selector:
        for each in other:
            selector.register(each, selectors.EVENT_READ)
        while selector.get_map():
            for key, _ in selector.select():
                source = key.fileobj
                assert isinstance(source, socket.socket)
                data = source.recv(_CHUNK)
                if data:
                    other[source].sendall(data)
                else:
                    selector.unregister(source)
                    other[source].shutdown(socket.SHUT_WR)
