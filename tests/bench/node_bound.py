"""Measure the outage of a node-bound database behind a held Job: python -m tests.bench.node_bound

Each node is drained, rebooted and uncordoned. All drains of one run share a cluster.
"""

import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import NamedTuple

from rich.console import Console
from rich.table import Table

from tests.chart.registration import grant
from tests.cli.check.bed import VALUES, Bed, serving, without_usher
from tests.gate.scene import controlled
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.outage.history import recording
from tests.outage.node_bound import DATABASES, NodeBoundPool, protect

START_SECONDS = 5
REBOOT_SECONDS = 5
JOB_SECONDS = 45
KILL_SECONDS = 15
AT_MOST = "20s"
TARGET_SECONDS = 15


class Scene(NamedTuple):
    name: str
    tool: type[KubectlDrain] = KubectlDrain
    holds_job: bool = True
    keeps_available: bool = True


SCENES = (
    Scene("kubectl, no policy", holds_job=False, keeps_available=False),
    Scene("kubectl, only the Job's policy", keeps_available=False),
    Scene("kubectl, with keepAvailable"),
    Scene("usher drain, with keepAvailable", UsherDrain),
)


def prepare(cluster, scene: Scene) -> NodeBoundPool:
    pool = NodeBoundPool(cluster, start_seconds=START_SECONDS)
    if scene.holds_job:
        protect(pool, "report", atMost="1h")
    for app in DATABASES if scene.keeps_available else ():
        protect(pool, app, atMost=AT_MOST, keepAvailable=True)
    return pool


def seconds_down(folder: Path, scene: Scene, pool: NodeBoundPool) -> float:
    """Return the longer outage of the two databases."""
    with recording(pool) as history:
        drain = scene.tool(pool.node(0), folder)
        if scene.holds_job:
            time.sleep(JOB_SECONDS)
            pool.finish_job()
        drain.wait()
        time.sleep(REBOOT_SECONDS)
        pool.uncordon(pool.nodes[0])
        pool.wait_for_databases()
        history.catch_up(pool, "db")
    return max(map(history.seconds_down, DATABASES))


def measure(*, kills_controller: bool) -> list[float]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        cluster = stack.enter_context(without_usher())
        cluster.install_definitions()
        grant(cluster, VALUES)
        Bed(cluster, stack.enter_context(serving(cluster, folder / "webhook", "--gate-mutating")))
        start = partial(controlled, cluster, folder / "controller", "--surge", "--wait-limit=1h")
        controller = stack.enter_context(start())
        threads = stack.enter_context(ThreadPoolExecutor(len(SCENES)))
        pools = list(threads.map(partial(prepare, cluster), SCENES))
        results = threads.map(partial(seconds_down, folder), SCENES, pools)
        if kills_controller:
            time.sleep(KILL_SECONDS)
            controller.kill()
            stack.enter_context(start())
        return list(results)


def main() -> None:
    runs = [measure(kills_controller=kills) for kills in (False, True)]
    table = Table("seconds without a ready pod", "controller runs", "controller is killed")
    for scene, *results in zip(SCENES, *runs, strict=True):
        table.add_row(scene.name, *(f"{seconds:.1f}" for seconds in results))
    Console().print(table)
    added = max(max(protected) - plain for plain, _, *protected in runs)
    print(f"keepAvailable adds at most {added:.1f} s (target: at most {TARGET_SECONDS})")


if __name__ == "__main__":
    main()
