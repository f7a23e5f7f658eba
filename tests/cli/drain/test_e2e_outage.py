"""A drain with queued requests can be canceled while the webhook is down, on a real API server."""

import signal
import subprocess

import pytest

from rules.model.lifecycle.request_metadata import BLOCKER_ANNOTATION, QUEUED_ANNOTATION
from tests.cli.drain.bed import FAILOVER, Bed
from tests.e2e.waiting import eventually
from tests.gate.scene import bed, cluster, controller, webhook
from tests.patience import PATIENCE

__all__ = ["bed", "cluster", "controller", "webhook"]
pytestmark = pytest.mark.e2e

PODS = ("db-0", "db-1", "db-2")


@pytest.fixture
def database(cluster, controller):
    """Three pods with a responder, whose PDB has one slot."""
    database = Bed(cluster)
    for name in PODS:
        database.create_pod(name, FAILOVER, labels={"app": "db"})
    spec = {"minAvailable": 2, "selector": {"matchLabels": {"app": "db"}}}
    users = database.users
    users.call(
        "POST", users.path("poddisruptionbudgets"), {"metadata": {"name": "db"}, "spec": spec}
    )
    users.wait_for("poddisruptionbudgets", "db", lambda pdb: pdb["status"]["disruptionsAllowed"])
    return database


def count_annotated(database, annotation):
    requests = database.users.list("evictionrequests")
    return sum(annotation in each["metadata"]["annotations"] for each in requests)


def start_drain(database, *flags):
    command = database.command("drain", database.node, "--force", *flags)
    return subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)


def wait_for_queue(database):
    def is_queued():
        is_active = "Eviction" in database.intents().values()
        return is_active and count_annotated(database, BLOCKER_ANNOTATION) == 2

    eventually(is_queued, "one request is active, and two are queued")


def assert_canceled(database):
    assert database.intents() == dict.fromkeys(PODS, "Withdrawn")
    assert count_annotated(database, QUEUED_ANNOTATION) == 0
    assert not any("deletionTimestamp" in pod["metadata"] for pod in database.users.list("pods"))


def test_withdraw_cancels_active_and_queued_requests(database, webhook):
    with start_drain(database, "--keep-requests") as drain:
        wait_for_queue(database)
        drain.terminate()
        drain.communicate(timeout=PATIENCE)
    with webhook.away():
        run = database.run("drain", "--withdraw", database.node)
    assert (run.returncode, "3 requests withdrawn" in run.stdout) == (0, True), run.stderr
    assert not database.is_cordoned
    assert_canceled(database)


def test_ctrl_c_withdraws_active_and_queued_requests(database, webhook):
    with start_drain(database) as drain:
        wait_for_queue(database)
        with webhook.away():
            drain.send_signal(signal.SIGINT)
            errors = drain.communicate(timeout=PATIENCE)[1]
    assert "\n3 requests withdrawn.\n" in errors
    assert_canceled(database)
