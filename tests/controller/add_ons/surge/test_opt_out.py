"""A Deployment's opt-out stops surge wherever it is, and ``usher check`` agrees."""

import pytest

from cli.forecast.report.as_json import report_json
from cli.forecast.report.building import build_report
from cluster.resources import DEPLOYMENTS
from controller.add_ons.gate_requests.surge_outlook import SurgeOutlookReader
from controller.add_ons.surge.model import FailureReason, ReplacementProblem
from drain.objects.key import Key
from drain.objects.workload import Workload
from rules.model.decode import decode_model
from rules.model.policies import SURGE_LABEL
from tests.controller.add_ons.surge.planner_scenes import HELD, REFUSED, converge, surging
from tests.controller.add_ons.surge.reconciling import assert_no_trace, surge_for_two_minutes
from tests.fakes.surge_cluster import NAMESPACE, World
from tools.generate.check_scene import cluster, node, pod, policy

WEB = "shop/Deployment/web"
OPTED_OUT = ReplacementProblem(FailureReason.UNSUPPORTED, "Deployment web opts out of surge")
with_each_place = pytest.mark.parametrize(
    "place", ["its labels", "its annotations", "its pod template's annotations"]
)
with_both_values = pytest.mark.parametrize("value", ["false", "true"])


def mark(deployment, place, value):
    """Set ``value`` in one place, and "true" in all others."""
    template = deployment["spec"].setdefault("template", {}).setdefault("metadata", {})
    for owner, metadata in (("its", deployment["metadata"]), ("its pod template's", template)):
        for field in ("labels", "annotations"):
            entry = {SURGE_LABEL: value if place == f"{owner} {field}" else "true"}
            metadata[field] = metadata.get(field, {}) | entry
    return deployment


@with_each_place
@with_both_values
async def test_opt_out_keeps_surge_from_starting_a_pod(place, value):
    world = World(web=1)
    mark(world.stored[DEPLOYMENTS, Key(NAMESPACE, "web")], place, value)
    outlook = await SurgeOutlookReader(world).read(NAMESPACE, "Deployment/web")
    message = await surge_for_two_minutes(world)
    assert_no_trace(world)
    if value == "true":
        assert (world.made, outlook.obstacle) == (2, "")
    else:
        cause = f"Deployment web opts out of surge with usher.dev/surge=false in {place}"
        assert (world.made, outlook.obstacle, message) == (1, cause, cause)


@with_each_place
@with_both_values
def test_forecast_expects_an_outage_and_advises_no_second_pod(place, value):
    document = {"metadata": {"name": "web", "namespace": "shop"}, "spec": {}}
    deployments = [decode_model(Workload, mark(document, place, value))]
    keep = policy(WEB, wait={"atMost": "10m", "keepAvailable": True})
    state = cluster(node("node-1"), node("node-2"), pod(WEB), keep, deployments=deployments)
    report = build_report(state, ["node-1"])
    assert (WEB in report.verdict.runs_twice) is (value == "true")
    remedies = [each["remedy"] for each in report_json(report)["outages"]]
    assert remedies == (["none"] if value == "false" else [])
    assert not report.problems


def opt_out_during_surge(*, is_ready, **turn):
    world = surging(1, "web-1")
    if is_ready:
        world.make_ready()
    world.obstacle, world.facts["opts_out"] = OPTED_OUT, True
    world.turn_facts["web-1"] = turn
    world.ask("web-1")
    converge(world)
    assert (world.replicas, world.made) == (1, 2)
    return world


@pytest.mark.parametrize("turn", [{}, REFUSED, HELD], ids=["plain", "PDB", "held"])
def test_late_opt_out_removes_a_starting_replacement(turn):
    assert list(opt_out_during_surge(is_ready=False, **turn).pods) == ["web-1"]


def test_late_opt_out_lets_a_ready_replacement_take_over():
    assert list(opt_out_during_surge(is_ready=True).pods) == ["web-2"]


def test_late_opt_out_removes_the_ready_replacement_of_a_held_pod():
    assert list(opt_out_during_surge(is_ready=True, **HELD).pods) == ["web-1"]
