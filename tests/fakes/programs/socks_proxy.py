"""A SOCKS5 proxy (RFC 1928 and 1929) that connects every client to one port on loopback."""

import select
import socket
import threading
from contextlib import contextmanager, suppress
from socketserver import BaseRequestHandler, ThreadingTCPServer

from tests.cluster.authority import HOST

NO_LOGIN, LOGIN, NO_METHOD = 0, 2, 255
IPV4, NAME = 1, 3


class Tunnel(BaseRequestHandler):
    def handle(self):
        with suppress(OSError, IndexError):  # one side has hung up
            if not self.authenticate():
                return
            self.server.targets.append(self.read_target())
            with socket.create_connection((HOST, self.server.upstream_port)) as upstream:
                self.request.sendall(bytes([5, 0, 0, IPV4]) + bytes(6))
                relay(self.request, upstream)

    def read(self, size):
        return self.request.recv(size, socket.MSG_WAITALL)

    def read_with_length(self):
        return self.read(self.read(1)[0])

    def authenticate(self):
        self.read(1)
        method = LOGIN if self.server.login else NO_LOGIN
        if method not in self.read_with_length():
            method = NO_METHOD
        self.request.sendall(bytes([5, method]))
        if method != LOGIN:
            return method == NO_LOGIN
        self.read(1)
        login = (self.read_with_length().decode(), self.read_with_length().decode())
        self.request.sendall(bytes([1, login != self.server.login]))
        return login == self.server.login

    def read_target(self):
        kind = self.read(4)[3]
        if kind == NAME:
            host = self.read_with_length().decode()
        elif kind == IPV4:
            host = socket.inet_ntop(socket.AF_INET, self.read(4))
        else:
            host = socket.inet_ntop(socket.AF_INET6, self.read(16))
        return host, int.from_bytes(self.read(2))


def relay(first, second):
    peers = {first: second, second: first}
    while True:
        for source in select.select(peers, [], [])[0]:
            if not (data := source.recv(65536)):
                return
            peers[source].sendall(data)


class SocksProxy(ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, upstream_port, login):
        super().__init__((HOST, 0), Tunnel)
        self.upstream_port, self.login = upstream_port, login
        self.address = f"{HOST}:{self.server_address[1]}"
        self.targets = []
        """The host and port that each client asked for."""


@contextmanager
def socks_proxy(upstream_port, login=None):
    with SocksProxy(upstream_port, login) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
