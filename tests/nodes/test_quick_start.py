"""docs/quick-start.md and the first example of docs/responders.md, command by command."""

import re

import pytest

from tests.docs.quick_start import BUILD_IMAGE, CHECK, CLEAN_UP, INSTALL, JOB, QuickStart
from tests.examples.shell import blocks, page
from tests.nodes.cluster import SYSTEM
from tests.nodes.terminal import Terminal
from tools.nodes.images import RESPONDER, USHER

pytestmark = pytest.mark.real_nodes

GUIDE = page("responders.md")


def test_quick_start_from_install_to_uninstall(cluster, restricted, tmp_path):
    terminal = Terminal(cluster, tmp_path)
    # The command and the images are there already.
    assert "not installed" in terminal.run(CHECK.partition("\n")[2], exit_codes=(1,))
    assert BUILD_IMAGE.partition("\n")[0] == f"make image IMAGE={USHER}"
    terminal.run(INSTALL)
    guide = QuickStart(terminal, JOB.replace("busybox", RESPONDER))

    guide.drain_job()
    _try_the_first_responder(cluster, terminal)
    guide.drain_deployment()
    guide.assert_other_workloads_are_not_held()

    terminal.run(CLEAN_UP, node=guide.node)
    assert cluster.get("jobs,deployments,responderpolicies")["items"] == []
    for kind in ("validating", "mutating"):
        assert cluster.get(f"{kind}webhookconfigurations")["items"] == []
    cluster.kubectl("delete", "pod", "usher-test", "usher-test-leader", "-n", SYSTEM)


def _try_the_first_responder(cluster, terminal):
    earlier = len(cluster.get("evictions")["items"])
    (terminal.folder / "failover.py").write_text(*blocks(GUIDE, "python"))
    printed = terminal.run(blocks(GUIDE, "sh")[0])
    assert re.search(r"db.acme.io/failover \(1 of 1\).*: promoting a replica of db-0", printed)
    assert "pod/db-0 evicted" in printed
    assert len(cluster.get("evictions")["items"]) == earlier + 1
    assert cluster.get("statefulsets")["items"] == []
