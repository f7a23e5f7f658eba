"""docs/quick-start.md and the first example of docs/responders.md, command by command."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.docs.answer import Answer
from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT, blocks, page
from tests.nodes.cluster import SYSTEM
from tests.nodes.terminal import Terminal
from tools.nodes.images import RESPONDER, USHER

pytestmark = pytest.mark.real_nodes

PAGE = page("quick-start.md")
GUIDE = page("responders.md")
JOB = "examples/quick-start/job.yaml"


def test_quick_start_from_install_to_uninstall(cluster, restricted, tmp_path):
    check, protect, drain, keep_available, clean_up = blocks(PAGE, "sh")
    (image,) = Answer("install.md", "The image").blocks("sh")
    (install,) = Answer("install.md", "The chart").blocks("sh")
    terminal = Terminal(cluster, tmp_path)
    # The command and the images are there already.
    assert "not installed" in terminal.run(check.partition("\n")[2], exit_codes=(1,))
    assert image.partition("\n")[0] == f"make image IMAGE={USHER}"
    (surge,) = re.findall(r"`(--set \S+)` to `helm install`", PAGE)
    terminal.run(install.replace("--create-namespace", f"--create-namespace {surge}"))
    (tmp_path / "job.yaml").write_text((ROOT / JOB).read_text().replace("busybox", RESPONDER))
    terminal.run(protect.replace(JOB, "job.yaml"))

    with ThreadPoolExecutor() as threads:
        draining = threads.submit(terminal.run, f"{drain}echo $node > node")
        eventually(
            lambda: draining.done() or "ResponderPolicy jobs" in terminal.run("usher status"),
            "usher status shows the policy",
        )
        was_running = not draining.done()
        printed = draining.result()
    assert was_running, printed
    (expected,) = blocks(PAGE, "text")
    for line in expected.splitlines():
        assert re.search(".*".join(map(re.escape, line.split("…"))), printed), printed
    eventually(lambda: cluster.get("job", "report")["status"].get("succeeded"), "the Job succeeds")
    assert not cluster.get("job", "report")["status"].get("failed")

    _try_the_first_responder(cluster, terminal)

    printed = terminal.run(f"{keep_available}echo $node > node", node=_drained_node(tmp_path))
    assert "ReplacementReady" in printed
    assert cluster.get("deployment", "web")["spec"]["replicas"] == 1

    terminal.run(clean_up, node=_drained_node(tmp_path))
    assert cluster.get("jobs,deployments,responderpolicies")["items"] == []
    for kind in ("validating", "mutating"):
        assert cluster.get(f"{kind}webhookconfigurations")["items"] == []
    cluster.kubectl("delete", "pod", "usher-test", "usher-test-leader", "-n", SYSTEM)


def _drained_node(folder):
    return (folder / "node").read_text().strip()


def _try_the_first_responder(cluster, terminal):
    earlier = len(cluster.get("evictions")["items"])
    (terminal.folder / "failover.py").write_text(*blocks(GUIDE, "python"))
    printed = terminal.run(blocks(GUIDE, "sh")[0])
    assert re.search(r"db.acme.io/failover \(1 of 1\).*: promoting a replica of db-0", printed)
    assert "pod/db-0 evicted" in printed
    assert len(cluster.get("evictions")["items"]) == earlier + 1
    assert cluster.get("statefulsets")["items"] == []
