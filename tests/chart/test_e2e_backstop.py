"""The policy that keeps held pods held, while Usher is down: the chart is installed, no pod runs.

test_e2e_held_pods.py has the same with Usher running.
"""

import shlex

import pytest

from rules.api import API_VERSION
from tests.chart.cluster import Cluster
from tests.chart.holds import NO_DIALING, STILL_HELD, Pods
from tests.chart.release import MERGE_PATCH, Release
from tests.controlplane import ControlPlane, Mode, NoToolchainError
from tests.controlplane.availability import skip_or_fail
from tests.e2e.times import ago
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page

pytestmark = pytest.mark.e2e

_GATE = "gate.usher.dev/eviction"
_OTHER_UID = "9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11"
_VALUES = {
    "webhook.breakGlass": ["on call"],
    "registration.gate.matchConditions": [{"name": "a", "expression": 'request.name != "exempt"'}],
    # So that the tests can write the gate's requests.
    "registration.validating.failurePolicy": "Ignore",
}


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.NATIVE], ids=str)
def release(request, tmp_path_factory):
    try:
        with ControlPlane(request.param, extra_arguments=NO_DIALING) as plane:
            release = Release(Cluster(plane, tmp_path_factory.mktemp("backstop")))
            _install(release)
            yield release
    except NoToolchainError as error:
        skip_or_fail(str(error))


def _install(release):
    is_native = release.cluster.plane.mode is Mode.NATIVE
    release.install({**_VALUES, "mode": "native" if is_native else "crd"})


def _hold(pods, name, *, uid="", requester=_GATE, held=True):
    """Create a pod, and the request that the gate would write for it. Return the request's path."""
    created = pods.create(name)
    request = {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": {"name": f"gate-{name}", "labels": {"usher.dev/held": "true"} if held else {}},
        "spec": {
            "requester": requester,
            "intent": "Withdrawn",
            "target": {"pod": {"name": name, "uid": uid or created}},
        },
    }
    eventually(lambda: pods.cluster.exists(pods.requests), "EvictionRequests are served")
    pods.cluster.call("POST", pods.requests, request)
    return f"{pods.requests}/gate-{name}"


def _wait_for(pods, name, status):
    eventually(lambda: pods.try_evict(name) == status, f"evicting {name} gives {status}")


def test_only_current_holds_of_the_gate_are_enforced(release):
    pods, system = Pods(release.cluster, "shop"), Pods(release.cluster, "kube-system")
    pods.create("plain")
    _hold(pods, "ended", held=False)
    _hold(pods, "other-requester", requester="nodes.acme.io/drain")
    _hold(pods, "exempt")
    _hold(system, "excluded")
    # Without Usher's controller the label stays, but Kubernetes' own sets this condition.
    evicted = {"type": "TargetEvicted", "status": "True", "reason": "PodDeleted", "message": "gone"}
    status = {"conditions": [{**evicted, "lastTransitionTime": ago()}], "observedGeneration": 1}
    path = _hold(pods, "successor", uid=_OTHER_UID)
    release.cluster.call("PATCH", f"{path}/status", {"status": status}, content_type=MERGE_PATCH)
    _hold(pods, "held")
    _wait_for(pods, "held", 403)

    assert system.try_evict("excluded") == 201
    code, errors = pods.drain()
    assert code == 1
    assert f"pod held {STILL_HELD}. Run the drain again." in errors
    assert pods.names() == {"held"}

    assert pods.drain("--as=admin", "--as-group=system:masters", "--as-group=on call")[0] == 0
    assert pods.names() == set()


def test_uid_precondition_tells_a_successor_from_the_held_pod(release):
    pods = Pods(release.cluster, "successors")
    _hold(pods, "db-0", uid=_OTHER_UID)
    _wait_for(pods, "db-0", 403)
    pod = release.cluster.call("GET", "/api/v1/namespaces/successors/pods/db-0")
    for uid, status in ((_OTHER_UID, 403), (pod["metadata"]["uid"], 201)):
        assert pods.try_evict("db-0", deleteOptions={"preconditions": {"uid": uid}}) == status


def test_command_in_the_message_overrides_the_hold(release):
    pods = Pods(release.cluster, "override")
    _hold(pods, "db-0")
    _wait_for(pods, "db-0", 403)
    command = pods.answer["message"].partition("To override the hold: kubectl ")[2]
    release.cluster.plane.kubectl(*shlex.split(command), check=True)
    _wait_for(pods, "db-0", 201)


def test_emergency_step_audit_and_warn_release_all_pods(release):
    pods = Pods(release.cluster, "modes")
    _hold(pods, "db-0")
    _wait_for(pods, "db-0", 403)
    command = blocks(page("incidents.md").partition("### Release held pods")[2], "sh")[0]
    release.cluster.plane.kubectl(*shlex.split(command)[1:], check=True)
    _wait_for(pods, "db-0", 201)
    release.upgrade({})
    for values in ({"audit": True}, {"gate": "warn"}):
        _wait_for(pods, "db-0", 403)
        release.upgrade(values)
        _wait_for(pods, "db-0", 201)
        release.upgrade({"audit": False, "gate": "hold"})


def test_uninstall_releases_pods_and_a_new_release_sees_new_holds(release):
    pods = Pods(release.cluster, "reinstall")
    _hold(pods, "before")
    _wait_for(pods, "before", 403)
    release.uninstall()
    _wait_for(pods, "before", 201)

    _install(release)
    _hold(pods, "after")
    _wait_for(pods, "after", 403)


def test_missing_crd_blocks_nothing_and_a_new_one_is_used(release):
    if release.cluster.plane.mode is Mode.NATIVE:
        pytest.skip("the native API has no CRD")
    pods = Pods(release.cluster, "crd")
    _hold(pods, "before")
    _wait_for(pods, "before", 403)
    release.cluster.plane.kubectl("delete", "crd", "evictionrequests.lifecycle.k8s.io", check=True)
    _wait_for(pods, "before", 201)

    release.upgrade({})
    _hold(pods, "after")
    _wait_for(pods, "after", 403)
