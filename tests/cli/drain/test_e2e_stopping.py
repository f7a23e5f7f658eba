"""A stopped ``usher drain`` or ``usher evict`` evicts nothing more, on a real API server."""

import signal
import subprocess

import pytest

from rules.model.lifecycle.request_metadata import CORDONED_NODE_ANNOTATION
from tests.cli.drain.bed import FAILOVER, Bed
from tests.controller.program import cluster, controller, now_timestamp, states
from tests.e2e.waiting import eventually
from tests.patience import PATIENCE

__all__ = ["cluster", "controller"]
pytestmark = pytest.mark.e2e

CANCELED = "CanceledDueToNoRequesters"


@pytest.fixture
def bed(cluster, controller):
    return Bed(cluster)


def start(bed, *arguments):
    command = bed.command(*arguments, "--force")
    return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)


def wait_for_turn(bed, eviction):
    bed.users.wait_for("evictions", eviction, lambda each: states(each).get(FAILOVER) == "Active")


def uncordon(bed):
    bed.users.patch(f"/api/v1/nodes/{bed.node}", {"spec": {"unschedulable": None}})


@pytest.mark.parametrize(
    ("number", "code"),
    [(signal.SIGINT, 130), (signal.SIGTERM, -signal.SIGTERM), (signal.SIGHUP, -signal.SIGHUP)],
)
def test_signal_withdraws_the_requests_and_the_drain_can_be_resumed(bed, number, code):
    bed.create_pod("db-0", FAILOVER)
    with start(bed, "drain", bed.node) as drain:
        wait_for_turn(bed, "pod-1-db-0")
        drain.send_signal(number)
        errors = drain.communicate(timeout=PATIENCE)[1]
    assert (drain.returncode, "\n1 request withdrawn.\n" in errors) == (code, True), errors
    assert (bed.intents(), bed.is_cordoned) == ({"db-0": "Withdrawn"}, True)
    bed.users.wait_for_reason("evictions", "pod-1-db-0", CANCELED)
    with start(bed, "drain", bed.node) as drain:
        wait_for_turn(bed, "pod-2-db-0")
        bed.users.report("pod-2-db-0", FAILOVER, completionTime=now_timestamp())
        assert "withdrawn" not in drain.communicate(timeout=PATIENCE)[1]
    assert drain.returncode == 0


def test_timeout_of_evict_leaves_the_request_of_a_drain(bed):
    bed.create_pod("db-0", FAILOVER)
    assert bed.drain("--timeout=1s", "--keep-requests").returncode == 1
    run = bed.run("evict", "db-0", "-n", bed.users.namespace, "--force", "--timeout=1s")
    assert (run.returncode, "1 request withdrawn" in run.stderr) == (1, True), run.stderr
    requests = bed.users.list("evictionrequests")
    intents = {each["metadata"]["name"][:5]: each["spec"]["intent"] for each in requests}
    assert intents == {"drain": "Eviction", "evict": "Withdrawn"}


def test_uncordon_withdraws_the_requests_of_a_killed_drain_unless_they_are_kept(bed):
    kept = Bed(bed.cluster)
    for each in (bed, kept):
        each.create_pod("db-0", FAILOVER)
    assert kept.drain("--timeout=1s", "--keep-requests").returncode == 1
    with start(bed, "drain", bed.node) as drain:
        wait_for_turn(bed, "pod-1-db-0")
        drain.kill()
    (request,) = bed.users.list("evictionrequests")
    assert request["metadata"]["annotations"][CORDONED_NODE_ANNOTATION] == bed.node
    for each in (kept, bed):
        uncordon(each)
    eventually(lambda: bed.intents() == {"db-0": "Withdrawn"}, "the controller withdraws it")
    bed.users.wait_for_reason("evictions", "pod-1-db-0", CANCELED)
    kept.complete("db-0", FAILOVER)
    kept.users.wait_until_gone("pods", "db-0")
