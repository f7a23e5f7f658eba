"""Usher on the real API server and controller manager of Kubernetes 1.38.

They take a quarter of an hour to build, so only ``make test-kubernetes-1-38`` collects this file.
"""

import json
import os
import re
import subprocess
import sys

import pytest

from tests.controller.program import Program, states
from tests.controller.rights import CONTROLLER
from tests.e2e.waiting import eventually
from tests.examples.shell import page
from tests.gate.scene import FIRST, Node, controlled, gated
from tests.upstream.scene import POD, PROBE, Subject, play, usher, wait_for_state
from tests.upstream.switches import miss_deadlines, outlast_webhook_outage
from tests.upstream.table import TABLE
from tests.wait.scene import hold_status, is_running, set_busy
from tools.controlplane import Mode
from tools.controlplane.commands import EVICTION_CONTROLLERS, EVICTION_FEATURE_GATE
from tools.generate.rendering import NAMESPACE

pytestmark = pytest.mark.e2e


def restart_controller_manager(cluster, *, has_upstream):
    """As in a real cluster, the feature gate alone decides whether the two controllers run."""
    cluster.plane.stop_controller_manager()
    gate = [EVICTION_FEATURE_GATE] if has_upstream else []
    cluster.plane.start_controller_manager(EVICTION_CONTROLLERS, *gate)


@pytest.fixture(scope="module")
def bed():
    with gated(Mode.NATIVE_1_38) as bed:
        yield bed


@pytest.fixture(scope="module")
def cluster(bed):
    return bed[0]


@pytest.fixture
def controller(cluster, tmp_path):
    with controlled(cluster, tmp_path) as program:
        yield program


def switch(cluster, controller, *, has_upstream):
    restart_controller_manager(cluster, has_upstream=has_upstream)
    eventually(
        lambda: controller.metric("usher_controller_stood_down") == has_upstream, "Usher notices"
    )
    wait_for_state(cluster, "active" if has_upstream else "absent")


@pytest.mark.parametrize("is_paused", [False, True], ids=["running", "paused"])
@pytest.mark.parametrize("has_upstream", [False, True], ids=["alone", "beside-upstream"])
def test_commands_predict_the_outcome_with_and_without_the_upstream_controller(
    cluster, controller, has_upstream, is_paused
):
    switch(cluster, controller, has_upstream=has_upstream)
    play(cluster, controller, has_upstream=has_upstream, is_paused=is_paused)


def test_usher_takes_over_and_yields_in_the_middle_of_an_eviction(cluster, controller):
    switch(cluster, controller, has_upstream=True)
    node = Node(cluster)
    pods = [node.run_pod(name, FIRST) for name in ("db-0", "db-1", "db-2")]
    node.request(pods[0], "before")
    node.wait_for_turn("db-0")

    restart_controller_manager(cluster, has_upstream=False)
    node.request(pods[1], "unanswered")
    node.wait_for_turn("db-1")
    node.respond()
    for name in ("db-0", "db-1"):
        node.wait_until_gone("pods", name)

    node.request(pods[2], "after")
    node.wait_for_turn("db-2")
    switch(cluster, controller, has_upstream=True)
    node.respond()
    node.wait_for_reason("evictionrequests", "after", "PodDeleted")
    assert set(node.evictions_called(201).values()) == {1}


def test_upstream_controller_restarts_only_the_expired_request_that_check_warned_about(
    cluster, controller
):
    switch(cluster, controller, has_upstream=False)
    *withdrawn, named = miss_deadlines(cluster)
    switch(cluster, controller, has_upstream=True)
    # Until Usher has stood down, it can fail a new Eviction at the old deadline.
    eventually(
        lambda: any(states(each).get(FIRST) == "Active" for each in named.list("evictions")),
        "the upstream controller starts the responder",
    )
    named.respond()
    named.wait_until_gone("pods", POD)
    for subject in withdrawn:
        assert (len(subject.list("evictions")), is_running(subject, subject.pod)) == (1, True)


def test_usher_yields_to_the_upstream_controller_again_after_a_webhook_outage(bed, controller):
    cluster, webhook = bed
    switch(cluster, controller, has_upstream=True)
    outlast_webhook_outage(cluster, webhook)


def test_status_stops_showing_the_hold_reason_once_the_wait_has_ended(cluster, controller):
    switch(cluster, controller, has_upstream=True)
    subject = Subject(cluster, TABLE["policy"], has_upstream=True)
    subject.request(subject.pod, "drain")

    def status():
        return usher(cluster, "status", "-n", subject.namespace).output

    subject.wait_for_evictor(POD, "attempts=4")  # its next call comes after 40 seconds
    assert "busy" in status()
    set_busy(subject, busy=False)
    eventually(lambda: hold_status(subject, subject.pod)["phase"] != "Waiting", "the wait ends")
    shown = status()
    assert ("waiting for the evictor to retry" in shown, "busy" in shown) == (True, False), shown
    subject.wait_until_gone("pods", POD)


def test_evict_refuses_a_held_pod_if_the_upstream_controller_would_bypass_the_gate(
    cluster, controller
):
    switch(cluster, controller, has_upstream=True)
    subject = Subject(cluster, TABLE["policy"], has_upstream=True)
    configuration = "validatingwebhookconfiguration/usher-gate"
    names = "/webhooks/0/namespaceSelector/matchExpressions/0/values/-"
    patch = json.dumps([{"op": "add", "path": names, "value": subject.namespace}])
    cluster.plane.kubectl("patch", configuration, "--type=json", "-p", patch, check=True)
    eventually(lambda: subject.evict(POD, "?dryRun=All").ok, "the gate skips the namespace")

    run = usher(cluster, "evict", POD, "-n", subject.namespace, "--force")
    assert (run.code, "[upstream-skips-wait]" in run.output) == (1, True), run.output
    assert subject.stays
    subject.request(subject.pod, "control")
    subject.wait_until_gone("pods", POD)


@pytest.mark.parametrize("has_upstream", [True, False], ids=["answered", "unanswered"])
def test_request_that_probes_for_the_upstream_controller_passes_usher_audit(
    cluster, controller, has_upstream
):
    switch(cluster, controller, has_upstream=has_upstream)
    run = usher(cluster, "audit", "-n", NAMESPACE, "--fail-on-warnings")
    assert run.code == 0, run.output


def test_commands_do_not_claim_that_usher_yields_to_upstream_if_that_is_disabled(cluster, tmp_path):
    restart_controller_manager(cluster, has_upstream=False)
    with controlled(cluster, tmp_path, "--no-stand-down"):
        wait_for_state(cluster, "unchecked")
        status = usher(cluster, "status", "-o", "json").document
        assert status["controller"]["stoodDown"] is None
        assert "controller.standDown=false" in str(status["unknown"])
        assert "controller.standDown=false" in usher(cluster, "check").output
        node = Node(cluster)
        node.run_pod("web-0")
        assert usher(cluster, "evict", "web-0", "-n", node.namespace, "--force").code == 0


def migration_steps():
    """The code blocks of the page's steps: commands, or the flags for the API servers."""
    section = page("native-api.md").partition("## Migrate from CRDs")[2]
    steps = section.partition("\n### ")[0]
    return re.findall(r"```(console|text)\n(.*?)```", steps, re.DOTALL)


def run_commands(cluster, block, folder):
    programs = (
        f'usher() {{ "{sys.executable}" -m cli.main "$@"; }}\n'
        f'kubectl() {{ "{cluster.plane.binary("kubectl")}" "$@"; }}\n'
    )
    environment = os.environ | {"HOME": str(folder), "KUBECONFIG": str(cluster.plane.kubeconfig())}
    for command in re.findall(r"^ *\$ (.*)", block, re.MULTILINE):
        run = subprocess.run(
            ["sh", "-ec", programs + command],
            cwd=folder,
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
        print(f"$ {command}\n{run.stdout}{run.stderr}")
        assert run.returncode == 0, command


def test_migration_works_as_the_page_describes_it(tmp_path):
    lease = ("--lease-namespace", NAMESPACE)
    with (
        gated(Mode.CRD_1_38) as (cluster, _),
        Program(cluster, tmp_path, *lease, identity=CONTROLLER).killed_afterwards() as controller,
    ):
        restart_controller_manager(cluster, has_upstream=False)
        node = Node(cluster)
        pod = node.run_pod("db-0", FIRST)
        node.request(pod, "drain")
        node.wait_for_turn("db-0")

        for kind, block in migration_steps():
            if kind == "console":
                run_commands(cluster, block, tmp_path)
                continue
            cluster.plane.restart_apiserver(extra_arguments=block.split())
            cluster.api.close()
            cluster.plane.mode = Mode.NATIVE_1_38
            eventually(lambda: cluster.api("GET", PROBE).ok, "Usher has noticed the switch")
            wait_for_state(cluster, "absent")

        eviction = node.wait_for("evictions", "pod-1-db-0", lambda e: "Active" in str(states(e)))
        assert (states(eviction)[FIRST], is_running(node, pod)) == ("Active", True)
        node.respond()
        node.wait_for_reason("evictionrequests", "drain", "PodDeleted")
        assert not controller.line("standing down")
        expected = "custom resource definition is terminating"
        assert [line for line in controller.errors() if expected not in str(line)] == []


def test_going_back_to_crds_resumes_a_running_eviction(tmp_path):
    with gated(Mode.NATIVE_1_38) as (cluster, _):
        node = Node(cluster)
        with controlled(cluster, tmp_path):
            pod = node.run_pod("db-0", FIRST)
            node.request(pod, "drain")
            node.wait_for_turn("db-0")
            run_commands(cluster, "$ usher export back.jsonl", tmp_path)

        run_commands(cluster, "$ usher crds | kubectl apply -f -", tmp_path)
        cluster.plane.restart_apiserver(mode=Mode.CRD_1_38)
        cluster.api.close()
        eventually(lambda: cluster.api("GET", node.path("evictionrequests")).ok, "CRDs are served")
        assert node.list("evictionrequests") == []

        with controlled(cluster, tmp_path) as controller:
            wait_for_state(cluster, "absent")
            run_commands(cluster, "$ usher restore back.jsonl", tmp_path)
            node.wait_for_turn("db-0")
            assert is_running(node, pod), "a pod that already ran keeps its responders"
            assert "misplaced-responders" in usher(cluster, "check", "-o", "json").output
            node.respond()
            node.wait_for_reason("evictionrequests", "drain", "PodDeleted")
            assert not controller.line("standing down")

        spec = {key: pod["spec"][key] for key in ("containers", "evictionResponders")}
        created = node.call("POST", node.path("pods"), {"metadata": {"name": "new"}, "spec": spec})
        assert "evictionResponders" not in created.body["spec"], "the page warns of this"
