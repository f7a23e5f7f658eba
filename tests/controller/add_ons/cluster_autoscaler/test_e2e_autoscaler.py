"""The chart's arguments, RBAC and admission policies, with and without ``annotateHeldNodes``."""

import json
from datetime import timedelta

import pytest

from rules.text.times import parse_time
from tests.compat.recorded_holds import RECORDED, hold_document
from tests.controller.add_ons.cluster_autoscaler.pool import (
    BUSY,
    CANDIDATE,
    DISABLED,
    OWNER,
    PAUSED,
    TO_BE_DELETED,
    Pool,
)
from tests.controller.rights import CONTROLLER
from tests.e2e.times import now, shifted
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page, run_shell
from tests.fakes.programs.cluster_autoscaler import UNNEEDED_SCANS, Autoscaler
from tests.upgrade.installation import VALUES, installed
from tools.generate.rendering import NAMESPACE

pytestmark = pytest.mark.e2e

WHILE_BUSY = {"while": {"matchLabels": BUSY}}
LEASE = f"/apis/coordination.k8s.io/v1/namespaces/{NAMESPACE}/leases/usher-controller"


def held_pool(cluster, *nodes, **wait):
    """Return a pool with one held pod on each node, named after the node."""
    pool = Pool(cluster)
    pool.add_policy("job", **wait)
    for name in nodes:
        pool.add_node(name)
        pool.add_pod(name, name, "job")
    pool.wait_for_pods()
    for name in nodes:
        pool.wait_until_protected(name)
    return pool


def shell(cluster, script, folder):
    programs, plane = folder / "bin", cluster.plane
    programs.mkdir(parents=True)
    (programs / "kubectl").symlink_to(plane.binary("kubectl"))
    return run_shell(script, folder, programs, KUBECONFIG=str(plane.kubeconfig()), HOME=str(folder))


def runner_goes_at_the_first_attempt_that_finds_it_idle(cluster):
    pool = held_pool(cluster, "runner", **WHILE_BUSY)
    autoscaler = Autoscaler(pool, "runner")
    for _ in range(2):
        autoscaler.run_until_attempt("runner")
        assert (pool.annotated(), pool.taints("runner")) == (set(), [CANDIDATE])
    pool.finish_work("runner")
    eventually(lambda: pool.evict("runner", "?dryRun=All") == 201, "the gate sees an idle pod")
    autoscaler.run_until_attempt("runner")
    assert (autoscaler.attempts, autoscaler.removed) == ({"runner": 3}, ["runner"])
    events = eventually(lambda: pool.events("ScaleDownDelayed"), "the Event")
    assert "--max-drain-parallelism" in events[0]["message"]


class TestEnabled:
    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls):
        controller = VALUES["controller"] | {"annotateHeldNodes": True}
        with installed(VALUES | {"controller": controller}) as cluster:
            yield cluster

    def test_held_node_is_removed_at_the_second_attempt_after_its_hold_ends(
        self, cluster, tmp_path
    ):
        pool = held_pool(cluster, "held")
        pool.add_node("plain")
        pool.add_pod("plain", "plain", "web")
        autoscaler = Autoscaler(pool, "held", "plain")
        autoscaler.run_until_attempt("held")
        pool.wait_for_annotations(["held"])
        autoscaler.run(2 * UNNEEDED_SCANS)
        assert (autoscaler.attempts, autoscaler.removed) == ({"held": 1, "plain": 1}, ["plain"])
        assert pool.taints("held") == [PAUSED]
        assert pool.holds()["held"]["phase"] == "Waiting"
        status = shell(cluster, f"usher status -n {pool.namespace} -o json", tmp_path).stdout
        (shown,) = json.loads(status)["pods"]
        assert "scale-down is paused" in json.dumps(shown["wait"])

        pool.delete("pods", "held")
        pool.wait_for_annotations([])
        assert (pool.annotated(OWNER), pool.taints("held")) == (set(), [PAUSED])
        autoscaler.run(1)
        eventually(lambda: pool.taints("held") == [CANDIDATE], "Usher removes its taint")
        autoscaler.run(UNNEEDED_SCANS)
        assert (autoscaler.attempts["held"], pool.nodes()) == (2, {})
        assert pool.events("ScaleDownDelayed") == []

    def test_pod_that_outlasts_its_limit_is_evicted_at_the_next_attempt(self, cluster):
        pool = held_pool(cluster, "stuck")
        autoscaler = Autoscaler(pool, "stuck")
        autoscaler.drain("stuck")
        pool.wait_for_annotations(["stuck"])
        pool.age_clocks("stuck", hours=1)
        pool.wait_for_annotations([])
        start = pool.holds()["stuck"]["clocks"]["startTime"]
        autoscaler.run_until_attempt("stuck")
        assert autoscaler.removed == ["stuck"]
        (event,) = eventually(lambda: pool.events("EvictionWaitExpired"), "the expiry is reported")
        assert f"The atMost timeout was started at {start} by admin." in event["message"]

    def test_canceled_scale_down_without_an_eviction_call_starts_no_clock(self, cluster):
        """The control's attempt shows that the controller has seen the earlier taint."""
        pool = held_pool(cluster, "needed", "control")
        pool.taint("needed", CANDIDATE)
        Autoscaler(pool, "control").drain("control")
        pool.wait_for_annotations(["control"])
        pool.taint("needed")
        assert pool.holds().keys() == {"control"}
        before = now() - timedelta(seconds=2)  # the gate estimates the API server's time
        assert pool.evict("needed") == 429
        hold = eventually(lambda: pool.holds().get("needed"), "the call is recorded")
        assert parse_time(hold["limitTime"]) >= before + timedelta(hours=1)

    def test_node_is_removed_despite_a_stream_of_long_jobs(self, cluster):
        """The control is annotated without Usher's taint, and the scheduler prefers it."""
        pool, control = pools = [held_pool(cluster, "spare") for _ in range(2)]
        autoscaler = Autoscaler(pool, "spare")
        autoscaler.run_until_attempt("spare")
        pool.wait_for_annotations(["spare"])
        control.annotate("spare", {DISABLED: "true"})
        for each in pools:
            each.add_node("fuller")
            each.schedule_pod("base", "base", cpu="18", nodeName=each.real("fuller"))
        assert control.schedule_pod("job-0", "job", cpu="1") == "spare"
        for number in range(3):
            autoscaler.run(1)
            assert pool.schedule_pod(f"job-{number}", "job", cpu="1") == "fuller"
        pool.delete("pods", "spare")
        autoscaler.run_until_attempt("spare")
        assert (autoscaler.attempts, autoscaler.removed) == ({"spare": 2}, ["spare"])

    def test_busy_label_hold_does_not_pause_a_scale_down(self, cluster):
        runner_goes_at_the_first_attempt_that_finds_it_idle(cluster)

    def test_holds_and_node_annotations_of_the_last_release_survive_an_upgrade(self, cluster):
        """Usher is paused during the setup. Resuming it starts the add-on as an upgrade would."""
        names = ("tainted", "called-then-tainted", "abandoned-then-tainted")
        pool = held_pool(cluster, *names, atMost="6h", **WHILE_BUSY)
        pool.patch(LEASE, {"metadata": {"annotations": {"usher.dev/paused": "upgrade"}}})
        eventually(pool.is_usher_paused, "the controller is paused")
        limits = {}
        for name in names:
            status = shifted(hold_document(name)["status"], now() - timedelta(hours=3) - RECORDED)
            limits[name] = pool.create_old_hold(name, status)
            pool.apply_annotations(name, {DISABLED: "true", OWNER: "true"}, "usher-autoscaler")
        pool.patch(LEASE, {"metadata": {"annotations": {"usher.dev/paused": None}}})
        pool.wait_for_annotations([])
        eventually(lambda: "tainted" not in pool.holds(), "the taint's clock is dropped")
        for name in names:
            assert pool.evict(name) == 429
        eventually(lambda: [h["phase"] for h in pool.holds().values()] == ["Waiting"] * 3, "calls")
        kept = {name for name, hold in pool.holds().items() if hold["limitTime"] == limits[name]}
        assert kept == {"called-then-tainted", "abandoned-then-tainted"}

    def test_scale_down_disabled_annotation_set_by_an_administrator_is_not_removed(self, cluster):
        taken = ["adopted", "applied", "changed", "restored"]
        pool = held_pool(cluster, "before", *taken)
        pool.annotate("before", {DISABLED: "true"})
        for name in ("before", *taken):
            pool.taint(name, TO_BE_DELETED)
            assert pool.evict(name) == 429
        pool.wait_for_annotations(taken, OWNER)
        pool.annotate("adopted", {OWNER: None})
        pool.annotate("changed", {DISABLED: "false"})
        pool.apply_annotations("applied", {DISABLED: "true"}, "kubectl")
        pool.patch(f"/api/v1/nodes/{pool.real('restored')}", {"metadata": {"managedFields": [{}]}})
        for name in ("before", *taken):
            pool.delete("pods", name)
        pool.taint("restored", CANDIDATE)
        eventually(lambda: all(PAUSED not in pool.taints(each) for each in taken), "the pauses end")
        assert pool.annotated(OWNER) == set()
        assert pool.annotated() == {"before", "adopted", "applied", "changed"}
        assert pool.nodes()["changed"]["metadata"]["annotations"][DISABLED] == "false"


class TestDisabled:
    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls):
        with installed() as cluster:
            yield cluster

    def check(self, pool, folder):
        command = f"usher check -n {pool.namespace} --lease {NAMESPACE}/usher-controller -o json"
        report = json.loads(shell(pool.cluster, command, folder).stdout)
        return {each["name"]: each for each in report["problems"] + report["notes"]}

    def test_event_and_check_suggest_annotate_held_nodes_when_a_scale_down_is_held(
        self, cluster, tmp_path
    ):
        for verb in ("list", "watch", "patch"):
            answer = cluster.plane.kubectl("auth", "can-i", verb, "nodes", f"--as={CONTROLLER}")
            assert answer.stdout.strip() == "no"
        pool = held_pool(cluster, "held")
        pool.add_pod("neighbor", "held", "web")
        autoscaler = Autoscaler(pool, "held")
        for _ in range(2):
            autoscaler.run_until_attempt("held")
        assert (pool.pods_on("held"), pool.annotated()) == (["held"], set())
        (event,) = eventually(lambda: pool.events("ScaleDownDelayed"), "the Event")
        assert (event["type"], event["involvedObject"]["name"]) == ("Warning", "held")
        assert "controller.annotateHeldNodes=true" in event["message"]
        note = self.check(pool, tmp_path)["autoscaler-delayed"]
        assert "controller.annotateHeldNodes=true" in note["remedy"]

    def test_busy_pod_is_evicted_once_idle_without_annotate_held_nodes(self, cluster):
        runner_goes_at_the_first_attempt_that_finds_it_idle(cluster)

    def test_check_reports_leftovers_and_the_documented_command_removes_them(
        self, cluster, tmp_path
    ):
        pool = Pool(cluster)
        for name in ("left-0", "left-1", "pinned"):
            pool.add_node(name)
            pool.annotate(name, {DISABLED: "true"} | ({} if name == "pinned" else {OWNER: "true"}))
        other = {"key": "acme.io/team", "effect": "NoSchedule"}
        for name in ("left-1", "pinned"):
            pool.patch(f"/api/v1/nodes/{pool.real(name)}", {"spec": {"taints": [other, PAUSED]}})
        problems = self.check(pool, tmp_path / "before")
        for problem, nodes in (
            ("annotation", ["left-0", "left-1"]),
            ("taint", ["left-1", "pinned"]),
        ):
            subjects = problems[f"leftover-{problem}"]["subjects"]
            assert subjects == [f"Node/{pool.real(name)}" for name in nodes]
        (command,) = (b for b in blocks(page("upgrade-and-uninstall.md"), "sh") if OWNER in b)
        for attempt in ("first", "again"):
            run = shell(cluster, command, tmp_path / attempt)
            assert run.returncode == 0, run.stderr
        assert (pool.annotated(), pool.annotated(OWNER)) == ({"pinned"}, set())
        assert pool.taints("left-1") == pool.taints("pinned") == [other]
