"""In a pod, servers continue in an interpreter without the command-line libraries."""

import os
import pickle
import subprocess
import sys
from pathlib import Path

import pytest

from cli.command_line.group import usher
from cli.servers import process as _server
from tests.needs import needs_linux

pytestmark = needs_linux("/proc")

USHER = str(Path(sys.executable).with_name("usher"))
OUTSIDE = {"PATH": os.environ["PATH"], "HOME": "/nonexistent"}
IN_POD = OUTSIDE | {"KUBERNETES_SERVICE_HOST": "127.0.0.1"}
HEALTH = ("--health-bind=127.0.0.1", "--health-port=0")
SERVE = ("serve", "--offline", "--tls-cert=tls.crt", "--tls-key=tls.key", "--bind=127.0.0.1")
AGENT = ("certs", "agent", "--name=localhost")


@pytest.mark.parametrize("environment", [IN_POD, OUTSIDE], ids=["in a pod", "outside"])
@pytest.mark.slow
def test_servers_run_without_pydantic_loaded_only_inside_a_pod(tmp_path, environment):
    servers = {"certificate issued": (*AGENT, "--dir=."), "serving": (*SERVE, "--port=0")}
    for event, arguments in servers.items():
        command = [USHER, *arguments, *HEALTH, "--log-format=json"]
        with subprocess.Popen(
            command, env=environment, cwd=tmp_path, stderr=subprocess.PIPE, text=True
        ) as process:
            try:
                assert any(f'"event":"{event}"' in line for line in process.stderr)
                proc = Path(f"/proc/{process.pid}")
                assert ("pydantic" in (proc / "maps").read_text()) == (environment is OUTSIDE)
                assert (proc / "cmdline").read_text().split("\0")[1:-1] == command
            finally:
                process.kill()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (SERVE, "Provide a PEM key pair, or try --self-signed."),
        (AGENT, "Error: --secret NAMESPACE/NAME or --dir DIR is needed"),
        (("controller",), "Check the kubeconfig, or name another one."),
    ],
    ids=["serve", "agent", "controller"],
)
@pytest.mark.slow
def test_start_up_errors_are_explained_after_the_restart(tmp_path, arguments, message):
    done = subprocess.run(
        [USHER, *arguments], env=IN_POD, cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert done.returncode == 2
    assert done.stderr.strip().endswith(message)


_LIST_IMPORTS = """
import pickle, sys
pickle.load(sys.stdin.buffer)
print(*sorted({"click", "pydantic", "yaml", "kubernetes_asyncio"} & set(sys.modules)))
"""


@pytest.mark.parametrize(
    "arguments",
    [
        (*SERVE, "--enforce=response-budget=warn"),
        (*AGENT, "--secret=usher-system/usher-tls", "--validating=usher", "--dir=certs"),
        ("controller", "--node-health", "--surge"),
        ("supervise", "--health-port=1", "controller"),
    ],
    ids=lambda arguments: arguments[0],
)
@pytest.mark.slow
def test_servers_import_no_command_line_library(monkeypatch, tmp_path, arguments):
    def capture(server, _explain):
        raise SystemExit(pickle.dumps(server))

    monkeypatch.setattr(_server, "_replace_process", capture)
    monkeypatch.setattr("cli.terminal.logs.configure", lambda *_: None)
    monkeypatch.setattr(sys, "argv", [USHER])
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    with pytest.raises(SystemExit) as captured:
        usher.main(arguments, standalone_mode=False)
    command = [sys.executable, "-c", _LIST_IMPORTS]
    assert subprocess.check_output(command, input=captured.value.code).split() == []


def test_supervisor_does_not_import_typing():
    program = (
        "import sys; from cli.servers.process import install_module_loader\n"
        "install_module_loader('supervise'); import cli.supervision.running\n"
        "print('typing' in sys.modules)"
    )
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == "False\n"
