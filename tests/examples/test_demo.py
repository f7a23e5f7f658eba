"""What ``make run`` starts."""

import os
import re
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from itertools import takewhile

import pytest

from examples import demo
from tests.fakes.programs.refusing_proxy import refusing_proxy
from tests.patience import PATIENCE
from tools import ROOT
from tools.controlplane.ports import HOST, free_port


def test_demo_shows_each_rule_family_and_stops_its_webhook() -> None:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    process = subprocess.Popen(
        [sys.executable, "-m", "examples.demo", "--keep", "--port", str(port)],
        env=os.environ | {"USHER_HEALTH_PORT": "0"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    with process:
        assert process.stdout is not None
        output = "".join(takewhile(lambda line: "Serving until" not in line, process.stdout))
        socket.create_connection(("127.0.0.1", port)).close()
        process.terminate()
    assert process.returncode == 0
    assert output.startswith("\nImmutability\n")  # and not with the server's log
    assert re.findall(r"(?m)^  (allowed|denied) ", output) == ["allowed", "denied"] * 6
    assert re.search(r'patched .*\n +add /spec/target/pod/uid:\s+"9b0a7a5e-', output)
    with socket.socket() as asked:
        assert asked.connect_ex(("127.0.0.1", port)) != 0


@contextmanager
def _serving(default_port: int, **variables: str) -> Iterator[str]:
    """Run ``make run``'s command, and yield its output. The real default port may be anyone's."""
    script = f"from examples import demo; demo._PORT = {default_port}; demo.main()"
    with subprocess.Popen(
        [sys.executable, "-c", script, "--keep"],
        cwd=ROOT,
        env=os.environ | variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        try:
            yield "".join(takewhile(lambda line: "Serving until" not in line, process.stdout))
        finally:
            process.terminate()


@pytest.mark.slow
def test_free_default_ports_are_kept() -> None:
    port, health_port = free_port(), free_port()
    with _serving(port, USHER_HEALTH_PORT=str(health_port)) as output:
        assert f"Webhook:    https://localhost:{port}/validate" in output
        assert f"Metrics:    http://{HOST}:{health_port}/metrics" in output
        assert "in use" not in output


@pytest.mark.skipif(not shutil.which("curl"), reason="curl is not installed")
def test_printed_commands_work_with_busy_ports_behind_a_proxy(tmp_path) -> None:
    temporary = tmp_path / "with a space"
    temporary.mkdir()
    with (
        socket.create_server((HOST, 0)) as busy,
        socket.create_server((HOST, 0)) as busy_health,
        refusing_proxy() as proxy,
    ):
        port, health_port = busy.getsockname()[1], busy_health.getsockname()[1]
        variables = {"USHER_HEALTH_PORT": str(health_port), "TMPDIR": str(temporary)}
        with _serving(port, **variables, **proxy.environment) as output:
            pasted = subprocess.run(
                ["sh", "-ec", output.partition("in another terminal:")[2]],
                env=os.environ | proxy.environment,
                capture_output=True,
                text=True,
                timeout=PATIENCE,
                check=False,
            )
    assert re.search(
        rf"(?s){port} is in use, so the webhook took port (\d+).*localhost:\1/", output
    )
    assert pasted.returncode == 0, pasted.stderr
    assert '"allowed":false' in pasted.stdout
    assert "# TYPE usher_" in pasted.stdout
    assert proxy.requests == []


def test_port_that_is_busy_on_another_address_of_localhost_is_not_chosen(monkeypatch) -> None:
    """The resolver is a stub, because not every machine has ::1."""
    port = free_port()
    with socket.create_server((HOST, 0)) as busy:
        addresses = socket.getaddrinfo(*busy.getsockname(), type=socket.SOCK_STREAM)
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_: addresses)
        assert demo._choose_port(port) != port


@pytest.mark.slow
def test_port_that_is_taken_during_the_start_is_replaced(monkeypatch, tmp_path) -> None:
    port, spawn = free_port(), demo._spawn

    def spawn_after_another_program(stack, *ports):
        with suppress(OSError):
            stack.enter_context(socket.create_server((HOST, port)))
        return spawn(stack, *ports)

    monkeypatch.setattr(demo, "_PORT", port)
    monkeypatch.setattr(demo, "_HEALTH_PORT", 0)
    monkeypatch.setattr(demo, "_spawn", spawn_after_another_program)
    monkeypatch.setattr(demo, "LOG", tmp_path / "webhook.log")
    with ExitStack() as stack:
        assert demo._start_webhook(stack, None).port != port


def test_requested_port_is_never_replaced(monkeypatch, tmp_path) -> None:
    monkeypatch.setattr(demo, "_HEALTH_PORT", 0)
    monkeypatch.setattr(demo, "LOG", tmp_path / "webhook.log")
    with (
        socket.create_server((HOST, 0)) as busy,
        ExitStack() as stack,
        pytest.raises(SystemExit, match="The port is in use; choose another --port"),
    ):
        demo._start_webhook(stack, busy.getsockname()[1])
