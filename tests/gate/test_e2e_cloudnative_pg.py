"""The chart's webhooks and ``usher drain`` beside a stand-in for CloudNativePG."""

import json
from pathlib import Path

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from tests.cli.check.bed import installed, ranked, without_usher
from tests.cli.check.pools import Pool
from tests.cli.drain.terminal import Terminal
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.fakes.programs.cloudnative_pg import OPERATOR, ROLE, Database

pytestmark = pytest.mark.e2e

POLICY = Path(__file__).parents[2] / "examples" / "policies" / "cloudnative-pg.yaml"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with without_usher() as cluster, installed(cluster, tmp_path_factory.mktemp("cnpg")):
        yield cluster


@pytest.mark.parametrize(("identity", "primary"), [(OPERATOR, "db-2"), ("drainer", "db-1")])
def test_inherited_responders_stop_the_failover_only_if_the_patch_is_denied(
    cluster, identity, primary
):
    """The control is an operator that runs as a person."""
    database = Database(Pool(cluster), identity)
    responders = json.dumps(ranked("db.acme.io/failover"))
    database.inherited_annotations = {RESPONDERS_ANNOTATION: responders}
    database.delete("pods", "db-1")
    database.reconcile()
    database.promote()
    database.reconcile()
    assert database.current_primary == primary
    standby = database.ready_pods()["db-2"]["metadata"]
    assert (standby["labels"][ROLE] == "primary") == (primary == "db-2")
    assert RESPONDERS_ANNOTATION not in standby.get("annotations", {})


@pytest.mark.parametrize(
    ("has_policy", "is_operator_first"),
    [
        (False, True),
        pytest.param(False, False, marks=pytest.mark.exhaustive),
        (True, True),
        pytest.param(True, False, marks=pytest.mark.exhaustive),
    ],
)
def test_drain_evicts_the_primary_only_after_the_promotion(cluster, has_policy, is_operator_first):
    """The operator reacts to the cordon, so it may relabel the primary before any eviction call."""
    pool = Pool(cluster)
    database = Database(pool)
    if has_policy:
        cluster.plane.kubectl("apply", "-n", pool.namespace, "-f", str(POLICY), check=True)
        policy = pool.path("responderpolicies", "cloudnative-pg")
        eventually(lambda: pool.call("GET", policy).get("status"), "the controller has the policy")

    def wait_for_report(text):
        path = f"/apis/lifecycle.k8s.io/v1alpha1/namespaces/{pool.namespace}/evictions"

        def is_reported():
            assert "db-1" in database.ready_pods(), "the primary was evicted"
            return text in str([each.get("status") for each in pool.call("GET", path)["items"]])

        eventually(is_reported, f"a responder reports {text!r}")

    def begin_switchover():
        database.reconcile()
        database.reconcile()
        assert database.ready_pods()["db-1"]["metadata"]["labels"][ROLE] == "unhealthy"

    pool.cordon(pool.nodes[0])
    if is_operator_first:
        begin_switchover()
    command = [*usher_command(), "drain", pool.nodes[0]]
    command += ["--kubeconfig", str(cluster.plane.kubeconfig())]
    with Terminal(command, columns=140, rows=40) as terminal:
        if not is_operator_first:
            terminal.wait_for("held by a policy" if has_policy else "blocked by PDB db-primary")
            begin_switchover()
        if has_policy:
            terminal.wait_for("ResponderPolicy cloudnative-pg holds the pod")
        else:
            wait_for_report("for two minutes at most")
        assert "db-1" in database.ready_pods()
        database.promote()
        database.reconcile()
        assert terminal.end() == 0, terminal.text
    assert list(database.ready_pods()) == ["db-2"]
