"""examples/kopf_responder.py with the real kopf, the default guards and the chart's role."""

import os
import shlex
import sys
import uuid
from contextlib import contextmanager

import pytest

from rules.model.lifecycle.request_metadata import DEADLINE_ANNOTATION
from tests.controller.program import NODE, now_timestamp, states
from tests.docs.answer import Answer
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.examples.responding import EXAMPLES, NAME, Database
from tests.gate.scene import SECOND, controlled, gated
from tools.controlplane import Mode
from tools.controlplane.process import ChildProcess

pytestmark = pytest.mark.e2e

USER = "system:serviceaccount:databases:operator"
EVICTION = "pod-1-db-0"
UNDONE = "returned db-0 to service"
FOREVER = 3600


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    values = {"roles": {"responder": {"names": {"failover": [NAME]}}}}
    with gated(Mode.CRD_1_34, values, hardened=True) as (cluster, _):
        cluster.plane.add_node(NODE)
        with controlled(cluster, tmp_path_factory.mktemp("controller")):
            yield cluster


@pytest.fixture
def database(cluster, tmp_path):
    database = Database(cluster, tmp_path)
    binding = ("kopf", "--clusterrole=usher-responder-failover", f"--user={USER}")
    cluster.plane.kubectl("create", "rolebinding", *binding, "-n", database.namespace, check=True)
    eventually(
        lambda: cluster.api("GET", database.path("evictions"), identity=USER).ok, "it is bound"
    )
    yield database
    requests = [each for each in cluster.plane.audit_events() if each["user"]["username"] == USER]
    by_kopf = [each for each in requests if each.get("userAgent")]  # the test sends none
    assert [each for each in by_kopf if each["responseStatus"]["code"] in (403, 422)] == []


@contextmanager
def running_kopf(database, work_seconds, folder=EXAMPLES):
    """Run the manual's command. Yield a function that returns the log."""
    (steps,) = Answer("responders.md", "Use kopf").blocks("sh")
    command = steps.splitlines()[-1].replace(" db ", f" {database.namespace} ")
    words = [word.replace("examples/", f"{folder}/") for word in shlex.split(command)]
    environment = {
        "PATH": os.environ["PATH"],
        "KUBECONFIG": str(database.cluster.plane.kubeconfig(USER)),
        "WORK_SECONDS": str(work_seconds),
    }
    process = ChildProcess("kopf", database.folder / f"{uuid.uuid4()}.log")
    process.start([sys.executable, "-m", *words], environment)

    def log():
        process.ensure_alive()
        return process.log.read_text()

    try:
        yield log
        assert "failed with an exception" not in log()
    finally:
        process.stop(patience=0)
        print(process.tail())


def wait_for_heartbeat(database, eviction=EVICTION):
    return eventually(lambda: database.entry(eviction).get("heartbeatTime"), "a heartbeat")


def wait_for_state(database, eviction, state):
    database.wait_for("evictions", eviction, lambda found: states(found).get(NAME) == state)


def test_responder_sends_heartbeats_and_completes_after_a_restart(database):
    database.request(database.create_pod("db-0", NAME), "drain")
    with running_kopf(database, FOREVER):
        first = wait_for_heartbeat(database)
        eventually(lambda: wait_for_heartbeat(database) > first, "the next heartbeat")
        assert database.entry(EVICTION)["message"].startswith("promoting a replica")
    with running_kopf(database, 1) as log:
        ended = database.wait_for_reason("evictions", EVICTION, "PodDeleted")
        assert UNDONE not in log()
    assert states(ended)[NAME] == "Completed"
    assert "finalizers" not in ended["metadata"]


def test_responder_says_that_it_gave_up_at_its_time_limit(database, tmp_path):
    program = (EXAMPLES / "kopf_responder.py").read_text()
    impatient = program.replace("timedelta(minutes=30)", "timedelta(seconds=3)")
    (tmp_path / "kopf_responder.py").write_text(impatient)
    database.request(database.create_pod("db-0", NAME), "drain")
    with running_kopf(database, FOREVER, tmp_path):
        wait_for_state(database, EVICTION, "Completed")
    assert database.entry(EVICTION)["message"] == "Gave up: the pod was not prepared in time"


def test_work_stops_with_the_turn_and_is_undone_unless_it_was_interrupted(database):
    for name in ("late", "withdrawn", "deleted"):
        database.request(database.create_pod(name, NAME), name)
    with running_kopf(database, FOREVER) as log:
        for name in ("late", "withdrawn", "deleted"):
            wait_for_heartbeat(database, f"pod-1-{name}")
        overdue = {"metadata": {"annotations": {DEADLINE_ANNOTATION: now_timestamp()}}}
        database.patch(database.path("evictionrequests", "late"), overdue)
        wait_for_state(database, "pod-1-late", "Interrupted")
        eventually(lambda: "stopped working on late" in log(), "the interrupted work stops")

        database.withdraw("withdrawn")
        database.delete("evictionrequests", "deleted")
        for name in ("withdrawn", "deleted"):
            eventually(lambda name=name: f"returned {name}" in log(), f"{name} is undone")
            assert log().index(f"stopped working on {name}") < log().index(f"returned {name}")
        assert "returned late" not in log()


def test_completed_work_is_undone_unless_a_later_eviction_needs_it(database):
    pod = database.create_pod("db-0", NAME, SECOND)
    database.request(pod, "first")
    with running_kopf(database, 1) as log:
        wait_for_state(database, EVICTION, "Completed")
        database.withdraw("first")
        eventually(lambda: UNDONE in log(), "the work is undone")
        database.request(pod, "second")
        wait_for_state(database, "pod-2-db-0", "Completed")
    # After a restart, kopf delivers the canceled Eviction again.
    with running_kopf(database, 1) as log:
        database.request(database.create_pod("db-1", NAME), "other")
        wait_for_state(database, "pod-1-db-1", "Completed")
        assert UNDONE not in log()
        database.withdraw("second")
        eventually(lambda: UNDONE in log(), "the work is undone again")


def test_denial_of_a_finalizer_tells_a_responder_to_add_none(database):
    database.request(database.create_pod("db-0", NAME), "drain")
    database.eviction(EVICTION)
    change = {"metadata": {"finalizers": ["kopf.zalando.org/KopfFinalizerMarker"]}}
    path = database.path("evictions", EVICTION)
    denial = database.cluster.api("PATCH", path, change, content_type=MERGE_PATCH).message
    assert "a responder must add no finalizer" in denial
    assert "list it under" not in denial
