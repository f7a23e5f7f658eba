"""During a drain, the forecast protects the same unready pods as the gate."""

from dataclasses import replace

import pytest
from msgspec import structs

from cli.forecast.preflight.predicted_protection import predict_protection
from rules.model.api import Condition
from rules.model.hold_record import Phase, Protection
from tests.wait.parts import DB, record
from tools.generate.check_scene import NOW, cluster, pod


@pytest.mark.parametrize(
    ("holds", "protection"),
    [
        ([], Protection.NONE),
        ([record("a", workload=DB)], Protection.TURNS),
        ([record("z", Phase.GONE, DB, turn_time=NOW, ready=3)], Protection.TURNS),
        ([record("z", Phase.GONE, turn_time=NOW, ready=3)], Protection.NONE),
    ],
    ids=["no drain", "held", "its workload has lost a pod", "another workload has"],
)
def test_unready_pod_takes_turns_only_if_the_drain_may_be_the_cause(holds, protection):
    member = pod("shop/StatefulSet/db", uid="a")
    unready = Condition(type="Ready", status="False", last_transition_time=NOW)
    member = structs.replace(member, status=structs.replace(member.status, conditions=(unready,)))
    context = replace(cluster(member).context, holds={each.metadata.name: each for each in holds})
    assert predict_protection(member, context) is protection
