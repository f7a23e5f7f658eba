"""A fixture: two nodes behind the gate, with the real scheduler and workload controllers."""

from collections.abc import Iterator

import pytest

from tests.e2e.cluster import Cluster
from tests.gate.scene import controlled, gated
from tools.controlplane import Mode


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with (
        gated(Mode.CRD, workloads=True) as (cluster, _),
        controlled(cluster, tmp_path_factory.mktemp("controller")),
    ):
        cluster.plane.start_scheduler()
        cluster.plane.add_node("node-a")
        cluster.plane.add_node("node-b")
        yield cluster
