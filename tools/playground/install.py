"""Installs the chart's CRDs, RBAC and webhook configurations, and runs Usher as local processes."""

import base64
import json
import os
import secrets
import shlex
import subprocess
import sys
import urllib.request
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final

import yaml

from tools import ROOT
from tools.controlplane import ControlPlane, binary_path
from tools.controlplane.credentials import Credentials
from tools.controlplane.ports import HOST, free_port
from tools.controlplane.process import ChildProcess, wait_until

_NAMESPACE: Final = "usher-system"
_ACCOUNT: Final = "usher-controller"
_USER: Final = f"system:serviceaccount:{_NAMESPACE}:{_ACCOUNT}"
_PYTHONPATH: Final = f"{ROOT}:{ROOT / 'sdk'}"
_USHER: Final = "from cli.main import main; main(prog_name='usher')"
_CHECKED_POLICIES: Final = ("usher-only-bundles", "usher-gate")
_KINDS: Final = (
    "CustomResourceDefinition",
    "ClusterRole",
    "ClusterRoleBinding",
    "Role",
    "RoleBinding",
)


def install(plane: ControlPlane, stack: ExitStack) -> None:
    """Return once the webhook is ready and registered. ``stack`` stops the processes."""
    port, health_port = free_port(), free_port()
    secret = secrets.token_hex(16)
    objects = _render(port, secret)
    plane.kubectl("create", "namespace", _NAMESPACE, check=True)
    _create(plane, [each for each in objects if each["kind"] in _KINDS])
    plane.kubectl("wait", "--for=condition=Established", "crd", "--all", "--timeout=2m", check=True)

    # The API server's certificate is valid for localhost, so the webhook shares it.
    keys = Credentials.in_folder(plane.folder)
    serve = [
        *("cli.main", "serve", f"--controllers={_USER}", f"--bind={HOST}", f"--port={port}"),
        *(f"--health-bind={HOST}", f"--health-port={health_port}", "--gate-mutating"),
        *(f"--tls-cert={keys.serving_certificate}", f"--tls-key={keys.serving_key}"),
    ]
    control = [
        *("cli.main", "controller", f"--lease-namespace={_NAMESPACE}"),
        *(f"--health-bind={HOST}", "--health-port=0"),
    ]
    webhook = start_module(plane, stack, "webhook", _USER, serve, USHER_GATE_SECRET=secret)
    controller = start_module(plane, stack, "controller", _USER, control)
    wait_until(lambda: _is_ready(health_port), webhook, controller)

    configurations = [each for each in objects if "webhooks" in each]
    for configuration in configurations:
        for hook in configuration["webhooks"]:
            hook["clientConfig"]["caBundle"] = base64.b64encode(plane.ca_file.read_bytes()).decode()
    # usher check fails without the admission policies that limit a permission or cover an outage.
    policies = [each for each in objects if each["kind"].startswith("ValidatingAdmissionPolicy")]
    checked = [each for each in policies if each["metadata"]["name"].startswith(_CHECKED_POLICIES)]
    _create(plane, configurations + checked)


def start_module(
    plane: ControlPlane,
    stack: ExitStack,
    name: str,
    identity: str,
    arguments: list[str],
    **env: str,
) -> ChildProcess:
    """Run ``python -m`` as ``identity``, logging to NAME.log in the plane's directory."""
    process = ChildProcess(name, plane.folder / f"{name}.log")
    stack.callback(process.stop, patience=0)
    environment = {"KUBECONFIG": str(plane.kubeconfig(identity)), "PYTHONPATH": _PYTHONPATH}
    process.start([sys.executable, "-m", *arguments], os.environ | environment | env)
    return process


def write_commands(plane: ControlPlane) -> Path:
    """Return a directory for PATH that contains ``kubectl`` and ``usher``."""
    folder = plane.folder / "bin"
    folder.mkdir()
    commands = {
        "kubectl": ["env", f"KUBECACHEDIR={plane.folder / 'cache'}", str(plane.binary("kubectl"))],
        "usher": ["env", f"PYTHONPATH={_PYTHONPATH}", sys.executable, "-P", "-c", _USHER],
    }
    for name, command in commands.items():
        (folder / name).write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        (folder / name).chmod(0o755)
    return folder


def _render(port: int, secret: str) -> list[dict[str, Any]]:
    command = [
        *(binary_path("helm"), "template", "usher", ROOT / "charts/usher"),
        *(f"--namespace={_NAMESPACE}", "--kube-version=1.30.3"),
        "--set=image.registry=unused.example.com",
        f"--set=serviceAccount.name={_ACCOUNT}",
        f"--set-string=registration.gate.secret={secret}",
        f"--set=webhook.url=https://{HOST}:{port}",
    ]
    text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    return [each for each in yaml.safe_load_all(text) if each]


def _create(plane: ControlPlane, objects: list[dict[str, Any]]) -> None:
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    plane.kubectl("create", "--validate=false", "-f", "-", stdin=text, check=True)


def _is_ready(port: int) -> bool:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(f"http://{HOST}:{port}/readyz", timeout=10):
        return True
