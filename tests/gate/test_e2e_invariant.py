"""The gate only delays evictions: a client evicts the same pods with and without responders."""

import base64
import itertools
import json
import ssl
import threading
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from rules.model.api import EVICTOR
from rules.model.lifecycle.progress import AWAITING_RETRY_MESSAGE
from rules.model.lifecycle.request_metadata import AUTOSCALER_ANNOTATION
from tests.controller.program import now_timestamp, reasons
from tests.e2e.waiting import eventually, repeatedly
from tests.gate.scene import CONFIGURATIONS, FIRST, cluster, controller, gated, webhook
from tests.gate.tools import KubectlDrain, usher
from tests.gate.workload import Workload, compare, run_both
from tools.controlplane import Mode

__all__ = ["cluster", "controller", "webhook"]
pytestmark = [pytest.mark.e2e, pytest.mark.usefixtures("controller")]


@pytest.fixture(scope="module", params=[Mode.NATIVE, Mode.CRD_1_30], ids=str)
def bed(request):
    with gated(request.param, workloads=True) as bed:
        bed[0].plane.start_scheduler()
        yield bed


def finish(db: Workload, drains, replicas=1, respond=None) -> int:
    """Let the drains succeed, and return how many pods they cost. Each must have had one turn."""
    for drain in drains:
        drain.wait_with(respond or db.respond)
    eventually(lambda: list(db.running().values()) == [db.spare] * replicas, "the successors run")
    lost = db.pods_created() - replicas
    assert len(db.list("evictions")) == (lost if db.has_responder else 0)
    return lost


def finish_responder(db: Workload) -> None:
    db.wait_for_turn("db-0")
    db.respond()
    db.wait_for_turn("db-0", EVICTOR)


@pytest.mark.core
def test_one_drain_evicts_a_statefulset_pod_once(cluster, tmp_path):
    def scenario(db):
        db.deploy()
        return finish(db, [KubectlDrain(db, tmp_path)])

    assert compare(cluster, scenario) == 1


def test_two_concurrent_drains_evict_a_held_pod_once(cluster, tmp_path):
    def scenario(db):
        db.deploy(maxUnavailable=1, unhealthyPodEvictionPolicy="AlwaysAllow")
        drains = [KubectlDrain(db, tmp_path) for _ in range(2)]
        if db.has_responder:
            eventually(lambda: all(each.count("will retry") for each in drains), "both are held")
        return finish(db, drains)

    # In the control, the drain that loses the race for the PDB may retry and hit the successor.
    control, held = run_both(cluster, scenario)
    assert held == 1 <= control


def test_responder_deletes_the_pod_and_a_later_drain_is_held_as_usual(cluster, tmp_path):
    def scenario(db):
        db.deploy()
        first = finish(db, [KubectlDrain(db, tmp_path)], respond=db.respond_by_deleting)
        db.cordon(unschedulable=False)
        db.name, db.spare = db.spare, db.name
        return first, finish(db, [KubectlDrain(db, tmp_path)])

    assert compare(cluster, scenario) == (1, 2)


def test_pdb_allows_one_responder_at_a_time_across_three_replicas(cluster, webhook, tmp_path):
    def scenario(db):
        db.deploy(3, maxUnavailable=1)
        drain = KubectlDrain(db, tmp_path)
        if db.has_responder:
            cause = "PodDisruptionBudget db allows no further disruption"
            eventually(lambda: drain.count(cause) >= 2, "the 429 names the PDB")
            statuses = lambda: json.dumps([r.get("status") for r in db.list("evictionrequests")])  # noqa: E731
            eventually(lambda: statuses().count(cause) == 2, "the requests name the PDB")
            eventually(lambda: len(db.events("EvictionQueued")) == 2, "one Event for each pod")
        lost = finish(db, [drain], 3)
        assert db.most_started == db.has_responder
        return lost

    with ExitStack() as stack:
        replicas = [webhook.usher, *(stack.enter_context(webhook.replica()) for _ in range(2))]
        rotation = itertools.cycle(replicas)
        # The API server reuses its connections, so a Service would not spread the calls.
        stack.enter_context(repeatedly(lambda: webhook.route_gate_to(next(rotation)), 2))
        assert compare(cluster, scenario) == 3


def test_primary_that_its_pdb_blocks_is_evicted_after_its_switchover(cluster, tmp_path):
    def scenario(db):
        def label(pod, role):
            db.patch(db.path("pods", pod), {"metadata": {"labels": {"role": role}}})

        db.deploy(2)
        label("db-0", "primary")
        db.add_budget(1, {"role": "primary"}, minAvailable=1)
        drain = KubectlDrain(db, tmp_path, "--pod-selector=role=primary")
        if db.has_responder:
            finish_responder(db)
            db.wait_for_evictor("db-0", "the disruption budget db blocks it")
            assert len(eventually(lambda: db.events("EvictionRefused"), "an Event")) == 1
        eventually(lambda: drain.count("violate the pod's disruption budget"), "the PDB decides")
        label("db-1", "primary")
        label("db-0", "replica")
        drain.wait_with(db.respond)
        eventually(lambda: db.spare in db.running().values(), "the successor runs")
        return db.pods_created() - 2

    assert compare(cluster, scenario) == 1


def test_callers_grace_period_is_applied_to_the_pod(cluster, tmp_path):
    def scenario(db):
        db.deploy(stop="inf")
        drain = KubectlDrain(db, tmp_path, "--grace-period=600")
        eventually(lambda: db.respond() or not db.running(), "the pod is terminating")
        drain.kill()
        return db.get("pods", "db-0")["metadata"]["deletionGracePeriodSeconds"]

    assert compare(cluster, scenario) == 600


class _Freeze(BaseHTTPRequestHandler):
    """Denies the administrator's evictions, but would allow those of Usher's evictor."""

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        allowed = "system:masters" not in request["userInfo"]["groups"]
        review["response"] = {"uid": request["uid"], "allowed": allowed, "status": {"code": 403}}
        body = json.dumps(review).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextmanager
def frozen(db: Workload, webhook):
    """Register a second webhook on ``pods/eviction`` for the workload's namespace."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*webhook.key_pair)
    with ThreadingHTTPServer(("127.0.0.1", 0), _Freeze) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        bundle = base64.b64encode(webhook.usher.authority.pem_key_pair.certificate).decode()
        hook = {
            "name": "freeze.acme.io",
            "clientConfig": {"url": f"https://localhost:{server.server_port}", "caBundle": bundle},
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": db.namespace}},
            "rules": [
                {
                    "apiGroups": [""],
                    "apiVersions": ["v1"],
                    "operations": ["CREATE"],
                    "resources": ["pods/eviction"],
                }
            ],
            "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
        }
        db.call("POST", CONFIGURATIONS, {"metadata": {"name": db.namespace}, "webhooks": [hook]})
        try:
            eventually(lambda: db.evict("absent").code == 403, "the freeze is in effect")
            yield
        finally:
            server.shutdown()


def test_call_that_another_webhook_denies_evicts_nothing(cluster, webhook):
    def scenario(db):
        db.deploy()
        before = db.running()
        with frozen(db, webhook):
            assert db.evict("db-0").code in (403, 429)
            if db.has_responder:
                finish_responder(db)
                db.wait_for_evictor("db-0", AWAITING_RETRY_MESSAGE)
            return db.evict("db-0").code, db.running() == before

    assert compare(cluster, scenario) == (403, True)


def test_uncordon_cancels_the_eviction_of_an_aborted_drain_but_not_of_the_autoscaler(
    cluster, tmp_path
):
    """There is no control: without a responder, the first call evicts the pod."""
    aborted, scaled = (Workload(cluster, has_responder=True) for _ in range(2))
    aborted.deploy()
    scaled.deploy()
    before = aborted.running()
    scaled.cordon(taints=[{"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}])
    assert scaled.evict("db-0").code == 429
    eventually(lambda: AUTOSCALER_ANNOTATION in str(scaled.list("evictionrequests")), "it is seen")
    scaled.cordon(unschedulable=False, taints=None)

    drain = KubectlDrain(aborted, tmp_path)
    aborted.wait_for_turn("db-0")
    drain.kill()
    finish_responder(aborted)
    aborted.wait_for_evictor("db-0", AWAITING_RETRY_MESSAGE)
    aborted.cordon(unschedulable=False)
    aborted.wait_for_reason("evictions", "pod-1-db-0", "CanceledDueToNoRequesters")
    assert aborted.running() == before
    assert reasons(scaled.eviction("pod-1-db-0")) == set()


def test_drain_aborted_while_usher_is_paused_evicts_nothing_after_the_resume(cluster, controller):
    db = Workload(cluster, has_responder=True)
    db.deploy(2)
    before = db.running()
    db.cordon()
    assert db.evict("db-0").code == 429
    finish_responder(db)
    usher(db, "pause", "--reason", "incident")
    try:
        eventually(lambda: controller.metric("usher_controller_paused") == 1, "it is paused")
        eventually(lambda: "incident" in db.evict("db-0").message, "the 429 names the pause")
        assert db.evict("db-1").code == 429
        eventually(lambda: len(db.list("evictionrequests")) == 2, "db-1 is queued")
        db.cordon(unschedulable=False)
    finally:
        usher(db, "resume")
    db.wait_for_reason("evictions", "pod-1-db-0", "CanceledDueToNoRequesters")
    eventually(lambda: "queued-time" not in str(db.list("evictionrequests")), "the queue is empty")
    assert (db.running(), len(db.list("evictions"))) == (before, 1)


def test_overloaded_webhook_lets_no_pod_skip_its_responder(cluster, webhook, tmp_path):
    def scenario(db):
        db.deploy(6)
        drain = KubectlDrain(db, tmp_path)
        lost = finish(db, [drain], 6)
        for eviction in db.list("evictions"):
            assert any(
                r["name"] == FIRST and "completionTime" in r
                for r in eviction["status"]["responders"]
            )
        return lost

    with webhook.replica("--concurrency", "2") as replica:
        webhook.route_gate_to(replica)
        assert compare(cluster, scenario) == 6


def test_eviction_started_by_the_previous_release_completes(cluster, tmp_path):
    db = Workload(cluster, has_responder=True)
    db.deploy()
    db.cordon()
    (uid,) = db.running()
    # What the gate of 8649b1b applied: an active request, without a slot or per-caller records.
    annotations = {
        "usher.dev/last-caller": "admin",
        "usher.dev/last-call-time": now_timestamp(),
        "usher.dev/cordoned-node": db.name,
    }
    request = {
        "apiVersion": "lifecycle.k8s.io/v1alpha1",
        "kind": "EvictionRequest",
        "metadata": {
            "name": f"gate-{uid}",
            "labels": {"usher.dev/gate": "true"},
            "annotations": annotations,
        },
        "spec": {
            "target": {"pod": {"name": "db-0", "uid": uid}},
            "requester": "gate.usher.dev/eviction",
            "intent": "Eviction",
        },
    }
    path = db.path("evictionrequests", f"gate-{uid}?fieldManager=usher-gate")
    db.call("PATCH", path, request, content_type="application/apply-patch+yaml")
    db.wait_for_turn("db-0")
    assert finish(db, [KubectlDrain(db, tmp_path)]) == 1


def test_stuck_termination_names_the_finalizer_or_the_node(cluster):
    finalized, lost = (Workload(cluster, has_responder=False) for _ in range(2))
    finalized.deploy(stop="inf")  # once it has stopped, its Eviction succeeds
    lost.deploy(stop="inf")
    finalized.patch(
        finalized.path("pods", "db-0"), {"metadata": {"finalizers": ["acme.io/backup"]}}
    )
    unknown = {"conditions": [{"type": "Ready", "status": "Unknown"}]}
    lost.patch(f"/api/v1/nodes/{lost.name}/status", {"status": unknown})
    causes = {finalized: "finalizer acme.io/backup", lost: f"node {lost.name} is unreachable"}
    for db in causes:
        assert db.evict("db-0", gracePeriodSeconds=1).ok
        db.request(db.get("pods", "db-0"), "drain")
    for db, cause in causes.items():
        db.wait_for_evictor("db-0", cause)
        (message,) = eventually(lambda db=db: db.events("EvictionStuck"), "an Event")
        assert cause in message
