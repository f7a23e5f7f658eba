"""Commands find the Lease of the controller that runs, among those that others have left.

The commands search the whole cluster, so these tests cannot share one with other controllers.
"""

import json
from datetime import UTC, datetime, timedelta

import pytest

from cli.connection.controller_settings import read_controller_settings
from cli.connection.running_controller import pause
from cluster.leases.controller_lease import PAUSED
from cluster.leases.leader_election import format_micro_time
from cluster.resources import LEASES, VALIDATING_CONFIGURATIONS
from drain.objects.key import Key
from rules.model.api import RESPONDERS_ANNOTATION
from tests.controller.program import running
from tests.e2e import rbac
from tests.e2e.api import MERGE_PATCH
from tests.e2e.cluster import running_cluster
from tests.e2e.waiting import eventually
from tools.controlplane import Mode
from tools.generate.rendering import render

pytestmark = pytest.mark.e2e

LEFTOVER, OWN = "usher-system/usher-controller", "platform/prod-controller"
OLD_PAUSE = {PAUSED: "last year"}
SETTINGS = {"usher.dev/wait-limit": "60s"}


@pytest.fixture(scope="module")
def api_server():
    with running_cluster(Mode.CRD_1_30) as cluster:
        for namespace in ("usher-system", "platform"):
            cluster.api("POST", "/api/v1/namespaces", {"metadata": {"name": namespace}})
        assert cluster.api("POST", "/api/v1/nodes", {"metadata": {"name": "node"}}).ok
        yield cluster


@pytest.fixture
def cluster(api_server):
    yield api_server
    for namespace in ("usher-system", "platform"):
        assert api_server.api("DELETE", LEASES.path(namespace)).ok
    assert api_server.api("DELETE", VALIDATING_CONFIGURATIONS.path()).ok


@pytest.fixture
def command(usher, cluster):
    def run(*arguments, identity="admin"):
        return usher(*arguments, "--kubeconfig", cluster.plane.kubeconfig(identity))

    return run


def create_lease(cluster, name, annotations=None, *, age=3600, duration=15):
    """Create the Lease of a controller that was killed ``age`` seconds ago."""
    key = Key(*name.split("/"))
    renewed = format_micro_time(datetime.now(UTC) - timedelta(seconds=age))
    spec = {"holderIdentity": "killed", "leaseDurationSeconds": duration, "renewTime": renewed}
    lease = {"metadata": {"name": key.name, "annotations": annotations}, "spec": spec}
    assert cluster.api("POST", LEASES.path(key.namespace), lease).ok


def annotations_of(cluster, name):
    lease = cluster.api("GET", LEASES.path(*name.split("/")))
    return lease.body["metadata"].get("annotations", {}) if lease.ok else {}


def controller(cluster, folder, name):
    namespace, lease = name.split("/")
    flags = ("--lease-namespace", namespace, "--lease-name", lease, "--retry-period", "0.2")
    return running(cluster, folder, *flags, identity="admin")


def wait_for_settings(cluster, name):
    eventually(lambda: SETTINGS.keys() <= annotations_of(cluster, name).keys(), f"{name} is held")


def register(cluster, namespace, name):
    """Register the chart's webhook, with no rules, so that the API server never calls it."""
    rendered = render({"fullnameOverride": name}).all("ValidatingWebhookConfiguration")
    (configuration,) = (each for each in rendered if each["metadata"]["name"] == name)
    for webhook in configuration["webhooks"]:
        webhook["clientConfig"]["service"]["namespace"] = namespace
        webhook["rules"] = []
    assert cluster.api("POST", VALIDATING_CONFIGURATIONS.path(), configuration).ok


def pauser_rules(name):
    roles = render({"fullnameOverride": name}).all("ClusterRole")
    return next(each["rules"] for each in roles if each["metadata"]["name"] == f"{name}-pauser")


def test_commands_use_the_running_controller_and_not_a_leftover_lease(cluster, command, tmp_path):
    create_lease(cluster, LEFTOVER, OLD_PAUSE)
    rbac.grant_everywhere(cluster, "drainer", *pauser_rules("prod"))
    with controller(cluster, tmp_path, OWN) as program:
        wait_for_settings(cluster, OWN)
        status = command("status", "-o", "json")
        shown = json.loads(status.stdout)["controller"]
        assert (shown["lease"], shown["paused"]) == (OWN, None)
        assert LEFTOVER not in status.stdout
        report = json.loads(command("check", "-o", "json").stdout)
        assert not {"paused", "no-leader"} & {each["name"] for each in report["problems"]}
        assert f"the Lease {OWN} has no rate limit state" in command("nodes").stderr
        named = command("status", "-o", "json", "--lease", LEFTOVER)
        assert json.loads(named.stdout)["controller"]["lease"] == LEFTOVER
        assert f"none holds the Lease {LEFTOVER}, but one holds {OWN}" in named.stdout
        drain = command("drain", "node", "--dry-run=server")
        assert (drain.exit_code, drain.stderr) == (0, "")

        refused = command("pause", "--lease", LEFTOVER)
        assert (refused.exit_code, refused.stdout) == (2, "")
        assert f"pause it with --lease {OWN}" in refused.stderr

        paused = command("pause", identity="drainer")
        assert (paused.exit_code, paused.stderr) == (0, "")
        assert paused.stdout == f"controller {OWN} is paused; undo with 'usher resume'\n"
        eventually(lambda: program.line("paused"), "the controller pauses")
        assert f"the unused Lease {LEFTOVER} is still paused" in command("resume").stderr
        eventually(lambda: program.line("resumed"), "the controller resumes")

        command("pause")
        wrong = command("resume", "--lease", LEFTOVER)
        assert wrong.exit_code == 1
        assert f"controller {OWN} is still paused" in wrong.stderr
        assert annotations_of(cluster, LEFTOVER) == {}


@pytest.mark.parametrize("is_takeover", [False, True], ids=["new Lease", "other settings before"])
def test_leader_publishes_its_settings_before_its_first_renewal(cluster, tmp_path, is_takeover):
    if is_takeover:
        create_lease(cluster, LEFTOVER, SETTINGS)
        path, released = LEASES.path(*LEFTOVER.split("/")), {"spec": {"holderIdentity": ""}}
        assert cluster.api("PATCH", path, released, content_type=MERGE_PATCH).ok
    no_renewal = ("--retry-period", "20m", "--renew-deadline", "40m", "--lease-duration", "1h")
    flags = ("--lease-namespace", "usher-system", "--wait-limit", "5m", *no_renewal)
    with running(cluster, tmp_path, *flags, identity="admin") as program:
        program.wait_for_lead()
        settings = read_controller_settings(annotations_of(cluster, LEFTOVER))
    assert settings.installation.wait_limit == timedelta(minutes=5)
    assert (settings.installation.probes, settings.has_surge) == (False, False)


def test_two_running_controllers_are_both_paused(cluster, command, tmp_path):
    with controller(cluster, tmp_path, OWN) as one, controller(cluster, tmp_path, LEFTOVER) as two:
        wait_for_settings(cluster, OWN)
        wait_for_settings(cluster, LEFTOVER)
        partial = command("pause", "--lease", LEFTOVER)
        assert partial.exit_code == 1
        assert f"controller {OWN} is not paused" in partial.stderr
        status = command("status")
        assert "paused" not in status.stdout
        assert f"another holds {LEFTOVER}" in status.stderr

        assert command("pause").exit_code == 0
        eventually(lambda: one.line("paused") and two.line("paused"), "both pause")
        assert command("resume").exit_code == 0
        eventually(lambda: one.line("resumed") and two.line("resumed"), "both resume")


def test_lease_that_the_user_may_not_change_does_not_prevent_the_pause(cluster, command, tmp_path):
    rbac.grant_everywhere(cluster, "responder-a", *pauser_rules("prod"))
    with controller(cluster, tmp_path, OWN) as program:
        wait_for_settings(cluster, OWN)
        create_lease(cluster, LEFTOVER, age=-60)  # it ranks first
        run = command("pause", identity="responder-a")
        assert run.exit_code == 1
        assert f"controller {LEFTOVER} is not paused" in run.stderr
        eventually(lambda: program.line("paused"), "the user's controller pauses")


def test_unexpired_lease_of_a_killed_controller_is_not_reported_as_paused(cluster, command):
    create_lease(cluster, LEFTOVER, age=0, duration=2)
    run = command("pause")
    assert run.exit_code == 0
    assert run.stdout.startswith(f"no controller runs with the Lease {LEFTOVER}: ")


def test_leader_that_does_not_renew_is_not_reported_as_paused(cluster, command, monkeypatch):
    monkeypatch.setattr(pause, "_CONFIRMATION_SECONDS", 0.3)
    create_lease(cluster, LEFTOVER, age=0, duration=3600)
    assert "has not confirmed the pause" in command("pause").stdout


def test_stopped_controller_is_found_by_its_webhook(cluster, command):
    create_lease(cluster, LEFTOVER, SETTINGS, age=60)
    register(cluster, "platform", "prod")
    refused = command("pause")
    assert refused.exit_code == 2
    assert "installed in the namespace platform, where no controller" in refused.stderr

    create_lease(cluster, OWN)  # releases before 0.3 record no settings
    run = command("pause", "--reason", "incident")
    assert (run.exit_code, run.stderr) == (0, "")
    assert run.stdout == (
        f"no controller runs with the Lease {OWN}: the pause is stored, and takes effect when one "
        "starts with that Lease; undo with 'usher resume'\n"
    )
    assert annotations_of(cluster, OWN)[PAUSED] == "incident"
    assert annotations_of(cluster, LEFTOVER) == SETTINGS


def test_role_without_list_permission_can_pause_and_gets_a_warning(cluster, command):
    create_lease(cluster, LEFTOVER)
    rules = [rule for rule in pauser_rules("usher") if "list" not in rule["verbs"]]
    rbac.grant(cluster, "usher-system", "oncall", *rules)
    doubt = "whether a controller runs with another Lease: the permission to list leases"
    run = command("pause", identity="oncall")
    assert run.exit_code == 0
    assert run.stdout.startswith("no controller runs")
    assert doubt in run.stderr
    assert PAUSED in annotations_of(cluster, LEFTOVER)
    assert doubt in command("status", identity="oncall").stderr
    assert command("resume", identity="oncall").exit_code == 0
    assert annotations_of(cluster, LEFTOVER) == {}


def test_dry_run_fails_if_the_leader_has_no_other_node(cluster, command):
    create_lease(cluster, LEFTOVER, SETTINGS, age=0, duration=3600)
    assert cluster.api("POST", "/api/v1/nodes", {"metadata": {"name": "only"}}).ok
    cluster.plane.kubectl("cordon", "node", check=True)
    responders = json.dumps([{"name": "db.acme.io/failover", "priority": 10_000}])
    pods = "/api/v1/namespaces/usher-system/pods"
    leader = {"name": "killed", "labels": {"app.kubernetes.io/part-of": "usher"}}
    try:
        for metadata in (
            leader,
            {"name": "db", "annotations": {RESPONDERS_ANNOTATION: responders}},
        ):
            spec = {"nodeName": "only", "containers": [{"name": "c", "image": "c"}]}
            assert cluster.api("POST", pods, {"metadata": metadata, "spec": spec}).ok
        dry_run = ("drain", "only", "--force", "--dry-run=client")
        whole = command(*dry_run)
        assert (whole.exit_code, "Usher's only controller" in whole.stdout) == (1, True), whole
        assert command(*dry_run, "--pod-selector=app.kubernetes.io/part-of!=usher").exit_code == 0
    finally:
        cluster.api("DELETE", f"{pods}?gracePeriodSeconds=0")
        cluster.api("DELETE", "/api/v1/nodes/only")
        cluster.plane.kubectl("uncordon", "node", check=True)
