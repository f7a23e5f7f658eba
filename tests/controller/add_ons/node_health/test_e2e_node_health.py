"""Failed nodes in a real cluster, with every guard set to deny."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Final
from uuid import UUID

import pytest

from cluster.leases.controller_lease import RATE_LIMITS_ANNOTATION
from controller.add_ons.node_health.planning.zones import Health
from rules.model.api import API_VERSION
from tests.controller.add_ons.node_health.node_bed import SILENT_RESPONDER, Bed, running_bed
from tests.controller.program import Program, running
from tests.controller.rights import (
    CONTROLLER,
    DELETE_PODS,
    NODE_HEALTH,
    PERMISSIONS,
    STRANGER,
)
from tests.e2e import rbac
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.guarded import NAME, guarded
from tests.e2e.usher import registration_labels
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page, run_shell
from tests.fakes.programs.faulty_proxy import Proxy
from tests.fakes.programs.upstream_stand_in import answering_the_probe, remove_role
from tests.skips import native_only
from tools.controlplane import Mode, binary_path

pytestmark = pytest.mark.e2e

EVICTION_WRITES = 'usher_controller_writes_total{resource="evictions"'

FLAGS: Final = ("--node-health", "--node-eviction-rate", "2")
NODES: Final = 2
"""Nodes per zone. A zone with one failed node is still in the normal state."""
METRICS: Final = "usher_controller_node_health_"
NODES_PATH: Final = "/api/v1/nodes"


@pytest.fixture(scope="module", params=[Mode.NATIVE, Mode.CRD_1_34], ids=str)
def cluster(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    with running_bed(request.param) as cluster:
        Bed(cluster).create_nodes(NODES)
        rbac.grant_everywhere(cluster, CONTROLLER, *PERMISSIONS, *NODE_HEALTH)
        with guarded(cluster, cluster.plane.folder / "usher", CONTROLLER):
            yield cluster


@pytest.fixture
def bed(cluster: Cluster) -> Iterator[Bed]:
    """A new namespace, and nodes that are all ready; afterwards again."""
    bed = Bed(cluster, registration_labels(NAME))
    yield bed
    bed.turn(Health.READY, *bed.nodes())


@pytest.fixture
def program(bed: Bed, tmp_path: Path) -> Iterator[Program]:
    with running(bed.cluster, tmp_path, *FLAGS, identity=CONTROLLER) as program:
        program.wait_for_lead()
        yield program
        if not program.has_ended():
            stop_cleanly(program)


def stop_cleanly(program: Program) -> None:
    """Stop the controller cleanly, so that the next one need not wait for the Lease to expire."""
    program.terminate()
    eventually(program.has_ended, "the controller ends")


def test_pods_of_a_failed_node_are_evicted(bed: Bed, program: Program) -> None:
    for node in bed.nodes("a"):
        for number in range(3):
            bed.create_pod(f"{node}-pod-{number}")
    tolerant = {"tolerations": [{"operator": "Exists"}]}
    bed.create_pod("a-00-pod-tolerant", **tolerant)
    bed.turn(Health.UNREACHABLE, "a-00")
    eventually(lambda: bed.pods("a-00") == {"a-00-pod-tolerant"}, "its pods are evicted")
    bed.wait_until_gone()
    assert len(bed.pods("a-01")) == 3
    (event,) = eventually(lambda: bed.events("EvictingPods"), "an Event")
    assert event["involvedObject"]["kind"] == "Node"
    assert event["message"] == "The node is unreachable: requesting eviction of 3 pods."
    assert program.metric(f"{METRICS}evictions_requested_total") == 3
    assert program.metric(f"{METRICS}turns_total") == 1


def test_pods_leave_a_healthy_node_for_a_taint_that_they_do_not_tolerate(
    bed: Bed, program: Program
) -> None:
    key = "acme.io/maintenance"
    tolerant = {"tolerations": [{"key": key, "operator": "Exists"}]}
    bed.create_pod("c-00-pod-stays", **tolerant)
    bed.create_pod("c-00-pod-0", [SILENT_RESPONDER])
    bed.taint("c-00", {"key": key, "effect": "NoExecute"})
    eventually(lambda: bed.requests("Eviction").keys() == {"c-00-pod-0"}, "it is asked to leave")
    bed.taint("c-00")
    bed.wait_until_gone()
    assert bed.pods("c-00") == {"c-00-pod-stays", "c-00-pod-0"}
    bed.create_pod("c-00-pod-1")
    bed.taint("c-00", {"key": key, "effect": "NoExecute"})
    eventually(lambda: "c-00-pod-1" not in bed.pods("c-00"), "it is evicted")
    assert program.metric(f"{METRICS}turns_total") == 0
    bed.taint("c-00")
    bed.wait_until_gone()


def test_pod_blocked_by_its_pdb_is_deleted_at_the_deadline(bed: Bed, tmp_path: Path) -> None:
    """The only replica is on a dead node and its PDB requires one, so nothing else replaces it."""
    rbac.grant_everywhere(bed.cluster, CONTROLLER, DELETE_PODS)
    bed.create_budget("db")
    bed.create_pod("c-00-pod-0", labels={"app": "db"})
    flags = (*FLAGS, "--node-health-deadline", "20", "--lease-name", "deadline")
    with running(bed.cluster, tmp_path, *flags, identity=CONTROLLER) as program:
        program.wait_for_lead()
        bed.turn(Health.UNREACHABLE, "c-00")
        eventually(lambda: bed.events("EvictionRefused"), "the budget refuses")
        oldest = f"{METRICS}oldest_request_seconds"
        eventually(lambda: program.metric(oldest) > 0, "the metric tells")
        eventually(lambda: not bed.pods("c-00"), "the pod is deleted")

        def told() -> list[Object]:
            """Return this pod's Events. The node also has Events of other tests."""
            objects = [event["involvedObject"] for event in bed.events("DeletedOverdue")]
            return [each for each in objects if each["namespace"] == bed.namespace]

        (pod,) = eventually(told, "an Event")
        assert (pod["kind"], pod["name"]) == ("Pod", "c-00-pod-0")
        assert program.metric(f"{METRICS}pods_deleted_total") >= 1
        bed.turn(Health.READY, "c-00")
        bed.wait_until_gone()


def test_a_recovered_node_keeps_its_pods(bed: Bed, program: Program) -> None:
    pod = bed.create_pod("b-00-pod-0", [SILENT_RESPONDER])
    bed.turn(Health.NOT_READY, "b-00")
    eventually(lambda: bed.requests("Eviction"), "the pod is asked to leave")
    path = f"/apis/lifecycle.k8s.io/v1alpha1/namespaces/{bed.namespace}/evictions/pod-1-b-00-pod-0"
    eventually(lambda: bed.cluster.api("GET", path).ok, "its eviction begins")
    bed.turn(Health.READY, "b-00")
    bed.wait_until_gone()
    assert bed.pods("b-00") == {pod["metadata"]["name"]}
    eventually(lambda: bed.events("EvictionsWithdrawn"), "an Event")
    assert program.metric(f"{METRICS}evictions_withdrawn_total") == 1


def test_requests_are_withdrawn_on_recovery_after_an_api_server_restart(
    bed: Bed, program: Program
) -> None:
    pod = bed.create_pod("a-01-pod-0", [SILENT_RESPONDER])
    bed.turn(Health.UNREACHABLE, "a-01")
    eventually(lambda: bed.requests("Eviction"), "the pod is asked to leave")
    bed.cluster.plane.stop_apiserver()
    eventually(lambda: program.ask("/readyz")[0] == 503, "the controller sees it")
    bed.cluster.plane.start_apiserver()
    bed.cluster.api.close()  # its connections have ended with the old one
    eventually(lambda: program.ask("/readyz")[0] == 200, "the controller is ready again")
    bed.turn(Health.READY, "a-01")
    bed.wait_until_gone()
    assert bed.pods("a-01") == {pod["metadata"]["name"]}


@native_only
def test_keeps_running_beside_the_upstream_controller(bed: Bed, tmp_path: Path) -> None:
    """Node health creates its requests, and leaves the Evictions to the upstream controller."""
    bed.create_pod("b-01-pod-0", [SILENT_RESPONDER])
    with (
        answering_the_probe(bed.cluster, "kube-system"),
        running(bed.cluster, tmp_path, *FLAGS, identity=CONTROLLER) as program,
    ):
        eventually(lambda: program.metric("usher_controller_stood_down"), "Usher stands down")
        bed.turn(Health.UNREACHABLE, "b-01")
        eventually(bed.asked, "node health requests the eviction")
        assert EVICTION_WRITES not in program.ask("/metrics")[1]
        remove_role(bed.cluster)
        eventually(
            lambda: EVICTION_WRITES in program.ask("/metrics")[1],
            "Usher reconciles Evictions again",
        )
        bed.turn(Health.READY, "b-01")
        bed.wait_until_gone()
        stop_cleanly(program)


def test_zone_state_is_reported_in_a_metric_and_an_event(bed: Bed, program: Program) -> None:
    bed.turn(Health.UNREACHABLE, *bed.nodes("c"))
    eventually(lambda: program.zone_state("c") == "full disruption", "the metric says so")

    def told() -> list[Object]:
        events = bed.events("ZoneChanged")
        return [event for event in events if "eu-1/c: full disruption" in event["message"]]

    (event,) = eventually(told, "an Event")
    assert event["involvedObject"]["kind"] == "Lease"
    bed.turn(Health.READY, *bed.nodes("c"))
    eventually(lambda: program.zone_state("c") == "normal", "the metric says so")


def test_a_dry_run_writes_nothing(bed: Bed, tmp_path: Path) -> None:
    def lease() -> Object:
        path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/dry-run"
        return bed.cluster.api("GET", path).body

    flags = (*FLAGS, "--node-health-dry-run", "--lease-name", "dry-run")
    bed.create_pod("a-00-pod-0", [SILENT_RESPONDER])
    before = len(bed.events("EvictingPods"))
    with running(bed.cluster, tmp_path, *flags, identity=CONTROLLER) as program:
        program.wait_for_lead()
        bed.turn(Health.UNREACHABLE, "a-00")
        turns = f"{METRICS}turns_total"
        eventually(lambda: program.metric(turns) == 1, "a turn is reported")
        line = program.line("requesting eviction of 1 pod")
        assert line is not None
        assert (line["node"], line["dry_run"]) == ("a-00", True)
        bed.turn(Health.READY, "a-00")
        withdrawn = f"{METRICS}evictions_withdrawn_total"
        eventually(lambda: program.metric(withdrawn) == 1, "so is the withdrawal")
        assert (program.metric(turns), program.metric(f"{METRICS}dry_run")) == (1, 1)
        # The leader writes its annotations when it renews the Lease.
        renewed = lease()["spec"]["renewTime"]
        eventually(lambda: lease()["spec"]["renewTime"] != renewed, "the Lease is renewed")
    assert bed.asked() == []
    assert len(bed.events("EvictingPods")) == before
    assert RATE_LIMITS_ANNOTATION not in lease()["metadata"]["annotations"]


def test_zone_token_buckets_are_stored_in_the_lease(bed: Bed, program: Program) -> None:
    path = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/usher-controller"

    def zones() -> list[str]:
        annotations = bed.cluster.api("GET", path).body["metadata"].get("annotations", {})
        return [
            zone["zone"]
            for zone in json.loads(annotations.get(RATE_LIMITS_ANNOTATION, "{}")).get("zones", [])
        ]

    eventually(lambda: zones() == ["a", "b", "c"], "the budgets are stored")


def test_missing_permissions_are_named(bed: Bed, tmp_path: Path) -> None:
    rbac.grant_everywhere(bed.cluster, STRANGER, *PERMISSIONS)
    flags = (*FLAGS, "--lease-name", "node-rights")
    with running(bed.cluster, tmp_path, *flags, identity=STRANGER) as program:
        wanted = 'the permission to list nodes of API group ""'
        eventually(lambda: wanted in program.ask("/readyz")[1], "the missing permission is named")
        program.wait_for_lead()
        rbac.grant_everywhere(bed.cluster, STRANGER, NODE_HEALTH[0])
        eventually(lambda: program.ask("/readyz")[0] == 200, "nodes can be read")
        bed.create_pod("a-00-pod-0", [SILENT_RESPONDER])
        bed.turn(Health.UNREACHABLE, "a-00")
        wanted = "the permission to create evictionrequests"
        eventually(lambda: program.line(wanted), "the missing permission is named")
        rbac.grant_everywhere(bed.cluster, STRANGER, *NODE_HEALTH[1:])


def test_other_work_continues_while_nodes_cannot_be_read(bed: Bed, tmp_path: Path) -> None:
    with Proxy(bed.cluster.plane) as proxy:
        proxy.loses = lambda seen: seen.path == NODES_PATH
        kubeconfig = str(proxy.kubeconfig(tmp_path, CONTROLLER))
        flags = (*FLAGS, "--kubeconfig", kubeconfig, "--lease-name", "blind")
        with running(bed.cluster, tmp_path, *flags, identity=CONTROLLER) as program:
            program.wait_for_lead()
            bed.request(bed.create_pod("c-00-pod-0"))
            eventually(lambda: not bed.pods("c-00"), "the pod is evicted")
            assert "nodes" in program.ask("/readyz")[1]
            proxy.loses = lambda _: False
            bed.create_pod("a-00-pod-0", [SILENT_RESPONDER])
            bed.turn(Health.UNREACHABLE, "a-00")
            eventually(lambda: bed.requests("Eviction"), "nodes are seen to")
            bed.turn(Health.READY, "a-00")
            bed.wait_until_gone()


def test_recovered_node_is_not_evicted_when_the_watch_is_stale(bed: Bed, tmp_path: Path) -> None:
    """The node watch stalls between the node's failure and its turn."""
    pod = bed.create_pod("a-00-pod-0", [SILENT_RESPONDER])
    with Proxy(bed.cluster.plane) as proxy:
        kubeconfig = str(proxy.kubeconfig(tmp_path, CONTROLLER))
        flags = ("--node-health", "--kubeconfig", kubeconfig, "--lease-name", "unseen")
        with running(bed.cluster, tmp_path, *flags, identity=CONTROLLER) as program:
            program.wait_for_lead()
            bed.turn(Health.UNREACHABLE, "a-00")
            waiting = f"{METRICS}zone_queue_length"
            eventually(lambda: program.metric(waiting) == 1, "the node waits for its turn")
            proxy.mutes = lambda seen: seen.path == NODES_PATH
            bed.turn(Health.READY, "a-00")
            look = f"{NODES_PATH}/a-00"
            eventually(lambda: look in {seen.path for seen in proxy.seen}, "it is looked at")
            eventually(lambda: program.metric(waiting) == 0, "what was seen counts")
            assert program.metric(f"{METRICS}turns_total") == 0
    assert bed.asked() == []
    assert bed.pods("a-00") == {pod["metadata"]["name"]}


def test_documented_cleanup_script_deletes_leftover_requests(
    bed: Bed, program: Program, tmp_path: Path
) -> None:
    for node in ("a-00", "c-00"):
        bed.create_pod(f"{node}-pod-0", [SILENT_RESPONDER])
    bed.turn(Health.UNREACHABLE, "a-00", "c-00")
    eventually(lambda: len(bed.requests()) == 2, "the pods are asked to leave")
    stop_cleanly(program)
    (script,) = (block for block in blocks(page("node-health.md"), "sh") if "delete" in block)
    kubeconfig = str(bed.cluster.plane.kubeconfig())
    run = run_shell(script, tmp_path, binary_path("kubectl-1.34").parent, KUBECONFIG=kubeconfig)
    assert run.returncode == 0, run.stderr
    assert bed.requests() == {}


def test_request_denied_by_admission_does_not_block_other_pods(bed: Bed, tmp_path: Path) -> None:
    _refuse_requests(bed)
    names = {f"b-00-pod-{name}" for name in ("0", "refused", "1")}
    for name in names:
        bed.create_pod(name, [SILENT_RESPONDER])
    program = Program(bed.cluster, tmp_path, *FLAGS, identity=CONTROLLER)
    with program.killed_afterwards():
        program.wait_for_lead()
        bed.turn(Health.UNREACHABLE, "b-00")
        wanted = names - {"b-00-pod-refused"}
        eventually(lambda: bed.requests().keys() == wanted, "the others are asked to leave")
        (error,) = eventually(program.errors, "it is told")
        assert "b-00-pod-refused is needed" in error["error"]
        bed.turn(Health.READY, "b-00")
        bed.wait_until_gone()
        stop_cleanly(program)


def test_terminating_namespace_does_not_block_pods_in_other_namespaces(
    bed: Bed, program: Program
) -> None:
    other = Bed(bed.cluster, registration_labels(NAME))
    for each in (bed, other):
        each.create_pod("c-01-pod-0", [SILENT_RESPONDER])
    bed.cluster.plane.stop_controller_manager()  # or it would be over too soon to be seen
    path = f"/api/v1/namespaces/{other.namespace}"
    assert bed.cluster.api("DELETE", path).ok
    bed.turn(Health.UNREACHABLE, "c-01")
    eventually(lambda: program.line("the namespace is being deleted"), "the controller sees it")
    eventually(bed.requests, "the pod elsewhere is asked to leave")
    bed.cluster.plane.start_controller_manager()
    eventually(lambda: bed.cluster.api("GET", path).code == 404, "the namespace is gone")
    bed.turn(Health.READY, "c-01")
    bed.wait_until_gone()


def _refuse_requests(bed: Bed) -> None:
    """Let the API server refuse EvictionRequests for pods whose names end so."""
    group = "/apis/admissionregistration.k8s.io/v1"
    rule = {
        "apiGroups": ["lifecycle.k8s.io"],
        "apiVersions": ["*"],
        "resources": ["evictionrequests"],
        "operations": ["CREATE"],
    }
    name = "object.spec.target.pod.name"
    validation = {
        "expression": f"!{name}.endsWith('-refused')",
        "messageExpression": f"{name} + ' is needed'",
    }
    spec = {"matchConstraints": {"resourceRules": [rule]}, "validations": [validation]}
    policy = {"metadata": {"name": "needed"}, "spec": spec}
    binding = {
        "metadata": {"name": "needed"},
        "spec": {"policyName": "needed", "validationActions": ["Deny"]},
    }
    assert bed.cluster.api("POST", f"{group}/validatingadmissionpolicies", policy).ok
    assert bed.cluster.api("POST", f"{group}/validatingadmissionpolicybindings", binding).ok
    path = f"/apis/lifecycle.k8s.io/v1alpha1/namespaces/{bed.namespace}/evictionrequests"
    target = {"pod": {"name": "any-refused", "uid": str(UUID(int=1))}}
    request = {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": {"name": "trial"},
        "spec": {"target": target, "requester": "a.acme.io/b", "intent": "Eviction"},
    }

    def is_in_effect() -> bool:
        answer = bed.cluster.api("POST", f"{path}?dryRun=All", request)
        return "any-refused is needed" in answer.message if not answer.ok else False

    eventually(is_in_effect, "the policy is in effect")
