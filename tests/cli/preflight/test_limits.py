"""The preflight's limits, and its predictions for responders under a PDB."""

from dataclasses import replace
from datetime import timedelta

import pytest
from msgspec import structs

from cli.connection.controller_settings import ControllerSettings, read_controller_settings
from cli.drain.as_json import preflight_json
from cli.forecast.preflight.closed_pdbs import with_sibling_pods
from cli.forecast.preflight.results import check_pod
from drain.objects.pdb import PdbMeta
from rules.model.decode import decode_model
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.rule_parts.installation import Installation
from rules.text.hazards import BEFORE_SURGE
from tools.generate.check_scene import cluster, pdb, pod, policy
from tools.generate.status_scene import FAILOVER

DB = "shop/StatefulSet/db"
WEB = "shop/Deployment/web"
HOUR = timedelta(hours=1)


def checked(target, *objects, **changes):
    state = cluster(target, *objects)
    return check_pod(target, with_sibling_pods(replace(state.context, **changes), state.pods))


@pytest.mark.parametrize(
    ("wait", "hours", "holds_now"),
    [
        ({"atMost": "4h"}, 4, True),
        ({"atMost": "7d"}, 24, True),
        ({"atMost": "4h", "while": {"matchLabels": {"busy": "true"}}}, 4, False),
        ({"atMost": "4h", "windows": [{"from": "11:00", "for": "2h"}]}, 4, False),
        ({"atMost": "4h", "minAge": "3h"}, 2, True),
        ({"atMost": "4h", "minAge": "30m"}, 0, False),
        ({"atMost": "4h", "whileAnnotated": True}, 0, False),
        ({"atMost": "4h", "until": {"httpGet": {"port": 80}}}, 4, True),
    ],
)
def test_preflight_timeout_is_the_policys_time_limit_capped_by_the_cluster_wide_limit(
    wait, hours, holds_now
):
    result = checked(pod(DB), policy(DB, wait=wait))
    assert (result.total_timeout, result.wait.holds_now) == (hours * HOUR, holds_now)
    assert result.responders == ((WAIT_RESPONDER,) if hours else ())


def test_total_timeout_counts_the_wait_once_and_adds_responder_timeouts():
    result = checked(pod(DB, 0, FAILOVER, WAIT_RESPONDER), policy(DB, wait={"atMost": "4h"}))
    (shown,) = preflight_json([result])["pods"]
    assert (shown["waitSeconds"], shown["longestSeconds"]) == (4 * 3600, 4 * 3600 + 1200)


def test_policy_of_another_namespace_does_not_count():
    other = policy("web/StatefulSet/db", wait={"atMost": "4h"})
    assert checked(pod(DB), other).total_timeout == timedelta()


def test_timeout_is_the_wait_limit_if_policies_cannot_be_read():
    assert checked(pod(DB, 0, WAIT_RESPONDER), policies=None).total_timeout == 24 * HOUR


@pytest.mark.parametrize(
    ("annotations", "hours"),
    [
        ({"usher.dev/wait-limit": "3600s"}, 1),
        ({"usher.dev/wait-limit": "0s"}, 0),
        ({"usher.dev/wait-limit": "soon", "usher.dev/eviction-deadline": "0s"}, 4),
        ({"usher.dev/eviction-deadline": "2h"}, 2),
    ],
)
def test_controller_settings_limit_the_timeout(annotations, hours):
    settings = read_controller_settings(annotations)
    result = checked(pod(DB), policy(DB, wait={"atMost": "4h"}), settings=settings)
    assert result.total_timeout == hours * HOUR


def test_preflight_advises_always_allow_for_the_pdb_of_a_single_replica_with_a_responder():
    (finding,) = checked(pod(DB, 0, FAILOVER), pdb(DB, 1, 0)).remarks
    assert (finding.reason, finding.effect) == ("stranding-budget", "warn")
    assert finding.text.endswith("set unhealthyPodEvictionPolicy: AlwaysAllow on it")
    always = pdb(DB, 1, 0, unhealthyPodEvictionPolicy="AlwaysAllow")
    assert checked(pod(DB, 0, FAILOVER), always).remarks == ()
    assert checked(pod(DB), pdb(DB, 1, 0)).remarks == ()
    assert checked(pod(DB, 0, WAIT_RESPONDER), pdb(DB, 1, 0)).remarks == ()


def test_exhausted_pdb_blocks_a_responder_unless_it_has_the_responders_unblock_annotation():
    target, closed = pod(DB, 0, FAILOVER), pdb(DB, 1, 1)
    (finding,) = checked(target, closed).remarks
    assert finding.effect == "block"
    assert "usher.dev/responders-unblock=true" in finding.remedy
    standby = pod(DB, 1, labels={"app": "standby"})
    assert [each.effect for each in checked(target, closed, standby).remarks] == ["warn"]
    annotations = {"usher.dev/responders-unblock": "true"}
    metadata = decode_model(PdbMeta, {"namespace": "shop", "annotations": annotations})
    opted_in = structs.replace(closed, metadata=metadata)
    assert [each.effect for each in checked(target, opted_in).remarks] == ["warn"]


def test_finished_pod_does_not_keep_surge_from_unblocking_a_pdb():
    closed = pdb(WEB, 1, 1, minAvailable=1)
    closed = structs.replace(closed, status=structs.replace(closed.status, expected_pods=2))
    failed = pod(WEB, 1)
    failed = structs.replace(failed, status=type(failed.status)(phase="Failed"))
    (finding,) = checked(pod(WEB, 0, SURGE_RESPONDER), closed, failed).remarks
    assert finding.effect == "warn"


def test_pdb_still_blocks_a_surge_pod_if_surge_is_disabled():
    settings = ControllerSettings(Installation(surge=False))
    spent, unheard = checked(
        pod(WEB, 0, SURGE_RESPONDER), pdb(WEB, 1, 1), settings=settings
    ).remarks
    remedy = f"{BEFORE_SURGE} set the chart value surge.enabled=true"
    assert (spent.effect, unheard.remedy) == ("block", remedy)
