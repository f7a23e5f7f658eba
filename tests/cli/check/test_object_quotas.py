"""``usher check`` compares each quota's room with the objects that Usher creates in a drain."""

import pytest

from cli.forecast.objects.hold_storage import HOLD_COUNT
from cli.forecast.objects.quotas import ResourceQuota
from cli.forecast.prediction.object_quotas import EVICTION_COUNTS
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.report.building import build_report
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER
from tools.generate.check_scene import FAILOVER, LEASE, cluster, pod, policy

DB, JOB = "shop/StatefulSet/db", "shop/Job/export"
GUARDED = [pod(DB, number, FAILOVER) for number in range(3)]


def report(objects, entry, hard, used=0, namespace="shop"):
    metadata = {"name": "objects", "namespace": namespace}
    status = {"hard": {entry: str(hard)}, "used": {entry: str(used)}}
    quota = decode_model(ResourceQuota, {"metadata": metadata, "status": status})
    return build_report(cluster(*objects, quotas=[quota]))


def quota_findings(found):
    return [each for each in (*found.problems, *found.notes) if each.name.endswith("-quota")]


@pytest.mark.parametrize("entry", EVICTION_COUNTS)
@pytest.mark.parametrize(("hard", "used", "missing"), [(2, 0, 1), (5, 5, 3), (1, 3, 5)])
def test_quota_with_room_for_too_few_evictions_is_a_problem(entry, hard, used, missing):
    found = report(GUARDED, entry, hard, used)
    (problem,) = quota_findings(found)
    assert (problem.name, found.workloads[0].outcome) == ("eviction-quota", Outcome.MAY_BLOCK)
    assert f"raise its {entry} by {missing}," in problem.remedy
    assert quota_findings(report(GUARDED, entry, hard + missing, used)) == []


def test_quota_of_another_namespace_is_ignored():
    assert quota_findings(report(GUARDED, EVICTION_COUNTS[0], 0, namespace="other")) == []


@pytest.mark.parametrize(
    ("objects", "entry", "namespace", "words"),
    [
        ([pod(DB, 0), pod(DB, 1)], EVICTION_COUNTS[1], "shop", "may block 'usher drain'"),
        (
            [pod(JOB, 0), pod(JOB, 1), policy(JOB, wait={"atMost": "4h"})],
            HOLD_COUNT,
            "shop",
            "before its limit starts",
        ),
    ],
)
def test_quota_that_stops_only_some_drains_is_a_note(objects, entry, namespace, words):
    found = report(objects, entry, 1, namespace=namespace)
    (note,) = quota_findings(found)
    assert note in found.notes
    assert words in note.message
    assert quota_findings(report(objects, entry, 2, namespace=namespace)) == []


@pytest.mark.parametrize("entry", ["configmaps", "count/configmaps"])
def test_full_quota_on_config_maps_in_ushers_namespace_concerns_only_surge(entry):
    web = pod("shop/Deployment/web", 0, SURGE_RESPONDER)
    (note,) = quota_findings(report([web, *GUARDED], entry, 1, 1, LEASE.namespace))
    assert note.subjects == ("shop/Deployment/web",)
    assert quota_findings(report([web], entry, 2, 1, LEASE.namespace)) == []
