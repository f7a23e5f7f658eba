"""A hold's clock, its overrides, and when it applies, with real drains beside controls.

The scenarios mostly wait, so they run at once, each in its own namespaces.
"""

import re
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from functools import partial

import pytest

from cluster.leases.controller_lease import PAUSED
from rules.model.api import PodReference
from rules.model.lifecycle.old_hold_format import (
    HELD_LABEL,
    WAIT_REASON_ANNOTATION,
    WAIT_START_ANNOTATION,
)
from rules.rule_parts.installation import RECLAIM_TAINTS
from rules.text.times import parse_time
from tests.chart.registration import request_for
from tests.controller.rights import CONTROLLER
from tests.e2e.times import ago, now
from tests.e2e.waiting import eventually
from tests.gate.scene import FIRST, Node, controlled, gated
from tests.gate.tools import KubectlDrain, UsherDrain
from tests.gate.workload import LABELS, Workload
from tests.wait.scene import (
    BUSY,
    age_hold,
    apply,
    busy_runner,
    cordon,
    hold_start,
    hold_status,
    is_marked,
    is_running,
    job_on,
    job_policy_for,
    met_times,
    policy_for,
    running_pod,
    set_busy,
    wait_for_denial,
    warnings,
)
from tools.controlplane import Mode
from tools.controlplane.fake_kubelet import START_SECONDS
from tools.generate.rendering import NAMESPACE
from webhook.gate.progress import call_time_annotation
from webhook.gate.writes.request_plan import request_document

pytestmark = pytest.mark.e2e

OPERATOR = "viewer"
"""A user whose only role is ``usher-drainer``."""
HALF_HOUR = BUSY | {"atMost": "30m"}
THEN_EVICT = ("--deadline=1s", "--then-evict")
WAITING = "waiting until"
LEASE = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/usher-controller"


@pytest.fixture(scope="module")
def cluster():
    with gated(Mode.CRD_1_30, workloads=True) as (cluster, _):
        role = (OPERATOR, "--clusterrole=usher-drainer", f"--user={OPERATOR}")
        cluster.plane.kubectl("create", "clusterrolebinding", *role, check=True)
        yield cluster


@pytest.fixture(scope="module", autouse=True)
def controller(cluster, tmp_path_factory):
    with controlled(cluster, tmp_path_factory.mktemp("controller")) as program:
        yield program


def as_operator(node):
    return f"--kubeconfig={node.cluster.plane.kubeconfig(OPERATOR)}"


def limits(text):
    return [parse_time(each) for each in re.findall(rf"{WAITING} (\S+) at most", text)]


def held_limit(node):
    """Call until the gate has stored a limit, and return it."""

    def shown():
        answer = node.evict("runner")
        assert answer.code == 429, answer.message
        return limits(answer.message)

    return eventually(shown, "the 429 names a limit")[0]


def assert_clock_starts_now(node, length):
    before = now() - timedelta(seconds=2)  # the gate estimates the API server's time
    assert before <= held_limit(node) - length <= now() + timedelta(seconds=2)


def warning(node, reason):
    return eventually(lambda: warnings(node, reason), f"a Warning Event {reason}")[0]


def test_then_evict_flag_skips_a_responder_without_waiting_for_a_watch_event(cluster, tmp_path):
    """Runs before the scenarios, whose writes would hide that the gate waits for a watch event."""
    control, node = Node(cluster), Node(cluster)
    control.run_pod("db-0")
    node.run_pod("db-0", FIRST)
    for each in (control, node):
        UsherDrain(each, tmp_path, *THEN_EVICT, as_operator(each)).wait()
        assert each.evictions_called(429)["db-0"] <= 2


def test_clock_is_reset_after_a_minute_of_pod_idleness_even_while_usher_is_paused(
    cluster, controller, tmp_path
):
    """It runs before the scenarios, which the pause would stop. The control stays busy."""
    (node, pod), (control, other) = runners = [busy_runner(cluster, HALF_HOUR) for _ in range(2)]
    for each, _ in runners:
        cordon(each)
        held_limit(each)
    node.patch(LEASE, {"metadata": {"annotations": {PAUSED: "incident"}}})
    try:
        eventually(lambda: controller.metric("usher_controller_paused"), "the controller is paused")
        set_busy(node, busy=False)
        eventually(lambda: met_times(node, pod), "the controller sees the idle pod")
        for each, runner in runners:
            age_hold(each, runner, minutes=40)
        eventually(lambda: not hold_status(node, pod), "the idle minute resets the clock")
        set_busy(node, busy=True)
    finally:
        node.patch(LEASE, {"metadata": {"annotations": {PAUSED: None}}})
    assert_clock_starts_now(node, timedelta(minutes=30))
    assert hold_status(control, other)
    assert WAITING not in KubectlDrain(control, tmp_path).wait()


def drain_under_a_pdb_waits_once(tool, cluster, folder):
    node, _ = busy_runner(cluster, BUSY | {"atMost": "20s"})
    node.create_pod("spare", node=Node(cluster).name, labels={"app": "runner"})
    node.create_budget("runners", {"app": "runner"}, healthy=2)
    (limit,) = set(limits(tool(node, folder).wait()))
    assert now() >= limit - timedelta(seconds=2)
    assert "at the limit of 20s" in warning(node, "EvictionWaitExpired")
    assert tool is KubectlDrain or not node.evictions_called(429), "the evictor was held again"


def returning_drain_reaches_the_limit(between, cluster, folder):
    """In the control, the drain returns after three hours, for another maintenance."""
    node, pod = busy_runner(cluster, HALF_HOUR)
    pause = timedelta(hours=3) if between == "control" else timedelta(minutes=26)

    def attempt_and_give_up():
        drain = KubectlDrain(node, folder)
        wait_for_denial(drain, WAITING)
        drain.kill()
        if between != "cordoned":
            cordon(node, unschedulable=False)
            eventually(lambda: hold_status(node, pod)["phase"] == "Abandoned", "the hold ends")
        age_hold(node, pod, seconds=pause.total_seconds())
        eventually(lambda: hold_status(node, pod).get("phase") != "Waiting", "it is given up")
        return limits(drain.text)[0]

    first = attempt_and_give_up()
    if between == "control":
        assert_clock_starts_now(node, timedelta(minutes=30))
        return
    assert attempt_and_give_up() == first - pause
    assert WAITING not in KubectlDrain(node, folder).wait()
    assert "at the limit of 30m" in warning(node, "EvictionWaitExpired")


def cordon_does_not_prevent_a_clock_reset(case, cluster, folder):
    """The control's drain returns after 100 minutes, and its clock has run out."""
    (node, pod), (control, other) = runners = [busy_runner(cluster, HALF_HOUR) for _ in range(2)]
    for each, runner in runners:
        if case == "second policy":
            apply(each, policy_for(each, {"atMost": "10m"}, cluster_wide=True))
        cordon(each, unschedulable=case != "cordoned after the call")
        held_limit(each)
        cordon(each)
        age_hold(each, runner, minutes=100)
        eventually(lambda e=each, p=runner: not is_marked(e, p), "the drain is given up")
    age_hold(node, pod, days=3)
    assert_clock_starts_now(node, timedelta(minutes=30))
    wait_for_denial(KubectlDrain(node, folder), WAITING)
    start = hold_start(control, other)
    assert WAITING not in KubectlDrain(control, folder).wait()
    assert f"The atMost timeout was started at {start} by admin." in warning(
        control, "EvictionWaitExpired"
    )


def hold_of_release_3_stays_waiting_until_the_calls_stop(minutes, cluster, _folder):
    node, pod = busy_runner(cluster)
    target, time = PodReference(name="runner", uid=pod["metadata"]["uid"]), ago(minutes=minutes)
    request = request_document(node.namespace, target, "jane", parse_time(time))
    request["spec"]["intent"] = "Withdrawn"
    request["metadata"]["labels"][HELD_LABEL] = "true"
    request["metadata"]["annotations"] |= {
        WAIT_START_ANNOTATION: time,
        WAIT_REASON_ANNOTATION: "busy",
        call_time_annotation("jane"): time,
    }
    eventually(lambda: node.evict("runner", "?dryRun=All").code == 429, "the policy is in effect")
    assert cluster.api("POST", node.path("evictionrequests"), request, identity=CONTROLLER).ok
    status = eventually(lambda: hold_status(node, pod), "the controller writes the record")
    assert status["phase"] == ("Waiting" if minutes < 20 else "Abandoned")
    assert (status["lastCaller"], status["clocks"]["startTime"]) == ("jane", time)


def new_job_gets_a_new_clock_after_an_idle_minute(cluster, folder):
    """The control's first job is still running."""
    (node, pod), (control, other) = runners = [busy_runner(cluster, HALF_HOUR) for _ in range(2)]
    for each, runner in runners:
        held_limit(each)
        age_hold(each, runner, minutes=40)
    set_busy(node, busy=False)
    eventually(lambda: not hold_status(node, pod), "an idle minute clears the clock")
    set_busy(node, busy=True)
    assert_clock_starts_now(node, timedelta(minutes=30))
    wait_for_denial(KubectlDrain(node, folder), WAITING)
    assert hold_status(control, other)
    assert WAITING not in KubectlDrain(control, folder).wait()


def tenant_cannot_set_the_clock(year, cluster, folder):
    node, pod = busy_runner(cluster, HALF_HOUR)
    if year:
        request = request_for("mine", "runner", pod["metadata"]["uid"])
        request["spec"]["intent"] = "Withdrawn"
        request["metadata"] |= {
            "labels": {"usher.dev/gate": "true", HELD_LABEL: "true"},
            "annotations": {
                WAIT_START_ANNOTATION: f"{year}-01-01T00:00:00Z",
                WAIT_REASON_ANNOTATION: "busy",
            },
        }
        node.call("POST", node.path("evictionrequests"), request)
    assert_clock_starts_now(node, timedelta(minutes=30))
    age_hold(node, pod, only_clocks=True, minutes=30)
    KubectlDrain(node, folder).wait()


def operator_sees_and_overrides_a_hold(tool, cluster, folder):
    node, pod = busy_runner(cluster)
    kubectl = partial(cluster.plane.kubectl, "-n", node.namespace, identity=OPERATOR, check=True)
    drain = tool(node, folder)
    wait_for_denial(drain, WAITING)
    status, uid = hold_status(node, pod), pod["metadata"]["uid"]
    heading, row = kubectl("get", "evictionholds").stdout.splitlines()
    assert heading.split() == ["NAME", "POD", "NODE", "PHASE", "LIMIT", "REASON", "AGE"]
    assert row.split()[:5] == [uid, "runner", node.name, "Waiting", status["limitTime"]]
    assert "holds the pod while its labels match busy=true" in row
    assert set(limits(drain.text)) == {parse_time(status["limitTime"])}

    kubectl("annotate", "evictionhold", uid, "usher.dev/release=true", "--overwrite")
    drain.wait()
    assert "annotated usher.dev/release" in warning(node, "EvictionWaitSkipped")


def withdraw_clears_the_clock(tool, cluster, folder):
    node, pod = busy_runner(cluster, HALF_HOUR)
    drain = tool(node, folder)
    wait_for_denial(drain, WAITING)
    drain.kill()
    age_hold(node, pod, only_clocks=True, minutes=20)
    assert "Warning" not in UsherDrain(node, folder, "--withdraw", as_operator(node)).wait()
    assert hold_status(node, pod) == {}
    assert_clock_starts_now(node, timedelta(minutes=30))


def then_evict_skips_a_wait(pdb, cluster, folder):
    """The control has ``--deadline`` without ``--then-evict``."""
    (node, _), (control, kept) = runners = [busy_runner(cluster) for _ in range(2)]
    for each, _ in runners if pdb else ():
        each.create_pod("spare", node=Node(cluster).name, labels={"app": "runner"})
        each.create_budget("runners", {"app": "runner"}, healthy=2)
    waiting = UsherDrain(control, folder, "--deadline=1s", as_operator(control))
    UsherDrain(node, folder, *THEN_EVICT, as_operator(node)).wait()
    assert "busy=true" in warning(node, "EvictionWaitSkipped")
    eventually(waiting.has_ended, "the control gives up")
    assert is_running(control, kept)


def held_job(cluster, folder, tool=KubectlDrain):
    node = Node(cluster)
    apply(node, job_policy_for(node), job_on(node))
    running_pod(node)
    drain = tool(node, folder)
    wait_for_denial(drain, WAITING)
    return node, drain


def job_stays_until_its_node_has_not_been_ready_for_five_minutes(becomes_unknown, cluster, folder):
    node, drain = held_job(cluster, folder)

    def not_ready_for(status="False", **span):
        condition = {"type": "Ready", "status": status, "lastTransitionTime": ago(**span)}
        node.patch(f"/api/v1/nodes/{node.name}/status", {"status": {"conditions": [condition]}})

    not_ready_for(seconds=12)
    wait_for_denial(drain, WAITING, times=3)
    if becomes_unknown:
        pod = running_pod(node)
        eventually(lambda: "nodeNotReadyTime" in hold_status(node, pod), "the time is recorded")
        not_ready_for("Unknown", seconds=0)
        wait_for_denial(drain, WAITING, times=2)
        age_hold(node, pod, minutes=5)
    else:
        not_ready_for(minutes=5)
    drain.wait()
    assert "has not been ready for 5m" in warning(node, "EvictionWaitSkipped")


def job_on_a_reclaimed_node_is_released(case, cluster, folder):
    tool, taint = case
    node, drain = held_job(cluster, folder, tool)
    path = f"/api/v1/nodes/{node.name}"
    node.patch(path, {"spec": {"taints": [{"key": "example.com/other", "effect": "NoSchedule"}]}})
    if tool is KubectlDrain:
        wait_for_denial(drain, WAITING, times=2)
    node.patch(path, {"spec": {"taints": [{"key": taint, "effect": "NoSchedule"}]}})
    drain.wait()
    assert f"reclaimed (taint {taint})" in warning(node, "EvictionWaitSkipped")


def pod_is_held_once_an_init_container_runs(tool, cluster, folder):
    node = Node(cluster)
    apply(node, policy_for(node, {"atMost": "4h"}))
    for name, state, restart_policy in (
        ("build", {"running": {}}, None),
        ("control", {"waiting": {}}, None),
        ("sidecar", {"running": {}}, "Always"),
    ):
        spec = {"nodeName": node.name, "containers": [{"name": "c", "image": "c"}]}
        spec["initContainers"] = [{"name": "i", "image": "i", "restartPolicy": restart_policy}]
        metadata = {"name": name, "annotations": {START_SECONDS: "inf"}}
        node.call("POST", node.path("pods"), {"metadata": metadata, "spec": spec})
        status = {"initContainerStatuses": [{"name": "i", "image": "i", "state": state}]}
        node.patch(node.path("pods", name, "status"), {"status": status})
    drain = tool(node, folder)
    node.wait_until_gone("pods", "control")
    node.wait_until_gone("pods", "sidecar")
    eventually(lambda: drain.count("holds the pod until it ends"), "the other pod is held")
    assert node.evictions_called(201) == {"control": 1, "sidecar": 1}
    node.patch(node.path("pods", "build", "status"), {"status": {"phase": "Succeeded"}})
    drain.wait()


def no_slot_is_granted_while_a_plain_pod_is_being_evicted(cluster, folder):
    """In the control no pod has a responder, so the API server alone applies the PDB."""
    control, db = workloads = [Workload(cluster, has_responder=each) for each in (False, True)]
    for each in workloads:
        each.run_pod("db-0", *[FIRST] * each.has_responder, labels=LABELS)
        each.run_pod("db-1", labels=LABELS)
        each.run_pod("db-2", labels=LABELS | {"plain": "true"})
        each.add_budget(3, minAvailable=2)
    assert [control.evict(name).code for name in ("db-2", "db-0")] == [201, 429]

    assert db.evict("db-2").code == 429
    request = partial(db.gate_request, db.get("pods", "db-2"))
    eventually(
        lambda: (request() or {}).get("spec", {}).get("intent") == "Eviction", "it has a slot"
    )
    used_up = "allows no further disruption"
    eventually(lambda: used_up in db.evict("db-0").message, "db-0 waits for the slot")
    KubectlDrain(db, folder, "--pod-selector=plain").wait_with(db.respond)
    assert db.evict("db-0").code == 429
    assert (db.get("evictions", "pod-1-db-0"), db.fewest_ready) == (None, 2)


def _variants(scenario, **variants):
    return {f"{scenario.__name__}-{name}": partial(scenario, v) for name, v in variants.items()}


TOOLS = {"kubectl": KubectlDrain, "usher": UsherDrain}
SCENARIOS = {
    **{
        each.__name__: each
        for each in (
            new_job_gets_a_new_clock_after_an_idle_minute,
            no_slot_is_granted_while_a_plain_pod_is_being_evicted,
        )
    },
    **_variants(drain_under_a_pdb_waits_once, **TOOLS),
    **_variants(
        returning_drain_reaches_the_limit,
        uncordoned="uncordoned",
        cordoned="cordoned",
        control="control",
    ),
    **_variants(
        cordon_does_not_prevent_a_clock_reset,
        drain="cordoned by the drain",
        later="cordoned after the call",
        policies="second policy",
    ),
    **_variants(hold_of_release_3_stays_waiting_until_the_calls_stop, recent=1, silent=30),
    **_variants(
        job_stays_until_its_node_has_not_been_ready_for_five_minutes, false=False, unknown=True
    ),
    **_variants(tenant_cannot_set_the_clock, past=2020, future=2099, control=None),
    **_variants(operator_sees_and_overrides_a_hold, **TOOLS),
    **_variants(withdraw_clears_the_clock, **TOOLS),
    **_variants(then_evict_skips_a_wait, started=False, queued=True),
    **_variants(
        job_on_a_reclaimed_node_is_released,
        kubectl=(KubectlDrain, RECLAIM_TAINTS[0]),
        usher=(UsherDrain, RECLAIM_TAINTS[1]),
    ),
    **_variants(pod_is_held_once_an_init_container_runs, **TOOLS),
}


@pytest.fixture(scope="module")
def outcomes(request, cluster, tmp_path_factory):
    """Start the selected scenarios, and return a future for each."""
    items = (each for each in request.session.items if each.module is request.module)
    selected = [each.callspec.params["name"] for each in items if "outcomes" in each.fixturenames]
    with ThreadPoolExecutor(8) as pool:
        yield {
            name: pool.submit(SCENARIOS[name], cluster, tmp_path_factory.mktemp("drain"))
            for name in selected
        }


@pytest.mark.parametrize("name", SCENARIOS)
def test_clock_scenario_ends_as_expected(outcomes, name):
    outcomes[name].result()
