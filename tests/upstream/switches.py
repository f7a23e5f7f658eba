"""Scenarios around the start of the upstream controller, for the stand-in and for the real one."""

from cli.drain.drain import MANAGER
from rules.model.api import API_VERSION
from rules.model.lifecycle.request_metadata import DEADLINE_ANNOTATION
from tests.controller.program import now_timestamp
from tests.controller.rights import CONTROLLER
from tests.e2e.api import APPLY, MERGE_PATCH
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, Node
from tests.upstream.scene import POD, PROBE, Command, usher, wait_for_state


class SlowPod(Node):
    """A pod whose responder never finishes by itself."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.pod = self.run_pod(POD, FIRST)

    def start_evict(self, *flags):
        return Command(self.cluster, "evict", POD, "-n", self.namespace, "--force", *flags)

    def intents(self):
        return [each["spec"]["intent"] for each in self.list("evictionrequests")]

    def expire_request(self):
        """Let the pod's only request miss a deadline that the commands' field manager has set."""
        self.wait_for_turn(POD)
        (stored,) = self.list("evictionrequests")
        name = stored["metadata"]["name"]
        metadata = {"name": name, "annotations": {DEADLINE_ANNOTATION: now_timestamp()}}
        request = {"apiVersion": API_VERSION, "kind": "EvictionRequest", "spec": stored["spec"]}
        path = f"{self.path('evictionrequests', name)}?fieldManager={MANAGER}"
        self.call(
            "PATCH", path, request | {"metadata": metadata}, content_type=APPLY, identity=CONTROLLER
        )
        self.wait_for_reason("evictionrequests", name, "DeadlineExceeded")

    def abandon_expired_request(self):
        """Leave a request as Usher 0.5 did: its command has ended, and then its deadline passed."""
        assert self.start_evict("--timeout=1s", "--keep-requests").wait().code == 1
        self.expire_request()

    def let_failure_age(self):
        """Move the Eviction's failure into the past. The controller's writes skip the webhook."""
        conditions = self.get("evictions", f"pod-1-{POD}")["status"]["conditions"]
        aged = [each | {"lastTransitionTime": ago(hours=1)} for each in conditions]
        path = self.path("evictions", f"pod-1-{POD}", "status")
        status = {"status": {"conditions": aged}}
        self.call("PATCH", path, status, content_type=MERGE_PATCH, identity=CONTROLLER)

    def expired_in_check(self):
        notes = usher(self.cluster, "check", "-n", self.namespace, "-o", "json").document["notes"]
        return [name for e in notes if e["name"] == "expired-request" for name in e["subjects"]]


def miss_deadlines(cluster):
    """Return two pods whose requests Usher has withdrawn, and one of another requester."""
    given_up, abandoned, foreign = (SlowPod(cluster) for _ in range(3))
    run = given_up.start_evict("--deadline=2s").wait()
    assert (run.code, "before the deadline" in run.output) == (1, True), run.output
    assert given_up.intents() == ["Withdrawn"]

    foreign.request(foreign.pod, "resize")
    foreign.expire_request()
    foreign.let_failure_age()
    abandoned.abandon_expired_request()
    abandoned.let_failure_age()
    eventually(lambda: abandoned.intents() == ["Withdrawn"], "the controller withdraws it")

    assert (given_up.expired_in_check(), abandoned.expired_in_check()) == ([], [])
    assert foreign.expired_in_check() == [f"{foreign.namespace}/EvictionRequest/resize"]
    assert foreign.intents() == ["Eviction"]
    return given_up, abandoned, foreign


def outlast_webhook_outage(cluster, webhook):
    """The upstream controller cannot write while the webhook is down, and backs off."""

    def probe_uid():
        return cluster.api("GET", PROBE).body["metadata"].get("uid")

    wait_for_state(cluster, "active")
    with webhook.away():
        wait_for_state(cluster, "absent")
        unanswered = eventually(probe_uid, "the probe exists")
        eventually(lambda: probe_uid() not in (None, unanswered), "the leader replaces the probe")
    wait_for_state(cluster, "active")
