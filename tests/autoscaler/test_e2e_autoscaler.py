"""The chart's arguments, RBAC and admission policies, with and without ``annotateHeldNodes``."""

import json
from datetime import UTC, datetime

import pytest

from rules.times import parse_time
from tests.autoscaler.pool import BUSY, CANDIDATE, DISABLED, OWNER, TO_BE_DELETED, Pool
from tests.chart.rendering import NAMESPACE
from tests.controller.rights import CONTROLLER
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page, run_shell
from tests.upgrade.installation import VALUES, installed

pytestmark = pytest.mark.e2e

WHILE_BUSY = {"while": {"matchLabels": BUSY}}
PROBE = {"until": {"httpGet": {"port": "admin"}}}
"""No pod has this port, so nothing is called."""


def held_pool(cluster, *nodes):
    """Return a pool with one held pod on each node, named after the node."""
    pool = Pool(cluster)
    pool.add_policy("job", **WHILE_BUSY)
    for name in nodes:
        pool.add_node(name)
        pool.add_pod(name, name, "job")
    pool.wait_for_pods()
    return pool


class TestEnabled:
    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls):
        controller = VALUES["controller"] | {"annotateHeldNodes": True}
        with installed(VALUES | {"controller": controller}) as cluster:
            yield cluster

    def test_held_nodes_get_no_eviction_call_until_their_holds_end(self, cluster):
        held = [f"held-{number}" for number in range(12)]
        pool = held_pool(cluster, *held)
        for name in ("plain-0", "plain-1", "plain-2"):
            pool.add_node(name)
            pool.add_pod(name, name, "web")
        pool.add_pod("neighbor", held[0], "web")
        pool.mark_unneeded()
        pool.wait_for_annotations(held)
        pool.scale_down()
        assert pool.nodes().keys() == set(held)
        assert pool.calls == {(f"plain-{number}", 201): 1 for number in range(3)}

        for name in held[:6]:
            pool.finish_work(name)
        pool.wait_for_annotations(held[6:])
        pool.scale_down()
        assert pool.nodes().keys() == set(held[6:])
        for name in held[6:]:
            pool.delete("pods", name)
        pool.wait_for_annotations([])
        assert pool.annotated(OWNER) == set()
        assert {code for _, code in pool.calls} == {201}
        assert pool.events("ScaleDownDelayed") == []

    def test_pod_that_outlasts_its_limit_is_evicted_at_the_next_attempt(self, cluster):
        pool = held_pool(cluster, "later")
        pool.add_policy("stuck", atMost="8s")
        pool.add_node("stuck")
        pool.add_pod("stuck", "stuck", "stuck")
        pool.wait_for_pods()
        pool.taint("stuck", CANDIDATE)
        pool.wait_for_annotations(["stuck"])
        pool.taint("stuck")
        hold = pool.holds()["stuck"]
        pool.wait_for_annotations([])
        assert datetime.now(UTC) >= parse_time(hold["limitTime"])

        pool.mark_unneeded()
        pool.wait_for_annotations(["later"])
        assert pool.holds()["stuck"]["clocks"] == hold["clocks"]
        pool.scale_down()
        assert pool.calls == {("stuck", 201): 1}
        eventually(lambda: pool.events("EvictionWaitExpired"), "the expiry is reported")

    def test_only_conditions_that_need_no_drain_keep_a_node(self, cluster):
        pool = held_pool(cluster, "draining")
        pool.add_policy("probed", **PROBE)
        pool.add_policy("both", **PROBE, **WHILE_BUSY)
        for name in ("probed", "both", "daemon"):
            pool.add_node(name)
        pool.add_pod("probed", "probed", "probed")
        pool.add_pod("both", "both", "both")
        owner = {"apiVersion": "example.com/v1", "kind": "DaemonSet", "name": "d", "uid": "1"}
        pool.add_pod("daemon", "daemon", "job", ownerReferences=[owner | {"controller": True}])
        pool.wait_for_pods()
        pool.mark_unneeded()
        pool.taint("draining", TO_BE_DELETED)
        pool.wait_for_annotations(["both", "draining"])
        pool.mark_unneeded()

        pool.add_pod("newcomer", "both", "job")
        pool.wait_for_pods()
        pool.finish_work("both")
        pool.wait_for_annotations(["draining"])
        holds = pool.holds()
        assert holds.keys() == {"both", "draining"}
        assert [each["condition"] for each in holds["both"]["clocks"]["policies"]] == ["Work"]
        assert not holds["both"].get("probeProblem")

    def test_annotation_of_an_administrator_stays(self, cluster):
        taken = ["adopted", "applied", "changed", "restored"]
        pool = held_pool(cluster, "before", *taken)
        pool.annotate("before", {DISABLED: "true"})
        for name in ("before", *taken):
            pool.taint(name, CANDIDATE)
        pool.wait_for_annotations(taken, OWNER)
        pool.annotate("adopted", {OWNER: None})
        pool.annotate("changed", {DISABLED: "false"})
        metadata = {"name": pool.real("applied"), "annotations": {DISABLED: "true"}}
        manifest = json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": metadata})
        cluster.plane.kubectl("apply", "--server-side", "-f", "-", stdin=manifest, check=True)
        pool.patch(f"/api/v1/nodes/{pool.real('restored')}", {"metadata": {"managedFields": [{}]}})
        for name in ("before", *taken):
            pool.finish_work(name)
        pool.wait_for_annotations([], OWNER)
        assert pool.annotated() == {"before", "adopted", "applied", "changed"}
        assert pool.nodes()["changed"]["metadata"]["annotations"][DISABLED] == "false"

    def test_service_account_can_change_nothing_else_on_a_node(self, cluster):
        pool = Pool(cluster)
        for name in ("bare", "pinned"):
            pool.add_node(name)
        pool.annotate("pinned", {DISABLED: "true", "acme.io/team": "a"})

        def send(method, node, body=None, subresource=""):
            path = f"/api/v1/nodes/{pool.real(node)}{subresource}?dryRun=All"
            kind = MERGE_PATCH if method == "PATCH" else "application/json"
            return cluster.api(method, path, body, identity=CONTROLLER, content_type=kind)

        own = {DISABLED: "true", OWNER: "true"}
        owner = {"apiVersion": "v1", "kind": "Node", "name": "other", "uid": "1"}
        changes = [
            ("bare", {"spec": {"unschedulable": True}}),
            ("bare", {"spec": {"taints": [TO_BE_DELETED]}, "metadata": {"annotations": own}}),
            ("bare", {"spec": {"providerID": "acme://1"}}),
            ("bare", {"spec": {"podCIDR": "10.0.0.0/24"}}),
            ("bare", {"metadata": {"labels": {"pool": None}}}),
            ("bare", {"metadata": {"finalizers": ["acme.io/stay"]}}),
            ("bare", {"metadata": {"ownerReferences": [owner]}}),
            ("bare", {"metadata": {"generateName": "other"}}),
            ("bare", {"metadata": {"annotations": own | {"acme.io/team": "b"}}}),
            ("pinned", {"metadata": {"annotations": {"acme.io/team": None}}}),
            ("pinned", {"metadata": {"annotations": {DISABLED: None}}}),
            ("pinned", {"metadata": {"annotations": {DISABLED: "false"}}}),
            ("pinned", {"metadata": {"annotations": own}}),
        ]
        eventually(lambda: not send("PATCH", *changes[0]).ok, "the policy is in effect")
        for node, change in changes:
            assert "Usher may change nothing" in send("PATCH", node, change).message, change
        assert send("PATCH", "bare", {"metadata": {"annotations": own}}).ok
        status = {"status": {"capacity": {"cpu": "999"}}}
        assert send("PATCH", "bare", status, "/status").code == 403
        assert send("PATCH", "bare", status).body["status"].get("capacity", {}).get("cpu") != "999"
        assert send("PUT", "bare", pool.nodes()["bare"]).code == 403
        assert send("DELETE", "bare").code == 403


class TestDisabled:
    @pytest.fixture(scope="class")
    @classmethod
    def cluster(cls):
        with installed() as cluster:
            yield cluster

    def shell(self, cluster, script, folder):
        programs, plane = folder / "bin", cluster.plane
        programs.mkdir(parents=True)
        (programs / "kubectl").symlink_to(plane.binary("kubectl"))
        return run_shell(
            script, folder, programs, KUBECONFIG=str(plane.kubeconfig()), HOME=str(folder)
        )

    def check(self, pool, folder):
        command = f"usher check -n {pool.namespace} --lease {NAMESPACE}/usher-controller -o json"
        report = json.loads(self.shell(pool.cluster, command, folder).stdout)
        return {each["name"]: each for each in report["problems"] + report["notes"]}

    def test_event_and_check_name_the_value_once_the_autoscaler_meets_a_hold(
        self, cluster, tmp_path
    ):
        for verb in ("list", "watch", "patch"):
            answer = cluster.plane.kubectl("auth", "can-i", verb, "nodes", f"--as={CONTROLLER}")
            assert answer.stdout.strip() == "no"
        pool = held_pool(cluster, "held")
        pool.add_pod("neighbor", "held", "web")
        pool.scale_down()
        assert pool.calls == {("held", 429): 1, ("neighbor", 201): 1}
        (event,) = eventually(lambda: pool.events("ScaleDownDelayed"), "the Event")
        assert (event["type"], event["involvedObject"]["name"]) == ("Warning", "held")
        assert "controller.annotateHeldNodes=true" in event["message"]
        note = self.check(pool, tmp_path)["autoscaler-delayed"]
        assert "controller.annotateHeldNodes=true" in note["remedy"]

    def test_check_reports_leftovers_and_the_documented_command_removes_them(
        self, cluster, tmp_path
    ):
        pool = Pool(cluster)
        for name in ("left-0", "left-1", "pinned"):
            pool.add_node(name)
            pool.annotate(name, {DISABLED: "true"} | ({} if name == "pinned" else {OWNER: "true"}))
        problem = self.check(pool, tmp_path / "before")["leftover-annotation"]
        assert problem["subjects"] == [f"Node/{pool.real(name)}" for name in ("left-0", "left-1")]
        (command,) = (b for b in blocks(page("upgrade-and-uninstall.md"), "sh") if OWNER in b)
        for attempt in ("first", "again"):
            run = self.shell(cluster, command, tmp_path / attempt)
            assert run.returncode == 0, run.stderr
        assert (pool.annotated(), pool.annotated(OWNER)) == ({"pinned"}, set())
