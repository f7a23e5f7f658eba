"""docs/quick-start.md, command by command."""

import re
import uuid
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT, blocks, page, run_shell
from tools.binaries import binary_path
from tools.nodes.images import USHER

pytestmark = pytest.mark.real_nodes

PAGE = page("quick-start.md")


def test_quick_start_from_install_to_uninstall(cluster, tmp_path):
    build, install, register, drain, status, clean_up = blocks(PAGE, "sh")
    assert build.startswith(f"make image IMAGE={USHER}")  # the nodes already have it
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/helm").symlink_to(binary_path("helm"))
    (tmp_path / "bin/kubectl").symlink_to(binary_path("kubectl-1.30"))
    (tmp_path / "charts").symlink_to(ROOT / "charts")
    for name, language in (("db.yaml", "yaml"), ("failover.py", "python")):
        (tmp_path / name).write_text(*blocks(PAGE, language))

    def terminal(script):
        own = {name: cluster.environment[name] for name in ("KUBECONFIG", "HOME")}
        script = f"trap 'kill $(jobs -p) 2>/dev/null || true' EXIT; cd {tmp_path}\n{script}"
        done = run_shell(script, tmp_path / uuid.uuid4().hex, tmp_path / "bin", **own)
        assert done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def evictions():
        return len(cluster.get("evictions")["items"])

    terminal(install)
    earlier = evictions()
    with ThreadPoolExecutor() as threads:
        first = threads.submit(terminal, register + drain + clean_up)
        eventually(lambda: first.done() or evictions() > earlier, "the drain begins")
        eventually(
            lambda: first.done() or "db.example.com/failover" in terminal(status),
            "usher status shows the responder",
        )
        was_running = not first.done()
        printed = first.result()
    assert was_running, printed
    (expected,) = blocks(PAGE, "text")
    for line in expected.splitlines():
        assert re.search(".*".join(map(re.escape, line.split("…"))), printed), printed
    assert evictions() == earlier + 1
    assert cluster.get("statefulsets")["items"] == []
    for kind in ("validating", "mutating"):
        assert cluster.get(f"{kind}webhookconfigurations")["items"] == []
