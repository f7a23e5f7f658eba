"""The covered namespaces, while Usher is down: the chart is installed, and no pod runs."""

import re
import shlex

import pytest
from msgspec import to_builtins

from cli.forecast.prediction.coverage import is_covered
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.state import ClusterState
from cluster.failures import ClusterFailure
from cluster.responses.denials import is_from_gate
from rules.model.decode import decode_model
from rules.model.policies import POLICY_API_VERSION, ClusterResponderPolicy
from rules.policy.coverage import coverage_spec, is_managed_by_gke
from tests.chart import installers
from tests.chart.cluster import Cluster
from tests.chart.holds import NO_DIALING, STILL_HELD, Pods
from tests.chart.release import RELEASE, Release, flags
from tests.chart.released import CHART_E7692896, RELEASED
from tests.chart.scene import RESPONDER
from tests.docs.answer import Answer
from tests.e2e.waiting import eventually
from tests.examples.shell import blocks, page
from tools.controlplane import ControlPlane, Mode
from tools.generate.status_scene import NOW

pytestmark = pytest.mark.e2e

NO_ANSWER = "may protect this pod, and Usher did not answer"
WAIT = {"wait": {"atMost": "4h"}}
RESPONDERS = {"responders": [{"name": RESPONDER, "priority": 10_000}]}
CLUSTER_POLICIES = f"/apis/{POLICY_API_VERSION}/clusterresponderpolicies"


@pytest.fixture(scope="module", params=[Mode.CRD_1_30, Mode.NATIVE], ids=str)
def release(request, tmp_path_factory):
    with ControlPlane(request.param, hardened=True, extra_arguments=NO_DIALING) as plane:
        release = Release(Cluster(plane, tmp_path_factory.mktemp("coverage")))
        release.install(_values(release))
        yield release


def _values(release):
    is_native = release.cluster.plane.mode is Mode.NATIVE
    return {"webhook.breakGlass": ["on call"], "mode": "native" if is_native else "crd"}


def _kubectl(pods, command):
    pods.cluster.plane.kubectl(*shlex.split(command)[1:], check=True)


def _store(cluster, path, kind, name, spec):
    spec = {"podSelector": {"matchLabels": {"app": "other"}}, **spec}
    policy = {"apiVersion": POLICY_API_VERSION, "kind": kind, "metadata": {"name": name}}
    eventually(lambda: cluster.exists(path), "policies are served")
    return cluster.call("POST", path, policy | {"spec": spec})


def _with_pod(release, namespace, spec=None):
    """Return a namespace with the pod ``job``, and with a ResponderPolicy if it has a spec."""
    pods = Pods(release.cluster, namespace)
    pods.create("job")
    if spec:
        path = f"/apis/{POLICY_API_VERSION}/namespaces/{namespace}/responderpolicies"
        _store(release.cluster, path, "ResponderPolicy", "jobs", spec)
    return pods


@pytest.mark.parametrize("spec", [WAIT, RESPONDERS], ids=["wait", "responders"])
def test_drain_fails_only_in_a_namespace_that_a_policy_covers(release, spec):
    (name,) = spec
    covered, other = _with_pod(release, name, spec), _with_pod(release, f"beside-{name}")
    covered.wait_for("job", 403)

    code, errors = covered.drain()
    assert (code, covered.names()) == (1, {"job"})
    assert f"ResponderPolicy jobs {NO_ANSWER}" in errors
    assert (other.drain()[0], other.names()) == (0, set())
    assert covered.drain("--as=admin", "--as-group=on call")[0] == 0


def test_skipped_namespaces_and_dry_runs_of_the_probe_pass(release):
    system, pods = _with_pod(release, "kube-system", WAIT), _with_pod(release, "probed", WAIT)
    pods.wait_for("job", 403)
    assert system.try_evict("job") == 201
    assert (pods.try_evict("usher-probe"), pods.evict("usher-probe")) == (404, 403)


def _requirement(operator, *values):
    return {"matchExpressions": [{"key": "tier", "operator": operator, "values": values}]}


def test_cluster_policy_covers_the_namespaces_that_it_selects_as_the_forecast_says(release):
    labels = {"gold": {"tier": "gold"}, "silver": {"tier": "silver"}, "none": {}}
    namespaces = {name: _with_pod(release, name) for name in labels}
    for name in ("gold", "silver"):
        _kubectl(namespaces[name], f"kubectl label namespace {name} tier={name}")
    for name, selector, expected in (
        ("all", None, {"gold", "silver", "none"}),
        ("labels", {"matchLabels": {"tier": "gold"}}, {"gold"}),
        ("in", _requirement("In", "silver", "bronze"), {"silver"}),
        ("not-in", _requirement("NotIn", "gold"), {"silver", "none"}),
        ("exists", _requirement("Exists"), {"gold", "silver"}),
        (f"{RELEASE}-controller-surge", None, set()),
        ("does-not-exist", _requirement("DoesNotExist"), {"none"}),
    ):
        spec = WAIT | ({"namespaceSelector": selector} if selector else {})
        stored = _store(release.cluster, CLUSTER_POLICIES, "ClusterResponderPolicy", name, spec)
        policies = (decode_model(ClusterResponderPolicy, stored),)
        context = PreflightContext(NOW, policies=policies, namespace_labels=labels)
        assert {each for each in labels if is_covered(each, ClusterState(context))} == expected
        for each in sorted(namespaces, key=lambda each: each not in expected):
            namespaces[each].wait_for("job", 403 if each in expected else 201)
        if expected:  # without a denial to wait for, the policy stays for the next round
            release.cluster.call("DELETE", f"{CLUSTER_POLICIES}/{name}")
    release.cluster.call("DELETE", f"{CLUSTER_POLICIES}/{RELEASE}-controller-surge")
    namespaces["none"].wait_for("job", 201)


def _commands_in(message):
    return re.findall(r"'(kubectl .*?)'", message)


def test_label_in_each_denial_lets_all_pods_go_until_its_undo(release):
    covered, held = _with_pod(release, "shop", WAIT), _with_pod(release, "only-held")
    covered.create_held("held")
    held.create_held("held")
    held.set_fail_closed("true")
    way_out = Answer("outages.md", "Evict pods without Usher")
    documented = re.findall(r"kubectl label .*fail-closed.*", way_out.text)
    restored = ["kubectl label namespace only-held usher.dev/fail-closed=true --overwrite"]

    held.wait_for("held", 403)
    assert STILL_HELD in held.answer["message"]
    assert _commands_in(held.answer["message"])[1:] == restored
    covered.wait_for("job", 403)
    assert _commands_in(covered.answer["message"]) == documented

    for pods in (covered, held):
        message = pods.answer["message"]
        assert is_from_gate(ClusterFailure(message))
        assert "docs/outages.md#evict-pods-without-usher" in message
        label, undo = _commands_in(message)
        _kubectl(pods, label)
        pods.wait_for("held", 201)
        assert pods.try_evict("job") == 201
        _kubectl(pods, undo)
        pods.wait_for("held", 403)


def test_gkes_managed_namespaces_are_not_covered(release):
    expected = {"gke-other": 403, "gke-gmp-system": 201, "gke-managed-cim": 201}
    namespaces = {name: _with_pod(release, name, WAIT) for name in reversed(expected)}
    for name, status in expected.items():
        namespaces[name].wait_for("job", status)
        assert is_managed_by_gke(name) == (status == 201)


def test_leaders_policy_covers_its_namespaces_unless_the_controller_is_disabled(release):
    listed, other = _with_pod(release, "listed"), _with_pod(release, "unlisted")
    name, spec = f"{RELEASE}-controller-coverage", to_builtins(coverage_spec({"listed"}))
    _store(release.cluster, CLUSTER_POLICIES, "ClusterResponderPolicy", name, spec)
    listed.wait_for("job", 403)
    assert "a pod in this namespace lists a responder, and Usher" in listed.answer["message"]
    assert other.try_evict("job") == 201

    release.upgrade({"controller.enabled": False})
    listed.wait_for("job", 201)
    release.upgrade({"controller.enabled": True, "controller.waitLimit": 0})
    listed.wait_for("job", 403)
    release.upgrade({"controller.waitLimit": "24h"})
    release.cluster.call("DELETE", f"{CLUSTER_POLICIES}/{name}")


def test_starting_api_server_admits_no_protected_pod(release):
    """It may miss the CRDs for a time. test_e2e_backstop.py makes that certain by deleting one."""
    covered, held = _with_pod(release, "restarted", WAIT), _with_pod(release, "restarted-held")
    held.create_held("held")
    held.wait_for("held", 403)
    release.cluster.plane.restart_apiserver()

    def are_denied_as_usual():
        codes = {covered.evict("job"), held.evict("held")}
        assert codes <= {403, 422}
        return codes == {403} and held.try_evict("job") == 201

    eventually(are_denied_as_usual, "the API server knows the CRDs")


def test_without_coverage_only_held_pods_stay(release):
    pods = _with_pod(release, "uncovered-by-value", WAIT)
    pods.create_held("held")
    pods.wait_for("job", 403)
    release.upgrade({"registration.gate.coverNamespaces": False})
    pods.wait_for("job", 201)
    assert pods.try_evict("held") == 403
    release.upgrade({"registration.gate.coverNamespaces": True})


@pytest.mark.exhaustive
def test_emergency_steps_and_modes_that_hold_no_pod_let_evictions_pass(release):
    pods = _with_pod(release, "modes", WAIT)
    pods.wait_for("job", 403)
    (command,) = (each for each in blocks(page("outages.md"), "sh") if "policybinding" in each)
    _kubectl(pods, command)
    pods.wait_for("job", 201)
    defaults = {"audit": False, "gate": "hold", "controller.waitLimit": "24h"}
    for values in ({"audit": True}, {"gate": "warn"}, {"gate": "off"}, {"controller.waitLimit": 0}):
        release.upgrade(defaults)
        pods.wait_for("job", 403)
        release.upgrade(values)
        pods.wait_for("job", 201)
    release.upgrade(defaults)


def test_gates_selectors_exempt_calls_but_a_condition_that_fails_does_not(release):
    pods, unselected = _with_pod(release, "selected", WAIT), _with_pod(release, "unselected", WAIT)
    uncovered = _with_pod(release, "uncovered")
    pods.create("exempt")
    selector = {"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["unselected"]}

    def upgrade(*expressions, requirements=()):
        conditions = [{"name": f"c{n}", "expression": e} for n, e in enumerate(expressions)]
        release.upgrade(
            {
                "registration.gate.matchConditions": conditions,
                "registration.gate.namespaceSelector.matchExpressions": list(requirements),
            }
        )

    upgrade('request.name != "exempt"', "true", requirements=[selector])
    pods.wait_for("exempt", 201)
    assert (pods.try_evict("job"), unselected.try_evict("job")) == (403, 201)

    upgrade('object.metadata.labels["app"] != "exempt"')
    eventually(lambda: pods.try_evict("exempt") != 201, "the failing condition denies the call")
    assert "no such key: labels" in pods.answer["message"]
    assert uncovered.try_evict("job") == 201
    upgrade()


def test_coverage_starts_with_an_upgrade_outlives_a_rollback_and_ends_with_the_release(release):
    pods = _with_pod(release, "upgraded", WAIT)
    pods.wait_for("job", 403)
    release.uninstall()
    pods.wait_for("job", 201)

    release.helm("install", RELEASE, str(CHART_E7692896), *flags(_values(release)))
    release.upgrade({})
    pods.wait_for("job", 403)
    release.uninstall()
    pods.wait_for("job", 201)

    release.helm("install", RELEASE, str(RELEASED[-1]), *flags(_values(release)))
    release.upgrade({})
    pods.wait_for("job", 403)
    release.helm("rollback", RELEASE)
    assert pods.try_evict("job") == 403
    release.uninstall()
    pods.wait_for("job", 201)


def test_gate_that_is_off_leaves_nothing_that_denies_without_pruning(release):
    """The release is uninstalled by now, and this installer deletes nothing."""
    pods = _with_pod(release, "unpruned", WAIT)
    pods.create_held("held")
    pods.set_fail_closed("true")
    closed = {"registration.gate.failClosed": True, "registration.gate.failurePolicy": "Fail"}
    installers.server_side(release.cluster, _values(release) | closed)
    pods.wait_for("held", 403)
    installers.server_side(release.cluster, _values(release) | closed | {"gate": "off"})
    pods.wait_for("held", 201)

    release.cluster.plane.kubectl("delete", "crd", "evictionholds.usher.dev", check=True)
    release.cluster.plane.restart_apiserver()
    pods.wait_for("held", 201)
