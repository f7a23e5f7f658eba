"""A webhook with a wrong local clock validates by the API server's time."""

from pathlib import Path

import pytest

from rules.model.lifecycle.states import CLOCK_SKEW
from tests.e2e import rbac
from tests.e2e.cluster import Cluster
from tests.e2e.identity_scene import KEEP, RESPONDER, WEBHOOK_USER, Change, Scene, first_report
from tests.e2e.times import ago
from tests.e2e.usher import registered, running_usher

pytestmark = pytest.mark.e2e

_OFF = int(CLOCK_SKEW.total_seconds()) + 15
"""The clock error of a report's writer, in seconds. It exceeds a slow machine's delay."""


def late(seconds: int) -> Change:
    """A heartbeat from so many seconds ago."""
    return Change(
        "Eviction",
        "status",
        lambda status: status["responders"][0].update(heartbeatTime=ago(seconds=seconds)),
        first_report,
    )


@pytest.mark.parametrize("ahead", [60, -60, 45, -45, 25 * 60, -25 * 60])
def test_webhook_with_a_wrong_clock_validates_by_api_server_time(
    cluster: Cluster, tmp_path: Path, ahead: int
) -> None:
    rbac.grant_everywhere(cluster, WEBHOOK_USER, *rbac.ASK)
    kubeconfig = str(cluster.plane.kubeconfig(WEBHOOK_USER))
    with (
        running_usher(tmp_path, "--kubeconfig", kubeconfig, ahead=ahead) as usher,
        registered(cluster, "clock", usher.authority, usher.port) as registration,
    ):
        scene = Scene(cluster, registration.new_namespace())
        answer = KEEP.write(scene, "put", RESPONDER)
        assert answer.ok, answer.message
        for wrong in (_OFF, -_OFF):
            answer = late(wrong).write(scene, "put", RESPONDER)
            assert ("FieldValueInvalid", "status.responders[0].heartbeatTime") in answer.causes
        assert usher.metric("usher_webhook_clock_ahead_seconds") == pytest.approx(ahead, abs=5)
        (line,) = [line for line in usher.log() if "clock differs" in line["event"]]
        assert line["seconds_ahead"] == pytest.approx(ahead, abs=5)
