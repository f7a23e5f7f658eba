"""Starts the playground, shows a denied write and a drain, and stays up until Ctrl-C."""

import os
import shlex
import signal
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from rich.console import Console

from tools import ROOT
from tools.controlplane import BuildError, ControlPlane, Mode, ProcessError
from tools.controlplane.process import wait_for_interrupt, wait_until
from tools.playground.install import install, start_module, write_commands
from tools.playground.platforms import check_platform

_POD: Final = "/api/v1/namespaces/default/pods/db-0"
_INVALID: Final = "tools/playground/invalid-pod.yaml"
_GET_PODS: Final = "kubectl get pods -o wide"
_SUGGESTIONS: Final = {
    "See what is protected, and whether the next drain will finish": ("usher check",),
    "Preview a drain, move db-0 back with live progress, and read the Events": (
        "usher drain node-2 --dry-run=client",
        "usher drain node-2",
        "kubectl get events",
    ),
    "Protect a 30-second Job with a policy. The drain waits for it": (
        "kubectl apply -f tools/playground/job.yaml",
        "kubectl wait job/backup --for=jsonpath=.status.ready=1",
        "kubectl drain node-1 --pod-selector=job-name",
    ),
}
_console = Console(highlight=False, markup=False, soft_wrap=True)


def main() -> None:
    check_platform()
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, _interrupt)
    try:
        with ExitStack() as stack:
            plane = _start(stack)
            commands = write_commands(plane)
            _tour(plane, commands)
            _suggest(plane, commands)
            wait_for_interrupt()
    except KeyboardInterrupt:
        _console.print("\nStopped.")
    except (BuildError, ProcessError) as error:
        sys.exit(f"error: {error}")
    except subprocess.CalledProcessError as error:
        sys.exit(f"error: {error}\n{error.stderr or ''}")


def _interrupt(number: int, _frame: object) -> None:
    signal.signal(number, signal.SIG_IGN)  # a second Ctrl-C must not abort the clean-up
    raise KeyboardInterrupt


def _start(stack: ExitStack) -> ControlPlane:
    _console.print("Starting Kubernetes 1.30 on loopback ...")
    plane = stack.enter_context(ControlPlane(Mode.CRD_1_30, workloads=True))
    _console.print("Installing Usher ...")
    install(plane, stack)
    _console.print("Starting two fake nodes, the StatefulSet db and its responder ...")
    database = str(Path(__file__).with_name("database.yaml"))
    plane.kubectl("create", "--validate=false", "-f", database, check=True)
    module = ["tools.playground.responder"]
    responder = start_module(plane, stack, "responder", "responder-a", module)
    plane.start_controller_manager()
    plane.start_scheduler()
    plane.start_kubelet("node-1")
    wait_until(lambda: _webhooks_are_active(plane), responder)
    plane.add_node("node-2")  # added last, so that db-0 starts on node-1
    return plane


def _webhooks_are_active(plane: ControlPlane) -> bool:
    """Whether db-0 runs and the gate would hold it, and an invalid pod would be denied."""
    status, pod = plane.request("GET", _POD)
    if status != 200 or pod["status"]["phase"] != "Running":
        return False
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "db-0"}}
    status, _ = plane.request("POST", f"{_POD}/eviction?dryRun=All", eviction)
    invalid = plane.kubectl("create", "--dry-run=server", "-f", str(ROOT / _INVALID))
    return status == 429 and invalid.returncode != 0


def _tour(plane: ControlPlane, commands: Path) -> None:
    path = f"{commands}:{os.environ['PATH']}"
    environment = os.environ | {"KUBECONFIG": str(plane.kubeconfig()), "PATH": path}

    def show(command: str, *, check: bool = True) -> None:
        _console.print(f"$ {command}", style="cyan")
        subprocess.run(shlex.split(command), cwd=ROOT, env=environment, check=check)

    _heading("1. Usher denies a pod whose responder has a reserved priority.")
    show(f"kubectl create -f {_INVALID}", check=False)
    _heading("2. A drain waits for the responder. kubectl prints each retry as an error.")
    show(_GET_PODS)
    show("kubectl drain node-1 --timeout=3m")
    show(_GET_PODS)
    show("kubectl uncordon node-1")


def _suggest(plane: ControlPlane, commands: Path) -> None:
    _heading("3. Try it yourself, in another terminal:")
    _console.print(f"  export KUBECONFIG={shlex.quote(str(plane.kubeconfig()))}")
    _console.print(f'  export PATH={shlex.quote(str(commands))}:"$PATH"')
    _console.print(f"  cd {shlex.quote(str(ROOT))}")
    for purpose, lines in _SUGGESTIONS.items():
        _console.print(f"\n  # {purpose}", style="dim")
        for line in lines:
            _console.print(f"  {line}")
    _console.print(f"\n  # Logs are in {plane.folder}")
    _console.print("\nCtrl-C stops and removes everything.")


def _heading(text: str) -> None:
    _console.print(f"\n{text}", style="bold")


if __name__ == "__main__":
    main()
