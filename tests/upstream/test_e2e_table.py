"""The table on Kubernetes 1.37, in a cluster that has the upstream controller's role."""

import pytest

from tests.e2e.waiting import eventually
from tests.fakes.programs.upstream_stand_in import answering_the_probe, create_role
from tests.gate.scene import controlled, gated
from tests.upstream.scene import POD, PROBE, Subject, play, usher, wait_for_state
from tests.upstream.table import TABLE
from tools.controlplane import Mode
from tools.generate.rendering import NAMESPACE

pytestmark = [pytest.mark.e2e, pytest.mark.needs_go]


@pytest.fixture(scope="module")
def cluster():
    with gated(Mode.NATIVE) as (cluster, _):
        yield cluster


def test_upstream_role_alone_changes_no_prediction_or_outcome(cluster, tmp_path):
    create_role(cluster)
    with controlled(cluster, tmp_path) as controller:
        for is_paused in (False, True):
            play(cluster, controller, has_upstream=False, is_paused=is_paused)
        wait_for_state(cluster, "absent")
        assert not controller.line("standing down")
        eventually(lambda: cluster.api("GET", PROBE).ok, "the probe exists")
        assert "usher-upstream-probe" not in usher(cluster, "export", "-").output


def test_commands_read_from_the_lease_that_usher_has_yielded_to_the_upstream_controller(
    cluster, tmp_path
):
    def findings(subject):
        report = usher(cluster, "check", "-n", subject.namespace, "-o", "json").document
        return {each["name"] for each in (*report["problems"], *report["notes"])}

    names = ("policy and responder", "policy and responder, after the remedy", "--deadline, policy")
    create_role(cluster)
    with controlled(cluster, tmp_path, "--eviction-deadline=2h"):
        broken, fixed, flagged = (Subject(cluster, TABLE[n], has_upstream=True) for n in names)
        expected = {"standing-down", "upstream-skips-wait", "upstream-ignores-deadline"}
        with answering_the_probe(cluster, NAMESPACE):
            wait_for_state(cluster, "active")
            first = eventually(lambda: cluster.api("GET", PROBE).body["metadata"].get("uid"), "uid")
            assert findings(broken) & expected == expected
            assert expected - findings(fixed) == {"upstream-skips-wait"}
            assert "standing down" in usher(cluster, "status").output
            for subject in (broken, fixed):
                subject.check_preflight()
            flagged.start_usher_evict()
            refused = usher(cluster, "evict", POD, "-n", broken.namespace, "--force")
            assert (refused.code, broken.list("evictionrequests")) == (1, [])
            eventually(lambda: first not in str(cluster.api("GET", PROBE).body), "a new probe")
        wait_for_state(cluster, "absent")
        assert findings(broken) & expected == set()
