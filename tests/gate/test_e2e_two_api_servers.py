"""Held pods stay while two real API servers restart, and Usher recovers from an etcd restore.

The servers are behind a balancer without a health check, and a client keeps retrying the evictions.
Each server restarts after SIGKILL and after SIGTERM. A starting server answers 403 only for a
moment, so the last restarts also take away Usher's permission to read policies.

No held pod may go, and no limit may move. Usher is never restarted. After the restore, it must obey
a new policy, and evict a restored pod for a new request.
"""

import json
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from http.client import HTTPException

import pytest

from tests.chart.registration import grant
from tests.cli.check.bed import VALUES, started
from tests.e2e.api import MERGE_PATCH
from tests.e2e.balanced import two_api_servers
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually, repeatedly
from tests.gate.scene import FIRST, Node
from tests.patience import PATIENCE
from tests.wait.scene import BUSY, apply, cordon, hold_status, is_marked, is_running, policy_for
from tools.controlplane import ControlPlane, Mode
from tools.generate.rendering import render

pytestmark = [pytest.mark.e2e, pytest.mark.exhaustive]

_HELD_PODS = 12
_LOST_REVISIONS = 5000
"""More than the restored cluster writes during the test, so that no old watch catches up."""
_RECOVERY_SECONDS = 180 + PATIENCE
"""Usher may notice a restore only when it renews its watches."""
_BUSY_LABELS = {"busy": "true"}


@pytest.fixture
def plane():
    with ControlPlane(Mode.CRD_1_34) as plane:
        yield plane


@pytest.fixture
def servers(plane):
    with two_api_servers(plane) as servers:
        yield servers


@pytest.fixture
def cluster(plane, servers, tmp_path):
    """Usher with the chart's roles, webhook configurations and admission policies."""
    with closing(Cluster(plane)) as cluster:
        cluster.install_definitions()
        plane.start_kubelet()
        grant(cluster, VALUES)
        with started(cluster, tmp_path) as bed:
            # A call then lasts until a starting API server answers, also on a loaded machine.
            bed.register(lambda _, hook: hook | {"timeoutSeconds": 30})
            policies = [e for e in render(VALUES).objects if "AdmissionPolicy" in e["kind"]]
            text = json.dumps({"apiVersion": "v1", "kind": "List", "items": policies})
            plane.kubectl("apply", "--validate=false", "-f-", stdin=text, check=True)
            yield cluster


def _gate_holds(node, name):
    """Whether a policy would hold the pod. A starting API server sends other 429s."""
    answer = node.evict(name, "?dryRun=All")
    return answer.code == 429 and "holds the pod" in answer.message


class HeldNode(Node):
    """A cordoned node whose pods a policy holds for an hour."""

    def __init__(self, cluster):
        super().__init__(cluster)
        names = [f"job-{number}" for number in range(_HELD_PODS)]
        self._pods = {name: self.run_pod(name, labels=_BUSY_LABELS) for name in names}
        apply(self, policy_for(self, BUSY))
        cordon(self)
        eventually(lambda: _gate_holds(self, names[0]), "the policy is in effect")
        with self.draining():
            eventually(self._are_recorded, "each hold is recorded")

    @contextmanager
    def draining(self):
        """Retry each pod's eviction during the block, and until the gate answers again."""
        with ExitStack() as stack:
            calls = [
                stack.enter_context(repeatedly(partial(self._try_eviction, name), pause=0.5))
                for name in self._pods
            ]
            yield
            for answers in calls:
                eventually(partial(self._has_decided, answers, len(answers)), "the gate answers")
        self.cluster.close()  # idle connections may lead to a server that has stopped
        assert [answer for answers in calls for answer in answers if answer and answer.ok] == []
        assert [name for name, pod in self._pods.items() if not is_running(self, pod)] == []

    def limits(self):
        return {name: hold_status(self, pod)["limitTime"] for name, pod in self._pods.items()}

    def _are_recorded(self):
        return all(is_marked(self, pod) for pod in self._pods.values())

    def _try_eviction(self, name):
        try:
            return self.evict(name)
        except OSError, HTTPException:
            return None

    @staticmethod
    def _has_decided(answers, skipped):
        """Whether one of the later answers shows the pod as held or as gone."""
        later = filter(None, answers[skipped:])
        return any(each.ok or each.code == 404 or "holds the pod" in each.message for each in later)


def _advance_revision(cluster):
    """Stand in for the writes of a large cluster, under a key that no API server reads."""
    for _ in range(_LOST_REVISIONS):
        cluster.etcd.put("fillers", {"metadata": {"name": "filler"}})


@contextmanager
def _policies_forbidden(plane):
    """Prolong a starting server's 403 for policies. A call meets the real one only by chance."""
    path = "/apis/rbac.authorization.k8s.io/v1/clusterroles/usher"

    def set_rules(rules):
        status, answer = plane.request("PATCH", path, {"rules": rules}, content_type=MERGE_PATCH)
        assert status == 200, answer

    rules = plane.request("GET", path)[1]["rules"]
    others = [each for each in rules if "responderpolicies" not in each["resources"]]
    assert others != rules
    set_rules(others)
    yield
    set_rules(rules)


def _check_new_policy(node):
    apply(node, policy_for(node, BUSY))
    eventually(lambda: _gate_holds(node, "job"), "the new policy holds", _RECOVERY_SECONDS)
    assert node.evict("job").code == 429


def _check_new_request(node):
    def is_evicted():
        node.respond()
        return node.get("pods", "db") is None

    node.request(node.get("pods", "db"), "drain")
    eventually(is_evicted, "the new request evicts its pod", _RECOVERY_SECONDS)


def _restore_etcd(cluster, servers, held, snapshot):
    lost, for_policy, for_request = Node(cluster), Node(cluster), Node(cluster)
    for_policy.run_pod("job", labels=_BUSY_LABELS)
    for_request.run_pod("db", FIRST)
    cluster.plane.back_up_etcd(snapshot)

    # The restore undoes these steps, after they have moved Usher's watches to later revisions.
    _advance_revision(cluster)
    lost.run_pod("job", labels=_BUSY_LABELS)
    _check_new_policy(lost)
    _check_new_request(for_request)

    cluster.plane.stop_kubelet()  # it remembers which pods it has removed
    with held.draining():
        for server in servers:
            server.kill()
        cluster.plane.restore_etcd(snapshot)
        for server in servers:
            server.start()
    cluster.plane.start_kubelet()
    assert lost.list("pods") == []

    with held.draining():
        _check_new_request(for_request)  # for a pod that Usher saw deleted
        _check_new_policy(for_policy)


def _restart_in_turn(cluster, servers, held):
    for server in servers:
        for stop in (server.kill, server.terminate):
            with held.draining():
                stop()
                server.start()
    with held.draining(), _policies_forbidden(cluster.plane):
        for server in servers:
            server.kill()
            server.start()


def test_held_pods_stay_through_an_etcd_restore_and_restarts(cluster, servers, tmp_path):
    held = HeldNode(cluster)
    limits = held.limits()
    _restore_etcd(cluster, servers, held, tmp_path / "snapshot")
    _restart_in_turn(cluster, servers, held)
    assert held.limits() == limits
