"""The quick command line behaves like a spawned ``usher``."""

import os
import signal
import subprocess
import sys
from contextlib import suppress

import pytest

from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually

pytestmark = pytest.mark.slow

SPAWNED = (sys.executable, "-m", "cli.main")


@pytest.mark.parametrize(
    "arguments", [("--version",), ("validate", "-"), ("validate", "bad.yaml"), ("status",)]
)
def test_output_and_exit_code_are_those_of_a_spawned_process(tmp_path, arguments):
    manifest = "apiVersion: lifecycle.k8s.io/v1alpha1\nkind: EvictionRequest\nmetadata: {name: a}"
    (tmp_path / "bad.yaml").write_text(manifest)

    def run(program):
        done = subprocess.run(
            [*program, *arguments],
            cwd=tmp_path,
            env=os.environ | {"KUBECONFIG": "bad.yaml"},
            input=manifest,
            capture_output=True,
            text=True,
            check=False,
        )
        return done.returncode, done.stdout, done.stderr.replace("python -m cli.main", "usher")

    assert run(usher_command()) == run(SPAWNED)


@pytest.mark.parametrize(
    ("number", "code"),
    [(signal.SIGINT, 130), (signal.SIGTERM, -signal.SIGTERM), (signal.SIGKILL, -signal.SIGKILL)],
)
def test_signal_ends_the_command(tmp_path, number, code):
    manifest = tmp_path / "pipe.yaml"
    os.mkfifo(manifest)
    with (
        subprocess.Popen([*usher_command(), "validate", manifest]) as process,
        manifest.open("wb", buffering=0) as pipe,  # returns once the command reads
    ):
        assert signal_until_exit(process, number) == code
        eventually(lambda: is_broken(pipe), "the command has ended")


def signal_until_exit(process, number):
    """Python handles a signal that arrives just before a blocking read only after that read."""
    for _ in range(3):
        process.send_signal(number)
        with suppress(subprocess.TimeoutExpired):
            return process.wait(timeout=10)
    return process.wait()


def is_broken(pipe):
    try:
        pipe.write(b"\n")
    except BrokenPipeError:
        return True
    return False
