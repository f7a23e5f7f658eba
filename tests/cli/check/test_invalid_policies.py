"""``usher check`` reports policies that were stored without validation."""

import pytest

from cli.forecast.report.building import build_report
from tools.generate.check_scene import cluster, pod, policy
from tools.generate.status_scene import FAILOVER

JOB = "shop/Job/export"
WINDOW = {"from": "02:00", "for": "23h", "timeZone": "Berlin"}


@pytest.mark.parametrize(
    ("spec", "words"),
    [
        ({"wait": {"atMost": "30min"}}, "controller.waitLimit: spec.wait.atMost"),
        ({"wait": {"atMost": "1h", "windows": [WINDOW]}}, "spec.wait.windows[0].timeZone"),
        ({"responders": [{"name": FAILOVER, "priority": 1}]}, "adds no responders"),
    ],
)
def test_invalid_policy_is_the_only_problem(spec, words):
    (problem,) = build_report(cluster(pod(JOB), policy(JOB, **spec))).problems
    assert (problem.name, problem.subjects) == ("invalid-policy", ("shop/ResponderPolicy/export",))
    assert words in problem.message


def test_check_reports_no_problem_for_a_valid_policy():
    assert not build_report(cluster(pod(JOB), policy(JOB, wait={"atMost": "30m"}))).problems
