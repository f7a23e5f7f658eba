"""``ControlPlane``: one etcd and one kube-apiserver, from start to clean-up, and on demand more."""

import atexit
import json
import os
import shutil
import socket
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from pathlib import Path
from types import TracebackType
from typing import Any, Self

from tools.binaries import binary_path
from tools.controlplane import parts
from tools.controlplane.client import ApiClient, Body
from tools.controlplane.commands import (
    ApiserverOptions,
    apiserver_arguments,
    audit_policy,
    environment,
    etcd_arguments,
    restricted_admission,
)
from tools.controlplane.credentials import Credentials, issue_credentials
from tools.controlplane.identities import IDENTITIES, SUPERUSER, token_file_lines
from tools.controlplane.kubeconfig import render_kubeconfig
from tools.controlplane.mode import Mode
from tools.controlplane.ports import HOST, PORT_ATTEMPTS, PORT_TAKEN, free_port
from tools.controlplane.process import ChildProcess, ProcessError, wait_until


class ControlPlane:
    """A throwaway control plane on loopback.

    >>> with ControlPlane(Mode.NATIVE) as plane:
    ...     print(plane.kubectl("get", "evictions", "-A").stdout)

    Programs are built on the first use (see ``build``). Nothing outlives the ``with`` block; when
    the tests are killed no process does.
    """

    def __init__(  # noqa: PLR0913 - independent keyword options
        self,
        mode: Mode = Mode.NATIVE,
        *,
        port: int | None = None,
        audit: bool = False,
        audit_bodies: bool = True,
        workloads: bool = False,
        real_pods: bool = False,
        hardened: bool = False,
        restricted: bool = False,
        feature_gates: Mapping[str, bool] | None = None,
        extra_arguments: Sequence[str] = (),
    ) -> None:
        """Prepare a plane; ``start`` or ``with`` starts it.

        ``port`` fixes the API server's port; ``audit`` keeps an audit log, with bodies unless
        ``audit_bodies`` is off; ``workloads`` enables the controllers of Deployments, StatefulSets,
        Jobs and Services; ``real_pods`` gives pods service account tokens, for a kubelet that runs
        them; ``feature_gates`` are set on top of the mode's; ``extra_arguments`` go to
        kube-apiserver.

        With ``hardened``, ``admin`` is only bound to ``cluster-admin``, and changing an owner
        reference needs permissions. ``restricted`` enforces that level of Pod Security.
        """
        self.mode = mode
        self._port = port
        self._audit = audit
        self._audit_bodies = audit_bodies
        self._audit_read: tuple[int, tuple[dict[str, Any], ...]] = (0, ())
        self._workloads = workloads
        self._real_pods = real_pods
        self._hardened = hardened
        self._restricted = restricted
        self._extra_arguments = tuple(extra_arguments)
        self._feature_gates = dict(feature_gates or {})
        self.etcd_port = 0
        """Where etcd serves plain HTTP on loopback; 0 before the start."""
        self._folder: Path | None = None
        self._client: ApiClient | None = None
        self._etcd: ChildProcess | None = None
        self._apiserver: ChildProcess | None = None
        self._others: dict[str, ChildProcess] = {}

    # Life

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.stop()

    def start(self) -> Self:
        """Build what is missing, start both programs, return when the API is ready.

        Raises ``BuildError`` or ``ProcessError``; nothing is left running then.
        """
        # Built before anything runs: a build takes minutes and may fail.
        for name in ("etcd", "kube-apiserver", "kubectl"):
            self.binary(name)
        self._folder = Path(tempfile.mkdtemp(prefix="usher-controlplane-"))
        atexit.register(self.stop)
        try:
            self._write_files()
            self._start_etcd()
            self.start_apiserver()
            if self._hardened:
                self._bind_admin()
        except BaseException:
            self.stop()
            raise
        return self

    def stop(self) -> None:
        """Kill all programs and remove every file. Does nothing twice."""
        for process in self._processes():
            process.stop(patience=0)  # nothing to save: the data goes with them
        self._others.clear()
        self._audit_read = (0, ())
        self._apiserver = self._etcd = self._client = None
        if self._folder is not None:
            shutil.rmtree(self._folder, ignore_errors=True)
            self._folder = None
        atexit.unregister(self.stop)

    def start_apiserver(self) -> None:
        """Start the API server alone, on the port and data it had before."""
        chosen = self._port
        for attempt in range(1, PORT_ATTEMPTS + 1):
            self._port = chosen or free_port()
            try:
                self._start_apiserver_once()
            except ProcessError as error:
                self.stop_apiserver()
                is_race = PORT_TAKEN in str(error) and chosen is None
                if not is_race or attempt == PORT_ATTEMPTS:
                    self._port = chosen
                    raise
            else:
                return

    def stop_apiserver(self) -> None:
        """Stop the API server alone; etcd and its data stay."""
        if self._apiserver is not None:
            self._apiserver.stop()
            self._apiserver = None

    def restart_apiserver(
        self,
        *,
        mode: Mode | None = None,
        feature_gates: Mapping[str, bool] | None = None,
        extra_arguments: Sequence[str] | None = None,
    ) -> None:
        """Stop and start the API server on the same port and data.

        ``mode`` switches release and built-in API, as an upgrade of a cluster would;
        ``feature_gates`` are set on top of the mode's; ``extra_arguments`` replace the former
        ones. What is not given stays as it is.
        """
        self.stop_apiserver()
        if mode is not None:
            self.mode = mode
        if feature_gates is not None:
            self._feature_gates = dict(feature_gates)
        if extra_arguments is not None:
            self._extra_arguments = tuple(extra_arguments)
        # Another mode serves other resources; kubectl would remember the old ones for hours.
        shutil.rmtree(self.folder / "home", ignore_errors=True)
        self.start_apiserver()

    def apiserver_command(self, port: int) -> list[str]:
        """Return the command line of an API server with this plane's etcd and credentials."""
        options = ApiserverOptions(
            port=port,
            etcd_url=f"http://{HOST}:{self.etcd_port}",
            credentials=Credentials.in_folder(self.folder),
            token_file=self.folder / "tokens.csv",
            feature_gates={**self.mode.feature_gates, **self._feature_gates},
            runtime_config=self.mode.runtime_config,
            audit_policy=self.folder / "audit-policy.json" if self._audit else None,
            audit_log=self._audit_log if self._audit else None,
            workloads=self._workloads,
            real_pods=self._real_pods,
            extra_arguments=self._extra_arguments,
            hardened=self._hardened,
            admission_configuration=self.folder / "admission.json" if self._restricted else None,
        )
        return [str(binary_path(self.mode.apiserver)), *apiserver_arguments(options)]

    def back_up_etcd(self, snapshot: Path) -> None:
        """Write a snapshot of the running etcd to a file."""
        self._etcdctl(f"--endpoints={HOST}:{self.etcd_port}", "snapshot", "save", str(snapshot))

    def restore_etcd(self, snapshot: Path) -> None:
        """Restart etcd from a snapshot, on a new port. Stop every API server first."""
        if self._etcd is not None:
            self._etcd.stop(patience=0)
        data = self.folder / "etcd"
        shutil.rmtree(data)
        self._etcdctl("snapshot", "restore", str(snapshot), f"--data-dir={data}")
        self._start_etcd()

    def start_controller_manager(self, *flags: str) -> None:
        """Start garbage collectors, disruption and namespace controller, until ``stop``.

        With ``workloads`` also those of Deployments, StatefulSets, Jobs and Services.

        What they are to collect should be served by then: what comes later is found twice a
        minute only.
        """
        keys = Credentials.in_folder(self.folder)
        kubeconfig = self.kubeconfig("system:kube-controller-manager")
        program = self.binary("kube-controller-manager")
        self._start_part(
            parts.controller_manager(program, kubeconfig, keys, *flags, workloads=self._workloads)
        )

    def stop_controller_manager(self) -> None:
        """Stop the controller manager alone."""
        self._others.pop("kube-controller-manager").stop(patience=0)

    def start_scheduler(self, name: str = "kube-scheduler") -> None:
        """Start kube-scheduler, until ``stop``. Needs ``workloads``, or nodes stay tainted."""
        self._start_part(
            parts.scheduler(name, self.kubeconfig(), Credentials.in_folder(self.folder))
        )

    def start_kubelet(self, *nodes: str) -> None:
        """Start the fake kubelet of all nodes, until ``stop``, and create the named nodes."""
        keys = Credentials.in_folder(self.folder)
        self._start_part(parts.kubelet(self.kubeconfig(), keys, self.folder))
        for node in nodes:
            self.add_node(node)

    def stop_kubelet(self) -> None:
        """Stop the fake kubelet alone."""
        self._others.pop("kubelet").stop(patience=0)

    def add_node(
        self,
        name: str,
        *,
        zone: str | None = None,
        labels: Mapping[str, str] | None = None,
        capacity: Mapping[str, str] | None = None,
        unschedulable: bool = False,
    ) -> None:
        """Create a node. The fake kubelet makes it Ready and fills in the remaining capacity."""
        topology = {"kubernetes.io/hostname": name}
        if zone:
            topology["topology.kubernetes.io/zone"] = zone
        node = {
            "metadata": {"name": name, "labels": {**topology, **(labels or {})}},
            "spec": {"unschedulable": unschedulable},
            "status": {"capacity": dict(capacity or {})},
        }
        status, answer = self.request("POST", "/api/v1/nodes", node)
        if status != HTTPStatus.CREATED:
            raise ProcessError(f"cannot create node {name}: {answer}")

    # Addresses and identities

    @property
    def folder(self) -> Path:
        """Temporary folder of the plane; gone after ``stop``."""
        if self._folder is None:
            raise ProcessError("the control plane is not running")
        return self._folder

    @property
    def port(self) -> int:
        """Port of the API server on loopback."""
        if self._port is None:
            raise ProcessError("the control plane is not running")
        return self._port

    @property
    def url(self) -> str:
        """Base URL of the API server."""
        return f"https://{HOST}:{self.port}"

    @property
    def ca_file(self) -> Path:
        """CA certificate that signed the API server's certificate (PEM)."""
        return Credentials.in_folder(self.folder).ca_certificate

    def binary(self, program: str) -> Path:
        """Return the executable of this plane's release, such as its ``kubectl``."""
        return binary_path(self.mode.binary(program))

    def token(self, identity: str = "admin") -> str:
        """Bearer token of ``identity``, a user name in ``IDENTITIES``."""
        return IDENTITIES[identity].token

    def kubeconfig(self, identity: str = "admin") -> Path:
        """Path of a kubeconfig for ``identity``, a user name in ``IDENTITIES``."""
        path = self.folder / f"{identity.replace(':', '-')}.kubeconfig"
        if not path.exists():
            path.touch(mode=0o600)
            path.write_text(render_kubeconfig(self.url, self.ca_file, IDENTITIES[identity]))
        return path

    def pids(self) -> dict[str, int]:
        """Return the process ids of the running programs by name, for measurements."""
        return {
            process.name: process.pid for process in self._processes() if process.pid is not None
        }

    # Use

    def kubectl(
        self,
        *arguments: str,
        identity: str = "admin",
        stdin: str | None = None,
        check: bool = False,
    ) -> subprocess.CompletedProcess[str]:
        """Run kubectl as ``identity``; with ``check`` a failure raises ``CalledProcessError``."""
        # A home of its own keeps its caches and preferences apart from the user's.
        home = self.folder / "home"
        home.mkdir(exist_ok=True)
        environment = {
            **os.environ,
            "HOME": str(home),
            "KUBECONFIG": str(self.kubeconfig(identity)),
        }
        return subprocess.run(
            [self.binary("kubectl"), *arguments],
            env=environment,
            input=stdin if stdin is not None else "",
            capture_output=True,
            text=True,
            check=check,
        )

    def request(
        self,
        method: str,
        path: str,
        body: Body = None,
        identity: str = "admin",
        content_type: str = "application/json",
    ) -> tuple[int, Any]:
        """Send one request as ``identity``; return status and parsed JSON (or text).

        ``path`` may carry a query. For a patch, ``content_type`` names its kind. Raises
        ``OSError`` when the API server does not answer.
        """
        if self._client is None:
            raise ProcessError("the API server is not running")
        return self._client.request(
            method, path, body, token=self.token(identity), content_type=content_type
        )

    def audit_events(self) -> list[dict[str, Any]]:
        """Return the audit log so far, oldest first; empty without ``audit``."""
        path = self._audit_log
        if not path.exists():
            return []
        # Tests poll this, and the log grows to many megabytes: parse only the new, complete lines.
        offset, events = self._audit_read
        with path.open("rb") as log:
            log.seek(offset)
            lines = [line for line in log.read().splitlines(keepends=True) if line.endswith(b"\n")]
        events = (*events, *map(json.loads, lines))
        self._audit_read = (offset + sum(map(len, lines)), events)
        return list(events)

    def apiserver_log(self, lines: int = 100) -> str:
        """Return the last lines of kube-apiserver's log."""
        return _log_of("kube-apiserver", self.folder).tail(lines)

    # Within

    def _start_part(self, part: parts.Part) -> None:
        self._others[part.name] = parts.start(part, self.folder)

    def _processes(self) -> list[ChildProcess]:
        """All that run, in the order in which they may be killed."""
        first = (*self._others.values(), self._apiserver, self._etcd)
        return [process for process in first if process is not None]

    @property
    def _audit_log(self) -> Path:
        return self.folder / "audit.log"

    def _write_files(self) -> None:
        issue_credentials(self.folder)
        tokens = self.folder / "tokens.csv"
        tokens.touch(mode=0o600)
        tokens.write_text(token_file_lines(hardened=self._hardened))
        (self.folder / "audit-policy.json").write_text(audit_policy(bodies=self._audit_bodies))
        if self._restricted:
            (self.folder / "admission.json").write_text(restricted_admission())

    def _bind_admin(self) -> None:
        path = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
        binding = {
            "metadata": {"name": "test-bed-admin"},
            "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
            "subjects": [{"kind": "User", "name": "admin"}],
        }
        status, answer = self.request("POST", path, binding, identity=SUPERUSER)
        if status != HTTPStatus.CREATED:
            raise ProcessError(f"cannot bind admin to cluster-admin: {answer}")
        wait_until(lambda: self.request("GET", path)[0] == HTTPStatus.OK, *self._processes())

    def _start_etcd(self) -> None:
        for attempt in range(1, PORT_ATTEMPTS + 1):
            self.etcd_port = free_port()
            arguments = etcd_arguments(self.folder / "etcd", self.etcd_port, free_port())
            self._etcd = _log_of("etcd", self.folder)
            self._etcd.start([str(self.binary("etcd")), *arguments], environment())
            try:
                wait_until(self._etcd_answers, self._etcd)
            except ProcessError as error:
                if PORT_TAKEN not in str(error) or attempt == PORT_ATTEMPTS:
                    raise
            else:
                return

    def _etcdctl(self, *arguments: str) -> None:
        """Run etcdctl, which only the downloaded etcd has beside it."""
        subprocess.run([self.binary("etcd").with_name("etcdctl"), *arguments], check=True)

    def _etcd_answers(self) -> bool:
        with socket.create_connection((HOST, self.etcd_port), timeout=1):
            return True

    def _start_apiserver_once(self) -> None:
        self._client = ApiClient(HOST, self.port, self.ca_file)
        self._apiserver = _log_of("kube-apiserver", self.folder)
        self._apiserver.start(self.apiserver_command(self.port), environment())
        watched = [process for process in (self._apiserver, self._etcd) if process is not None]
        wait_until(self._apiserver_is_ready, *watched)

    def _apiserver_is_ready(self) -> bool:
        status, _ = self.request("GET", "/readyz")
        return status == 200


def _log_of(name: str, folder: Path) -> ChildProcess:
    return ChildProcess(name, folder / f"{name}.log")
