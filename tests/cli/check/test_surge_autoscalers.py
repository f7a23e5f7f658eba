"""``usher check`` reports the HPAs that make surge hand over."""

import pytest

from cli.forecast.prediction.outcome import Outcome
from cli.forecast.report.building import build_report
from controller.add_ons.surge.deployments import AutoscalerObject
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER
from tests.builders.forecast_objects import OPERATOR, disk
from tests.builders.realistic_cluster import claim
from tools.generate.check_scene import cluster, pdb, pod

WEB = "shop/Deployment/web"
KEDA = OPERATOR | {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject"}


def report(*objects, owners, target="Deployment", **facts):
    document = {
        "metadata": {"name": "web", "namespace": "shop", "ownerReferences": owners},
        "spec": {"scaleTargetRef": {"kind": target, "name": "web"}, "maxReplicas": 5},
    }
    autoscalers = [decode_model(AutoscalerObject, document)]
    return build_report(
        cluster(*objects, heard=[SURGE_RESPONDER], autoscalers=autoscalers, **facts)
    )


def test_hpa_of_another_controller_is_a_problem():
    (problem,) = report(pod(WEB, 0, SURGE_RESPONDER), owners=[OPERATOR]).problems
    assert (problem.name, problem.subjects) == ("owned-autoscaler", (WEB,))
    assert "HorizontalPodAutoscaler web is controlled by App web" in problem.message


@pytest.mark.parametrize("mode", ["ReadWriteOnce", "ReadWriteMany"])
def test_remedy_for_an_owned_hpa_adds_no_replica_on_a_claim_for_one_node(mode):
    surged = pod(WEB, 0, SURGE_RESPONDER, spec=claim("data"))
    (problem,) = report(surged, owners=[OPERATOR], **disk(mode)).problems
    assert ("2 or more replicas" in problem.remedy) == (mode == "ReadWriteMany")


@pytest.mark.parametrize(
    ("owners", "outcome"),
    [
        pytest.param([OPERATOR], Outcome.BLOCKED, id="another controller"),
        pytest.param([KEDA], Outcome.HELD, id="KEDA"),
        pytest.param([OPERATOR | {"controller": False}], Outcome.HELD, id="not its controller"),
        pytest.param([], Outcome.HELD, id="no owner"),
    ],
)
def test_surge_unblocks_a_pdb_unless_another_controller_owns_the_hpa(owners, outcome):
    found = report(pod(WEB, 0, SURGE_RESPONDER), pdb(WEB, 1, 1, minAvailable=1), owners=owners)
    assert [each.outcome for each in found.workloads] == [outcome]
    assert bool(found.problems) == (outcome is Outcome.BLOCKED)


def test_hpa_is_no_problem_without_surge_or_for_another_kind_of_workload():
    assert report(pod(WEB), owners=[OPERATOR]).problems == ()
    surging = pod(WEB, 0, SURGE_RESPONDER)
    assert report(surging, owners=[OPERATOR], target="StatefulSet").problems == ()


@pytest.mark.parametrize(
    ("owners", "target", "words"),
    [
        ([], "Deployment", "raise the minimum of HorizontalPodAutoscaler/web to 2 replicas"),
        ([KEDA], "Deployment", "raise the minimum of ScaledObject/web to 2 replicas"),
        ([], "StatefulSet", "run 2 replicas. Or"),
    ],
)
def test_remedy_that_adds_replicas_names_what_sets_their_count(owners, target, words):
    (problem,) = report(pod(WEB), pdb(WEB, 1, 1), owners=owners, target=target).problems
    assert words in problem.remedy
