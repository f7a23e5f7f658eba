"""Record docs/usher-drain.svg from a drain: python -m tests.docs.drain_picture

The API server, scheduler, workload controllers and Usher are real. The kubelet is fake, and this
script plays the database's responder. Names and ages vary, so `make docs` does not run it.
"""

import json
import re
from io import StringIO

from rich.console import Console
from rich.text import Text

from rules.model.api import RESPONDERS_ANNOTATION
from tests.bench.drain import deploy
from tests.cli.drain.terminal import Terminal
from tests.controller.program import now_timestamp
from tests.e2e.cluster import Cluster
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT
from tests.gate.scene import FIRST, Node, controlled, gated
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import START_SECONDS, STOP_SECONDS

_COLUMNS = 84
_ERASE_LINE = "\x1b[2K"
_EXPECTED = ("promoting", "blocked by PDB", "queued", "2 of 6 pods")


def record(cluster: Cluster) -> str:
    """Drain a node, and return a frame from the middle of the drain with its colors."""
    shop, plane = Node(cluster), cluster.plane
    shop.namespace = "shop"
    plane.kubectl("create", "namespace", "shop", check=True)
    plane.start_scheduler()
    plane.add_node("node-1", labels={"pool": "shop"})
    responders = json.dumps([{"name": FIRST, "priority": 10000}])
    deploy(shop, "statefulsets", "db", 2, {RESPONDERS_ANNOTATION: responders})
    deploy(shop, "deployments", "web", 2, {START_SECONDS: "20"})
    deploy(shop, "deployments", "cache", 1, {STOP_SECONDS: "8"})
    deploy(shop, "deployments", "mailer", 1, {STOP_SECONDS: "25"})
    plane.add_node("node-2", labels={"pool": "shop"})
    command = [*usher_command(), "drain", "node-1"]
    with Terminal([*command, f"--kubeconfig={plane.kubeconfig()}"], _COLUMNS) as terminal:
        shop.wait_for_turn("db-0")
        shop.report(
            "pod-1-db-0", FIRST, heartbeatTime=now_timestamp(), message="promoting a replica"
        )

        def frame() -> str | None:
            *complete, _ = terminal.raw.split(_ERASE_LINE)
            return next((f for f in complete if all(text in f for text in _EXPECTED)), None)

        return eventually(frame, "a frame shows every state").replace("\r", "")


def main() -> None:
    with (
        gated(Mode.CRD_1_30, workloads=True) as (cluster, _),
        controlled(cluster, cluster.plane.folder / "controller"),
    ):
        frame = record(cluster)
    console = Console(record=True, width=_COLUMNS, force_terminal=True, file=StringIO())
    console.print(Text.assemble(("$ ", "green"), "usher drain node-1\n", Text.from_ansi(frame)))
    svg = console.export_svg(title="usher drain", unique_id="drain")
    without_web_fonts = re.sub(r"@font-face \{.*?\}\s*", "", svg, flags=re.DOTALL)
    (ROOT / "docs/usher-drain.svg").write_text(without_web_fonts, encoding="utf-8")


if __name__ == "__main__":
    main()
