"""The chart with its narrowest roles, in a hardened cluster."""

import pytest

from rules.model.api import API_VERSION
from tests.chart.cluster import running_cluster
from tests.chart.holds import Pods
from tests.chart.registration import request_for
from tests.chart.release import MERGE_PATCH, Release
from tests.chart.scene import RESPONDER, ROLES, Scene
from tests.chart.shared_release import SMALL
from tests.docs.answer import Answer, Terminal
from tests.e2e.objects import eviction, pod
from tests.e2e.waiting import eventually
from tools.controlplane import Mode

pytestmark = pytest.mark.e2e

_NARROW = {
    "topology": "separate",
    "gate": "off",
    "registration.pods.enabled": False,
    "controller.evictor": False,
    "controller.events": "none",
    "controller.standDown": False,
    "controller.requestTTL": 0,
    "controller.orphanTTL": 0,
}
"""Each value takes permissions from the controller's ServiceAccount."""
_PATIENT = {
    "registration.validating.timeoutSeconds": 30,
    "registration.mutating.timeoutSeconds": 30,
    "probes.readiness.failureThreshold": 30,
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hardened")
    with running_cluster(Mode.CRD_1_34, folder, restricted=True) as cluster:
        release = Release(cluster)
        release.install(SMALL | ROLES | _NARROW | _PATIENT, "--wait")
        release.await_verdicts()
        yield cluster


def test_admin_has_every_permission_but_is_no_superuser(cluster):
    kubectl = cluster.plane.kubectl
    groups = kubectl("auth", "whoami", "-o", "jsonpath={.status.userInfo.groups[*]}").stdout
    assert groups == "system:authenticated"
    assert kubectl("auth", "can-i", "*", "*", "--all-namespaces").stdout == "yes\n"
    path = f"/apis/{API_VERSION}/namespaces/default/evictions"
    assert "by controllers only" in cluster.plane.request("POST", path, eviction())[1]["message"]


def test_cluster_rejects_a_pod_without_a_security_context(cluster):
    _, answer = cluster.plane.request("POST", "/api/v1/namespaces/default/pods", pod())
    assert 'violates PodSecurity "restricted' in answer["message"]


def test_cluster_rejects_an_owner_reference_from_a_user_who_may_not_delete(cluster):
    plane, path = cluster.plane, "/api/v1/namespaces/default/configmaps"
    cluster.call("POST", path, {"metadata": {"name": "owned"}})
    plane.kubectl("create", "role", "patch", "--verb=patch", "--resource=configmaps", check=True)
    plane.kubectl("create", "rolebinding", "patch", "--role=patch", "--user=viewer", check=True)

    def patch(**metadata):
        return plane.request(
            "PATCH", f"{path}/owned", {"metadata": metadata}, "viewer", MERGE_PATCH
        )

    eventually(lambda: patch(labels={"a": "b"})[0] == 200, "the role is bound")
    owner = {"apiVersion": "v1", "kind": "Node", "name": "a", "uid": "a"}
    assert "cannot set an ownerRef" in patch(ownerReferences=[owner])[1]["message"]


def test_eviction_outlives_its_first_request(cluster):
    """The controller must add the second request as an owner, or the responder starts again."""
    scene, pods = Scene(cluster, "shop"), Pods(cluster, "shop")
    uid = pods.create("db-0", responder=True)
    scene.ask("db-0", uid)
    turn = scene.await_turn("db-0")
    eviction_uid = scene.eviction("db-0")["metadata"]["uid"]

    def owners():
        return {each["name"] for each in scene.eviction("db-0")["metadata"]["ownerReferences"]}

    cluster.call("POST", pods.requests, request_for("second", "db-0", uid))
    eventually(lambda: owners() == {"drain-db-0", "second"}, "both requests own the Eviction")
    cluster.call("DELETE", f"{pods.requests}/drain-db-0")
    eventually(lambda: owners() == {"second"}, "the deleted request is no owner")
    scene.finish(turn)
    assert scene.eviction("db-0")["metadata"]["uid"] == eviction_uid


def test_admin_can_run_the_conformance_test_as_documented(cluster, tmp_path):
    Scene(cluster, "db")
    Pods(cluster, "db").create("db-0", app="db")
    terminal = Terminal(cluster, tmp_path)
    (steps,) = Answer("responders.md", "Conformance test").blocks("sh")
    pause, conformance, resume = steps.replace("\\\n", "").splitlines()
    as_admin, flag, user = conformance.partition("--as ")
    terminal.run(pause)

    denial = " ".join(terminal.run(as_admin, exit_code=3).split())
    assert flag + user in denial
    assert "API server up" not in denial

    responder = f"python examples/responder.py --name {RESPONDER} --namespace db --drain 'sleep 3'"
    script = f"trap 'kill $(jobs -p)' EXIT\n{responder} &\n{conformance} --settle 1s"
    output = terminal.run(script)
    assert "passed   turn" in output
    assert "0 failed" in output
    terminal.run(resume)
