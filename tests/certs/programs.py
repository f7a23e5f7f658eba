"""Agents and a webhook as processes, on a real API server."""

import base64
import json
import os
import signal
import sys
import uuid
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any, Final

import yaml

from certs.contents import StoreContents, decode, decode_bundle
from tests.e2e.forked import UsherProcess
from tests.e2e.waiting import eventually, repeatedly
from tools.controlplane import ControlPlane
from tools.controlplane.process import ProcessError

ROOT: Final = Path(__file__).parents[2]
HOST: Final = "127.0.0.1"
NAMESPACE: Final = "usher-system"
SECRET: Final = f"/api/v1/namespaces/{NAMESPACE}/secrets/usher-tls"
IDENTITY: Final = "controller"
"""Has the permissions of docs/certificates.md."""
_ADMISSION: Final = "/apis/admissionregistration.k8s.io/v1"
CONFIGURATIONS: Final = {
    kind: f"{_ADMISSION}/{kind}webhookconfigurations/usher" for kind in ("validating", "mutating")
}
_LABEL: Final = "usher.dev/judged"
_MERGE: Final = "application/merge-patch+json"
PLACE: Final = (
    *("--secret", f"{NAMESPACE}/usher-tls"),
    *("--validating", "usher", "--mutating", "usher"),
)
_NAMES: Final = ("--service", f"{NAMESPACE}/usher", "--name", "localhost")


_AHEAD: Final = """
import sys
from datetime import timedelta
from cluster import clock
right, ahead = clock.now, timedelta(hours=int(sys.argv.pop(1)))
clock.now = lambda: right() + ahead
from cli.main import main
main()
"""


class Program:
    """One long-running ``usher`` command."""

    def __init__(
        self, folder: Path, *arguments: str, hours_ahead: int = 0, prelude: str = ""
    ) -> None:
        """Start the command, with its clock some hours ahead or after the code ``prelude``."""
        self._process = UsherProcess(f"usher {arguments[0]}", folder / f"{uuid.uuid4()}.log")
        program = ("-c", _AHEAD, str(hours_ahead)) if hours_ahead else ("-m", "cli.main")
        if prelude:
            program = ("-c", f"{prelude}\nfrom cli.main import main\nmain()")
        command = (sys.executable, *program, *arguments, "--log-format", "json")
        self._process.start(command, os.environ)

    def log(self) -> list[dict[str, Any]]:
        complete, _, _ = self._process.log.read_text().rpartition("\n")
        return [json.loads(line) for line in complete.splitlines() if line.startswith("{")]

    def says(self, text: str) -> bool:
        return any(text in line["event"] for line in self.log())

    def line(self, event: str) -> dict[str, Any] | None:
        self._process.ensure_alive()
        return next((line for line in self.log() if line["event"] == event), None)

    def terminate(self) -> None:
        assert self._process.pid is not None
        os.kill(self._process.pid, signal.SIGTERM)

    def status(self) -> str:
        """Describe how the process exited, or return "" while it runs."""
        try:
            self._process.ensure_alive()
        except ProcessError as error:
            return str(error).partition(";")[0]
        return ""

    def kill(self) -> None:
        self._process.stop(patience=0)


class Site:
    """A control plane with webhook configurations, RBAC and a validated namespace."""

    def __init__(self, plane: ControlPlane, folder: Path) -> None:
        self.plane = plane
        self.folder = folder
        self._programs: list[Program] = []

    def call(self, method: str, path: str, body: Any = None, **more: Any) -> Any:
        status, answer = self.plane.request(method, path, body, **more)
        assert 200 <= status < 300, answer
        return answer

    def prepare(self) -> None:
        for name, labels in ((NAMESPACE, {}), ("judged", {_LABEL: "yes"})):
            body = {"metadata": {"name": name, "labels": labels}}
            self.call("POST", "/api/v1/namespaces", body)
        self.plane.kubectl("apply", "-f", "-", stdin=_permissions(), check=True)

    def reset(self, port: int = 1) -> None:
        """Recreate the configurations without CA bundles for ``port``, and delete the Secret."""
        self.plane.request("DELETE", SECRET)
        for kind, path in CONFIGURATIONS.items():
            self.plane.request("DELETE", path)
            self.call("POST", path.rpartition("/")[0], _configuration(kind, port))

    def agent(self, *flags: str, **options: Any) -> Program:
        arguments = (*PLACE, *self.as_agent(), *_NAMES, *flags)
        return self.run("certs", "agent", *arguments, **options)

    def as_agent(self) -> tuple[str, str]:
        return ("--kubeconfig", str(self.plane.kubeconfig(IDENTITY)))

    def run(self, *arguments: str, **options: Any) -> Program:
        program = Program(self.folder, *arguments, **options)
        self._programs.append(program)
        return program

    def serve(self, certs: Path, port: int) -> Program:
        eventually((certs / "tls.crt").exists, "the agent writes the pair")
        flags = ("--tls-cert", str(certs / "tls.crt"), "--tls-key", str(certs / "tls.key"))
        binds = ("--bind", HOST, "--port", str(port), "--health-bind", HOST, "--health-port", "0")
        program = self.run("serve", *flags, *binds, "--offline")
        eventually(lambda: program.line("serving"), "usher serves")
        return program

    def stop(self) -> None:
        for program in self._programs:
            program.kill()
        self._programs.clear()

    def held(self) -> StoreContents:
        """What the Secret holds."""
        status, secret = self.plane.request("GET", SECRET)
        data = secret.get("data") or {} if status == 200 else {}
        return decode({name: base64.b64decode(value) for name, value in data.items()})

    def bundles(self) -> list[set[Any]]:
        """The CAs of every webhook."""
        return [
            set(decode_bundle(base64.b64decode(hook["clientConfig"].get("caBundle", ""))))
            for path in CONFIGURATIONS.values()
            for hook in self.call("GET", path)["webhooks"]
        ]

    def agrees(self) -> bool:
        """Whether the Secret has a key pair, and every CA bundle holds its CAs."""
        held = self.held()
        return (
            held.serving is not None
            and held.issuer is not None
            and all(found == set(held.authorities) for found in self.bundles())
        )

    def overwrite(self, **data: bytes) -> None:
        content = {
            name.replace("_", "."): base64.b64encode(value).decode() for name, value in data.items()
        }
        self.call("PATCH", SECRET, {"data": content}, content_type=_MERGE)

    def store(self, **files: bytes) -> None:
        """Create the Secret."""
        data = {name: base64.b64encode(content).decode() for name, content in files.items()}
        body = {"metadata": {"name": SECRET.rpartition("/")[2]}, "data": data}
        self.call("POST", SECRET.rpartition("/")[0], {**body, "type": "kubernetes.io/tls"})

    def trust(self, authorities: bytes) -> None:
        """Put CAs into every bundle."""
        content = base64.b64encode(authorities).decode()
        for path in CONFIGURATIONS.values():
            webhooks = self.call("GET", path)["webhooks"]
            for webhook in webhooks:
                webhook["clientConfig"]["caBundle"] = content
            self.call("PATCH", path, {"webhooks": webhooks}, content_type=_MERGE)

    def empty_bundles(self) -> None:
        for path in CONFIGURATIONS.values():
            webhooks = self.call("GET", path)["webhooks"]
            for webhook in webhooks:
                del webhook["clientConfig"]["caBundle"]
            self.call("PATCH", path, {"webhooks": webhooks}, content_type=_MERGE)

    def write(self) -> str:
        """Make a write that needs the webhook. Return the error, or "" on success."""
        path = "/api/v1/namespaces/judged/configmaps?dryRun=All"
        status, answer = self.plane.request("POST", path, {"metadata": {"name": "a"}})
        return "" if status == 201 else str(answer)

    def writing(self) -> AbstractContextManager[list[str]]:
        """Write up to ten times a second during the block. Yield the results of :meth:`write`."""
        return repeatedly(self.write, 0.1)


def _permissions() -> str:
    """The example roles, and bindings for it."""
    objects = list(yaml.safe_load_all((ROOT / "examples/rbac/certs.yaml").read_bytes()))
    subject = {"kind": "User", "apiGroup": "rbac.authorization.k8s.io", "name": IDENTITY}
    for role in list(objects):
        kind = role["kind"]
        reference = {
            "apiGroup": "rbac.authorization.k8s.io",
            "kind": kind,
            "name": role["metadata"]["name"],
        }
        objects.append(
            {
                "apiVersion": role["apiVersion"],
                "kind": f"{kind}Binding",
                "metadata": role["metadata"],
                "subjects": [subject],
                "roleRef": reference,
            }
        )
    return yaml.safe_dump_all(objects)


def _configuration(kind: str, port: int) -> dict[str, Any]:
    path = "validate" if kind == "validating" else "mutate"
    webhook = {
        "name": f"{path}.usher.dev",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"url": f"https://localhost:{port}/{path}"},
        "failurePolicy": "Fail",
        "sideEffects": "None",
        "timeoutSeconds": 20,
        "namespaceSelector": {"matchLabels": {_LABEL: "yes"}},
        "rules": [
            {
                "apiGroups": [""],
                "apiVersions": ["v1"],
                "operations": ["CREATE"],
                "resources": ["configmaps"],
            }
        ],
    }
    return {
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": f"{kind.capitalize()}WebhookConfiguration",
        "metadata": {"name": "usher"},
        "webhooks": [webhook],
    }
