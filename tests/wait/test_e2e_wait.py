"""A policy's ``wait`` holds real drains, with the chart's default values and RBAC permissions."""

from datetime import UTC, datetime, timedelta

import pytest

from rules.model.api import EVICTOR
from rules.model.policies import WAIT_RESPONDER
from rules.policy.conditions.annotations import DO_NOT_DISRUPT, SAFE_TO_EVICT
from tests.controller.program import states
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, Node, controlled, gated
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.wait.scene import (
    BUSY,
    age_hold,
    apply,
    busy_runner,
    cordon,
    finish_job,
    hold_start,
    hold_status,
    is_marked,
    is_running,
    job_on,
    job_policy_for,
    policy_for,
    running_pod,
    set_busy,
    wait_for_denial,
    wait_report,
    warnings,
)
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

HELD_AS_BUSY = "while its labels match busy=true"


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.NATIVE], ids=str)
def bed(request):
    with gated(request.param, workloads=True) as bed:
        yield bed


@pytest.fixture(scope="module")
def cluster(bed):
    return bed[0]


@pytest.fixture(scope="class")
def controller(cluster, tmp_path_factory):
    with controlled(cluster, tmp_path_factory.mktemp("controller")) as program:
        yield program


def denial(node, words):
    answer = node.evict("runner")
    assert answer.code == 429, answer.message
    return words in answer.message and answer.message


@pytest.mark.usefixtures("controller")
class TestWithOneController:
    @pytest.mark.core
    def test_drain_waits_for_a_job_that_fails_without_the_policy(self, cluster, tmp_path):
        control, older, by_usher, together = nodes = [Node(cluster) for _ in range(4)]
        for node in nodes[:3]:
            apply(node, job_on(node))
        apply(together, job_policy_for(together), job_on(together))
        pods = {node: running_pod(node) for node in nodes}
        drains = {together: KubectlDrain(together, tmp_path)}
        for node, tool in ((older, KubectlDrain), (by_usher, UsherDrain)):
            apply(node, job_policy_for(node))
            drains[node] = tool(node, tmp_path)

        KubectlDrain(control, tmp_path).wait()
        control.wait_for("jobs", "backup", lambda job: job["status"].get("failed") == 1)
        for node in (older, together):
            wait_for_denial(drains[node], "holds the pod until it ends; waiting until 20")
            assert node.list("evictions") == []
        assert "expectedCompletionTime" not in wait_report(by_usher)
        for node in drains:
            assert is_running(node, pods[node])
            finish_job(node, pods[node])
        for node, drain in drains.items():
            drain.wait()
            node.wait_for("jobs", "backup", lambda job: job["status"].get("succeeded") == 1)
        messages = eventually(lambda: older.events("EvictionHeld"), "the pod has an Event")
        assert "ResponderPolicy jobs holds the pod" in messages[0]
        eventually(lambda: not is_marked(older, pods[older]), "the hold ends")

    def test_server_dry_run_ends_and_says_what_would_hold_each_pod(self, cluster):
        node, pod = busy_runner(cluster)
        node.run_pod("db-0", FIRST)
        flags = ("--force", "--dry-run=server", "--timeout=100s")
        done = cluster.plane.kubectl("drain", node.name, *flags)
        assert done.returncode == 0, done.stderr
        assert f"pod db-0 would be held: it has the responders {FIRST}" in done.stderr
        assert f"pod runner would be held: ResponderPolicy {node.namespace}" in done.stderr
        assert is_running(node, pod)
        assert node.list("evictionrequests") == []
        assert hold_status(node, pod) == {}

    def test_pod_that_turns_busy_again_while_a_pdb_blocks_it_is_held_again(self, cluster, tmp_path):
        node, pod = busy_runner(cluster, cluster_wide=True)
        node.create_budget("runners", {"app": "runner"})
        drain = KubectlDrain(node, tmp_path)
        start = eventually(lambda: hold_start(node, pod), "the pod is held")
        set_busy(node, busy=False)
        wait_for_denial(drain, "disruption budget")
        eventually(lambda: not is_marked(node, pod), "the hold ends")
        set_busy(node, busy=True)
        node.delete("poddisruptionbudgets", "runners")
        wait_for_denial(drain, HELD_AS_BUSY)
        eventually(lambda: is_marked(node, pod), "the pod is held again")
        assert hold_start(node, pod) == start
        set_busy(node, busy=False)
        drain.wait()
        assert node.evictions_called(201) == {"runner": 1}

    def test_pod_that_is_idle_only_between_two_calls_stays_held(self, cluster):
        node, _ = busy_runner(cluster)
        control = Node(cluster)
        control.run_pod("runner", labels={"busy": "true"})
        assert control.evict("runner").code == 201
        assert denial(node, HELD_AS_BUSY)
        set_busy(node, busy=False)
        eventually(lambda: node.evict("runner", "?dryRun=All").ok, "the gate sees an idle pod")
        set_busy(node, busy=True)
        assert denial(node, HELD_AS_BUSY)

    def test_uncordon_ends_the_hold_and_its_clock_is_reset_after_two_hours_without_a_call(
        self, cluster
    ):
        node, pod = busy_runner(cluster)
        cordon(node)
        assert denial(node, HELD_AS_BUSY)
        eventually(lambda: is_marked(node, pod), "the pod is held")
        age_hold(node, pod, only_clocks=True, hours=5)
        eventually(lambda: node.evict("runner", "?dryRun=All").ok, "the limit has passed")
        cordon(node, unschedulable=False)
        eventually(lambda: node.events("EvictionWithdrawn"), "the hold is withdrawn")
        assert not is_marked(node, pod)
        assert node.evict("runner", "?dryRun=All").ok, "the clock is kept"
        age_hold(node, pod, hours=2, minutes=6)
        eventually(lambda: not hold_status(node, pod), "the record is deleted")
        assert denial(node, HELD_AS_BUSY)

    def test_pod_is_held_again_after_its_maintenance_window_closes(self, cluster):
        opened = datetime.now(UTC) - timedelta(minutes=30)
        wait = {"atMost": "24h", "windows": [{"from": f"{opened:%H:%M}", "for": "2h"}]}
        node, _ = busy_runner(cluster, wait)
        node.create_budget("runners", {"app": "runner"})
        assert denial(node, "disruption budget")
        closes = datetime.now(UTC) + timedelta(seconds=3) - opened.replace(second=0)
        wait["windows"][0]["for"] = f"{closes.seconds}s"
        apply(node, policy_for(node, wait))
        eventually(lambda: denial(node, "until a maintenance window opens"), "the window closes")
        node.delete("poddisruptionbudgets", "runners")
        assert denial(node, "until a maintenance window opens")

    def test_annotation_that_is_added_during_a_drain_holds_the_pod(self, cluster, tmp_path):
        node, _ = busy_runner(cluster, {"atMost": "30m", "whileAnnotated": True})
        node.create_budget("runners", {"app": "runner"})
        drain, path = KubectlDrain(node, tmp_path), node.path("pods", "runner")
        wait_for_denial(drain, "disruption budget")
        node.patch(path, {"metadata": {"annotations": {SAFE_TO_EVICT: "false"}}})
        node.delete("poddisruptionbudgets", "runners")
        wait_for_denial(drain, f"while it is annotated {SAFE_TO_EVICT}=false")
        node.patch(path, {"metadata": {"annotations": {SAFE_TO_EVICT: None}}})
        drain.wait()

    def test_explicit_request_waits_before_the_pods_own_responders(self, cluster, controller):
        node = Node(cluster)
        pod = node.run_pod("runner", FIRST, annotations={DO_NOT_DISRUPT: "true"})
        apply(node, policy_for(node, {"atMost": "30m", "whileAnnotated": True}))
        node.request(pod, "drain")
        assert f"annotated {DO_NOT_DISRUPT}=true" in wait_report(node)["message"]
        expected = {WAIT_RESPONDER: "Active", FIRST: "Inactive", EVICTOR: "Inactive"}
        assert states(node.eviction("pod-1-runner")) == expected
        assert controller.metric("usher_controller_waiting_pods") == 1
        node.patch(node.path("pods", "runner"), {"metadata": {"annotations": {DO_NOT_DISRUPT: ""}}})
        node.wait_for_turn("runner")
        node.respond()
        node.wait_until_gone("pods", "runner")

    def test_gate_denies_the_controllers_eviction_call_if_the_pod_is_busy_again(self, cluster):
        node, pod = busy_runner(cluster)
        set_busy(node, busy=False)
        node.create_budget("runners", {"app": "runner"})
        node.request(pod, "drain")
        node.wait_for_evictor("runner", "disruption budget")
        set_busy(node, busy=True)
        node.delete("poddisruptionbudgets", "runners")
        eventually(lambda: is_marked(node, pod), "the gate holds the evictor")
        assert is_running(node, pod)
        node.withdraw("drain")
        eventually(lambda: not is_marked(node, pod), "the hold ends with the request")

    def test_pod_held_by_a_policy_takes_no_slot_from_another_pod_of_its_pdb(
        self, cluster, tmp_path
    ):
        node, pod = busy_runner(cluster, BUSY, FIRST)
        node.create_budget("runners", {"app": "runner"})
        node.run_pod("spare", FIRST, labels={"app": "runner"})
        assert denial(node, HELD_AS_BUSY)
        drain = KubectlDrain(node, tmp_path)
        node.wait_for_turn("spare")
        assert [each["metadata"]["name"] for each in node.list("evictions")] == ["pod-1-spare"]
        assert is_running(node, pod)
        drain.kill()

    @pytest.mark.parametrize("status", ["False", "Unknown"])
    def test_clock_that_is_behind_does_not_shorten_the_time_of_a_failed_node(self, status, cluster):
        node, _ = busy_runner(cluster)
        # A real node has fields from its creation on, so the API server tracks their managers.
        first = {"manager": "kubelet", "operation": "Update", "apiVersion": "v1"}
        first |= {"fieldsType": "FieldsV1", "fieldsV1": {"f:metadata": {"f:labels": {}}}}
        node.patch(f"/api/v1/nodes/{node.name}", {"metadata": {"managedFields": [first]}})

        def report(status, minutes_before):
            times = {
                "lastHeartbeatTime": ago(hours=3),
                "lastTransitionTime": ago(hours=3, minutes=minutes_before),
            }
            ready = {"type": "Ready", "status": status, **times}
            node.patch(f"/api/v1/nodes/{node.name}/status", {"status": {"conditions": [ready]}})

        report(status, minutes_before=0)
        assert denial(node, HELD_AS_BUSY)
        report("False", minutes_before=6)
        eventually(lambda: node.evict("runner", "?dryRun=All").ok, "the gate admits the pod")

    def test_pending_pod_and_pod_on_a_failed_node_are_not_held(self, cluster):
        (failed, pod), pending = busy_runner(cluster), Node(cluster)
        apply(pending, policy_for(pending, {"atMost": "4h"}))
        status = {
            "conditions": [
                {"type": "Ready", "status": "Unknown", "lastTransitionTime": ago(minutes=5)}
            ]
        }
        failed.patch(f"/api/v1/nodes/{failed.name}/status", {"status": status})
        eventually(lambda: failed.evict("runner", "?dryRun=All").ok, "the gate admits the pod")
        pending.request(pending.create_pod("runner", node=None), "drain")
        failed.request(pod, "drain")
        assert wait_report(pending, "completionTime")["message"] == "the pod is not running"
        assert (
            "its node has not been ready for 5m" in wait_report(failed, "completionTime")["message"]
        )


def test_hold_time_limit_survives_a_restart_and_a_leader_change_and_ends_with_a_warning(
    bed, tmp_path
):
    cluster, webhook = bed
    wait = BUSY | {"atMost": "25s"}
    (called, pod), (requested, other) = (busy_runner(cluster, wait) for _ in range(2))
    with controlled(cluster, tmp_path):
        first = denial(called, HELD_AS_BUSY)
        start = eventually(lambda: hold_start(called, pod), "the pod is held")
        requested.request(other, "drain")
        wait_report(requested)
        with webhook.away():
            pass
    with controlled(cluster, tmp_path):
        assert hold_start(called, pod) == start
        drain = KubectlDrain(called, tmp_path)
        text = drain.wait()
        requested.wait_until_gone("pods", "runner")
        for node in (called, requested):
            found = eventually(lambda n=node: warnings(n, "EvictionWaitExpired"), "it expires")
            assert ["stopped waiting at the limit of 25s" in each for each in found] == [True]
        assert webhook.usher.metric("usher_webhook_gate_waits_expired_total") == 1
    limit = first.rpartition("; ")[2]
    assert text.count("waiting until") == text.count(limit)
    assert requested.gate_request(other) is None, "the evictor must not wait a second time"
