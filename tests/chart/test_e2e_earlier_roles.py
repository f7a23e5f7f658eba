"""Today's code lets drains end under the roles of earlier charts, which lack some permissions.

The role of 0.2 is too old: slots need the permission to list PDBs, as its upgrade notes say.
"""

from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.chart.cluster import RELEASE, running_cluster
from tests.chart.holds import Pods
from tests.chart.release import Release, flags
from tests.chart.released import CHART_05C503A4, CHART_9C0103E5, CHART_72D18A9
from tests.chart.scene import ROLES, Scene
from tests.chart.shared_release import SMALL
from tests.patience import PATIENCE
from tools.controlplane import Mode

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]


@pytest.mark.parametrize(
    "chart", [CHART_72D18A9, CHART_05C503A4, CHART_9C0103E5], ids=lambda chart: chart.stem
)
def test_drain_waits_for_a_responder_and_ends(chart, tmp_path):
    with running_cluster(Mode.CRD_1_30, tmp_path) as cluster, ThreadPoolExecutor(1) as thread:
        values = flags({**ROLES, **SMALL})
        Release(cluster).helm("install", RELEASE, str(chart), "--create-namespace", *values)
        cluster.await_rollout()
        scene, pods = Scene(cluster, "shop"), Pods(cluster, "shop")
        pods.create("plain")
        pods.create("db-0", responder=True)
        pods.wait_for("db-0", 429)

        drain = thread.submit(pods.drain, f"--timeout={PATIENCE}s")
        turn = scene.await_turn("db-0")
        assert "db-0" in pods.names()
        scene.finish(turn)
        code, errors = drain.result()
        assert (code, pods.names()) == (0, set()), errors
