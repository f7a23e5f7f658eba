"""A drain keeps a pod whose replacement Usher would deny, whatever kubectl's flags say."""

import json
from datetime import timedelta
from math import inf

import pytest

from cli.drain.options import DryRun
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.lifecycle.request_metadata import SKIP_REPLACEMENT_CHECK
from tests.fakes.drain_api_server import DENYING_WEBHOOK, WITH_DENIED_REPLACEMENT, ScriptedCluster

FLAG = "--evict-without-replacement"
TIMEOUT = timedelta(seconds=10)


def denying_cluster(**options):
    cluster = ScriptedCluster(**options)
    cluster.objects["validatingwebhookconfigurations"] = [DENYING_WEBHOOK]
    cluster.pod["metadata"] |= WITH_DENIED_REPLACEMENT
    return cluster


@pytest.mark.parametrize(
    "flags", [{}, {"deadline": timedelta(seconds=1), "then_evict": True}], ids=str
)
def test_forced_drain_requests_nothing_and_names_the_pod(flags, capsys):
    cluster = denying_cluster()
    assert (cluster.drain(**flags), cluster.intents) == (1, [])
    assert "pods/eviction" not in {each.call.name for each in cluster.seen}
    output = capsys.readouterr().out
    remaining = output.partition("Remaining pods:")[2]
    assert "db/db-0 may stay down" in remaining
    assert FLAG in remaining
    assert "node/old drained" not in output


def test_flag_evicts_the_pod_and_tells_the_gate():
    cluster = denying_cluster()
    assert cluster.drain(evict_without_replacement=True) == 0
    (request,) = cluster.objects["evictionrequests"]
    assert request["metadata"]["annotations"][SKIP_REPLACEMENT_CHECK] == "true"


def test_force_does_not_switch_off_the_check_of_the_gate():
    cluster = ScriptedCluster()
    assert cluster.drain() == 0
    (request,) = cluster.objects["evictionrequests"]
    assert SKIP_REPLACEMENT_CHECK not in request["metadata"]["annotations"]


@pytest.mark.parametrize("keeps", [False, True])
def test_request_of_an_earlier_run_is_withdrawn(keeps):
    cluster = denying_cluster(hold=inf)
    cluster.drain(evict_without_replacement=True, keep_requests=True, timeout=TIMEOUT)
    assert cluster.intents == ["Eviction"]
    assert (cluster.drain(keep_requests=keeps), cluster.intents) == (1, ["Withdrawn"])


@pytest.mark.parametrize("dry_run", [DryRun.CLIENT, DryRun.SERVER])
def test_dry_run_fails_and_does_not_count_the_pod_as_evicted(dry_run, capsys):
    assert denying_cluster().drain(dry_run=dry_run) == 1
    output = capsys.readouterr().out
    assert output.startswith("0 pods to evict on old, 1 not evicted.\n")
    assert "Blocked:\n  db/db-0 may stay down" in output

    assert denying_cluster().drain(dry_run=dry_run, output="json") == 1
    report = json.loads(capsys.readouterr().out)
    (pod,) = report["pods"]
    assert (report["isRefused"], report["isBlocked"], pod["stays"]) == (False, True, True)
    assert ("replacement-denied", "block") in [(e["reason"], e["effect"]) for e in pod["remarks"]]


@pytest.mark.parametrize("has_flag", [False, True])
def test_pod_with_an_invalid_list_stays_without_stopping_the_drain(has_flag, capsys):
    cluster = denying_cluster()
    cluster.pod["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: '[{"name": "failover"}]'}
    assert (cluster.drain(evict_without_replacement=has_flag), cluster.intents) == (1, [])
    assert cluster.node["spec"] == {"unschedulable": True}
    assert FLAG not in capsys.readouterr().out
