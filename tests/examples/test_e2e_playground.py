"""``make playground``, from its start to Ctrl-C, including the commands that it suggests."""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from itertools import takewhile
from pathlib import Path

import pytest

from tests.fakes.programs.refusing_proxy import Proxy, refusing_proxy
from tests.patience import PATIENCE
from tools.binaries import binary_path
from tools.controlplane.process import ending_with_parent
from tools.playground.platforms import CLUSTER_BINARIES

pytestmark = pytest.mark.e2e

_COMPLETE = "--for=condition=Complete --timeout=2m"


@pytest.fixture
def binaries() -> None:
    """Download here, so that the test is skipped if a binary is unavailable."""
    for name in (*CLUSTER_BINARIES, "helm"):
        binary_path(name)


@pytest.fixture
def proxy() -> Iterator[Proxy]:
    with refusing_proxy() as running:
        yield running


def test_playground_drains_a_node_and_cleans_up(binaries: None, proxy: Proxy) -> None:
    with subprocess.Popen(
        [sys.executable, "-m", "tools.playground"],
        env=os.environ | proxy.environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        preexec_fn=ending_with_parent(),  # noqa: PLW1509 - one system call, no lock
    ) as playground:
        try:
            output = "".join(takewhile(lambda line: "Ctrl-C" not in line, playground.stdout))
            print(output)
            assert re.search(r'pods "invalid" is forbidden.*500', output)
            assert re.search(r"(?s)will retry.*db.acme.io/failover.*node/node-1 drained", output)
            suggested = output.partition("in another terminal:")[2]
            tried = subprocess.run(
                ["bash", "-ec", f"{suggested}usher --help; kubectl wait job/backup {_COMPLETE}"],
                env=os.environ | proxy.environment,
                capture_output=True,
                text=True,
                timeout=2 * PATIENCE,
                check=False,
            )
            print(tried.stdout)
            assert tried.returncode == 0, tried.stderr
            assert "\nNo problem found, but pods go down.\n" in tried.stdout
            assert "db.acme.io/failover" in tried.stdout
            assert re.search(r'pods/"backup-.*gate.usher.dev', tried.stderr)
            assert "Usage: usher " in tried.stdout
            children = {pid for pid, parent in _parents().items() if parent == playground.pid}
        finally:
            playground.send_signal(signal.SIGINT)
            playground.wait(PATIENCE)
    assert playground.returncode == 0
    assert proxy.requests == []
    assert children
    assert not children & _parents().keys()
    assert not Path(re.search(r"KUBECONFIG=(\S+)", output)[1]).parent.exists()


def _parents() -> dict[int, int]:
    table = subprocess.check_output(["ps", "-A", "-o", "pid=", "-o", "ppid="], text=True)
    return dict(map(int, line.split()) for line in table.splitlines())
