"""The commands say when Usher cannot keep a limit. The tests share a cluster and run in order."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from cli.forecast.objects.hold_storage import REQUEST_COUNT
from tests.chart.registration import grant
from tests.cli.check.bed import VALUES, Bed, Workload, serving, without_usher
from tests.cli.check.pools import Pool
from tests.cli.check.users import run
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.fakes.programs.operators import owner
from tests.gate.scene import controlled
from tools.generate.rendering import NAMESPACE

pytestmark = pytest.mark.e2e

WAIT = {"atMost": "30m"}
UNLISTED = ", but a policy may hold pods that cannot be listed"
HOLD_COUNT = "count/evictionholds.usher.dev"
WRITE_FAILURES = "usher_webhook_gate_hold_write_failures_total"


@pytest.fixture(scope="module")
def bed(tmp_path_factory):
    """Usher after an outage: its Lease was last renewed ten minutes ago."""
    folder = tmp_path_factory.mktemp("degraded")
    renewed = f"{datetime.now(UTC) - timedelta(minutes=10):%Y-%m-%dT%H:%M:%S.%fZ}"
    lease = {"metadata": {"name": "usher-controller"}, "spec": {"renewTime": renewed}}
    with without_usher() as cluster:
        cluster.install_definitions()
        grant(cluster, VALUES)
        leases = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases"
        assert cluster.api("POST", leases, lease).ok
        with (
            serving(cluster, folder / "webhook", "--gate-mutating") as webhook,
            controlled(cluster, folder / "controller", "--wait-limit=1h"),
        ):
            bed = Bed(cluster, webhook)
            eventually(lambda: run(cluster, "check").returncode == 0, "the gate is in effect")
            yield bed


@pytest.fixture
def command(usher, bed):
    return lambda *arguments: usher(*arguments, "--kubeconfig", bed.cluster.plane.kubeconfig())


def check(command, workload):
    """Return the names of the problems, and the workload's outcome and limit."""
    flags = ("-n", workload.namespace, "--ignore=preventable-outage")  # of its only pod
    report = json.loads(command("check", *flags, "-o", "json").stdout)
    (row,) = report["workloads"]
    return [each["name"] for each in report["problems"]], row["outcome"], row["longestSeconds"]


def test_drain_warns_of_a_deadline_that_the_controller_does_not_enforce(bed, command):
    warning = "enforces no deadline before"
    workload = Workload(bed.cluster).deploy().policy(wait=WAIT)
    dry_run = ("drain", workload.name, "--dry-run=client")
    assert warning in command(*dry_run, "--deadline=5m").stderr
    assert warning not in command(*dry_run, "--deadline=25m").stderr
    assert warning not in command(*dry_run).stderr
    drain = command("drain", workload.name, "--deadline=1s", "--timeout=2s")
    assert drain.stderr.count(warning) == 1


def test_policy_that_was_stored_without_validation_is_a_problem(bed, command):
    workload = Workload(bed.cluster).deploy().policy(wait=WAIT)
    assert check(command, workload) == ([], "held", 1800)
    bed.register(lambda _, hook: None if hook["name"].startswith("policies.") else hook)
    path = f"/apis/usher.dev/v1alpha1/namespaces/{workload.namespace}/responderpolicies/web"
    invalid = {"spec": {"wait": {"atMost": "30min"}}}
    eventually(
        lambda: bed.cluster.api("PATCH", path, invalid, content_type=MERGE_PATCH).ok,
        "the API server skips the policies' webhook",
    )
    assert check(command, workload) == (["invalid-policy"], "held", 3600)  # the cluster's cap
    workload.patch(path, {"spec": {"wait": WAIT}})
    assert check(command, workload) == ([], "held", 1800)

    # The gate applies the wait of a policy whose selector is invalid.
    term = {"key": "app", "operator": "Exists", "values": ["web"]}
    workload.patch(path, {"spec": {"podSelector": {"matchExpressions": [term]}}})
    assert check(command, workload) == (["invalid-policy"], "held", 1800)
    assert not workload.evict(*workload.originals).ok
    workload.call("DELETE", path)
    bed.register()


def test_quota_that_rejects_holds_is_a_problem(bed, command):
    def set_quota(count):
        """This cluster has no quota controller to write the status."""
        status = {"hard": {HOLD_COUNT: count}, "used": {HOLD_COUNT: "0"}}
        workload.patch(f"{quotas}/objects/status", {"status": status})

    def denial():
        return workload.evict(*workload.originals).message

    workload = Workload(bed.cluster).deploy().policy(wait=WAIT)
    quotas = f"/api/v1/namespaces/{workload.namespace}/resourcequotas"
    quota = {"metadata": {"name": "objects"}, "spec": {"hard": {HOLD_COUNT: "0"}}}
    workload.call("POST", quotas, quota)
    set_quota("0")
    failures_before = bed.webhook.metric(WRITE_FAILURES)
    assert check(command, workload) == (["hold-not-stored"], "blocked", None)
    eventually(lambda: "exceeded quota" in denial(), "the gate cannot store the hold")
    assert bed.webhook.metric(WRITE_FAILURES) > failures_before
    status = command("status", "-n", workload.namespace)
    assert UNLISTED in status.stdout
    assert f"ResourceQuota {workload.namespace}/objects admits no further" in status.stderr

    set_quota("5")
    assert "ResourceQuota" not in command("status", "-n", workload.namespace).stderr
    assert check(command, workload) == ([], "held", 1800)
    eventually(lambda: "at most" in denial(), "the limit runs")


def test_status_names_a_quota_that_rejects_eviction_requests(bed, command):
    namespace, full = Workload(bed.cluster).namespace, {REQUEST_COUNT: "0"}
    quotas = f"/api/v1/namespaces/{namespace}/resourcequotas"
    assert bed.cluster.api("POST", quotas, {"metadata": {"name": "few"}, "spec": {"hard": full}}).ok
    status = {"status": {"hard": full, "used": full}}
    assert bed.cluster.api("PATCH", f"{quotas}/few/status", status, content_type=MERGE_PATCH).ok
    result = command("status", "-n", namespace)
    assert f"ResourceQuota {namespace}/few admits no further EvictionRequest" in result.stderr
    assert "No evictions in progress" not in result.stdout
    assert bed.cluster.api("DELETE", f"{quotas}/few").ok


def test_drain_shows_the_longer_time_limit_of_a_pod_that_is_evicted_last_on_its_node(bed, command):
    """This controller has no surge, so a single replica must go down."""
    workload = Workload(bed.cluster).deploy().policy(wait={"atMost": "5m", "keepAvailable": True})
    neighbor = Workload(bed.cluster)
    neighbor.name = workload.name
    neighbor.deploy().policy(wait=WAIT)
    report = json.loads(command("drain", workload.name, "--dry-run=client", "-o", "json").stdout)
    (last,) = (each for each in report["pods"] if each["namespace"] == workload.namespace)
    assert last["waitSeconds"] == 1800
    assert last["remarks"][-1]["message"].endswith(min(neighbor.originals))


def test_remedy_for_an_owned_stateful_set_changes_the_owner(bed, command):
    pool = Pool(bed.cluster)
    pool.deploy("db", 1, {"nodeName": pool.add_node()}, kind="statefulsets")
    metadata = {"ownerReferences": [owner("acme.io/v1", "Database", "db")]}
    pool.call("PATCH", pool.path("statefulsets", "db"), {"metadata": metadata})
    pool.budget("db", minAvailable=1)
    (problem,) = json.loads(command("check", "-n", pool.namespace, "-o", "json").stdout)["problems"]
    assert "2 replicas in Database/db, which owns the StatefulSet" in problem["remedy"]


def test_outdated_crd_of_holds_is_a_problem(bed, command):
    def patch_crd(operation):
        arguments = ("evictionholds.usher.dev", "--type=json", "-p", json.dumps([operation]))
        bed.cluster.plane.kubectl("patch", "crd", *arguments, check=True)

    workload = Workload(bed.cluster).deploy().policy(wait=WAIT | {"keepAvailable": True})
    schema = "/spec/versions/0/schema/openAPIV3Schema"
    fields = f"{schema}/properties/status/properties/workload/properties"
    patch_crd({"op": "move", "from": f"{fields}/last", "path": f"{fields}/other"})
    eventually(lambda: check(command, workload)[0] == ["outdated-crd"], "the CRD is reported")
    patch_crd({"op": "move", "from": f"{fields}/other", "path": f"{fields}/last"})
    eventually(lambda: check(command, workload)[0] == [], "the CRD is current again")


def test_missing_crd_of_holds_is_a_problem(bed, command):
    unknown = "CRD evictionholds.usher.dev is not installed"
    workload = Workload(bed.cluster).deploy().policy(wait=WAIT)
    status = command("status", "-n", workload.namespace)
    assert "No evictions in progress" in status.stdout
    assert unknown not in status.stderr
    bed.cluster.plane.kubectl("delete", "crd", "evictionholds.usher.dev", check=True)
    eventually(
        lambda: check(command, workload) == (["hold-not-stored"], "blocked", None),
        "the check reports the missing CRD",
    )
    status = command("status", "-n", workload.namespace)
    assert UNLISTED in status.stdout
    assert unknown in status.stderr
