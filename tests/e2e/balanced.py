"""Two API servers behind a load balancer, in place of a control plane's own."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from tests.fakes.programs.load_balancer import Service, running_service
from tools.controlplane import ControlPlane
from tools.controlplane.client import ApiClient
from tools.controlplane.commands import environment
from tools.controlplane.ports import HOST, free_port
from tools.controlplane.process import ChildProcess, wait_until


class ApiServer:
    """An API server that keeps its port when it restarts."""

    def __init__(self, plane: ControlPlane, name: str, balancer: Service) -> None:
        self.port = free_port()
        self._balancer = balancer
        self._plane = plane
        self._process = ChildProcess(name, plane.folder / f"{name}.log")

    def start(self) -> None:
        """Return when it is ready."""
        self._process.start(self._plane.apiserver_command(self.port), environment())
        wait_until(self._is_ready, self._process)

    def restart(self) -> None:
        """Restart in the plane's current mode, and get no new connection meanwhile."""
        backends = self._balancer.backends
        self._balancer.backends = [port for port in backends if port != self.port]
        self.terminate()
        self.start()
        self._balancer.backends = backends

    def terminate(self) -> None:
        """Send SIGTERM, and SIGKILL if open watches keep it running."""
        self._process.stop()

    def kill(self) -> None:
        self._process.stop(patience=0)

    def _is_ready(self) -> bool:
        client = ApiClient(HOST, self.port, self._plane.ca_file)
        status, _ = client.request("GET", "/readyz", token=self._plane.token())
        return status == 200


@contextmanager
def two_api_servers(plane: ControlPlane) -> Iterator[list[ApiServer]]:
    """Put a balancer on the plane's port, so that all of the plane's clients use it.

    It has no health check, so connections also reach a server that is down or still starting.
    """
    plane.stop_apiserver()
    with running_service(plane.port) as balancer, ExitStack() as stack:
        servers = []
        for name in ("kube-apiserver-a", "kube-apiserver-b"):
            server = ApiServer(plane, name, balancer)
            stack.callback(server.kill)
            server.start()
            servers.append(server)
            balancer.backends.append(server.port)
        yield servers
