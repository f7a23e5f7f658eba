"""``usher check`` names the workloads whose grant is ending, and predicts no outage for them."""

import asyncio
import json
from dataclasses import replace
from datetime import timedelta

import pytest

from cli.forecast.reading.grants import with_ending_grants
from cli.forecast.reading.replacements import with_denied_replacements
from cli.forecast.report.building import build_report
from cluster.installation.registration.webhooks import (
    ADMISSION_SETTINGS,
    POD_WEBHOOK,
    Webhook,
    WebhookConfiguration,
)
from rules.model.decode import decode_model
from rules.text.times import format_time
from tests.builders.grants import TABLE
from tests.builders.policy_manifests import workload
from tests.fakes.lists import FakeLists, Listed
from tools.generate.check_scene import cluster, node, pod, policy

WEB, DB, AGENT = "shop/Deployment/web", "shop/StatefulSet/db", "shop/DaemonSet/agent"
EXPORT = "shop/CronJob/export"
FLUSH = "shop.acme.io/flush"
CRON_JOB = workload("CronJob", name="export", own=[{"name": FLUSH, "priority": 5000}])


class FakeCluster(FakeLists):
    def __init__(self, **lists):
        self._lists = lists

    async def answer_list(self, query):
        return Listed(self._lists.get(query.resource.name, ()))


def report(days_left, *, mode="deny", granted="shop", namespace=""):
    state = cluster(
        node("node-1"),
        node("node-2"),
        pod(WEB, 0, FLUSH),
        pod(WEB, 1, FLUSH),
        pod(AGENT, 0, FLUSH),
        pod(DB),
        policy(DB, responders=[{"name": FLUSH, "priority": 5000}]),
        pod("shop/Deployment/allowed", 0, "db.acme.io/failover"),
    )
    grant = {
        "namespaces": [granted],
        "responders": {FLUSH: "1000-49999"},
        "until": format_time(state.context.now + timedelta(days=days_left)),
    }
    settings = {
        "pod-policies": True,
        "enforce": {"allowed-responders": mode},
        "allowed-responders": TABLE,
        "responder-grants": {"migration": grant},
    }
    configuration = {
        "metadata": {"annotations": {ADMISSION_SETTINGS: json.dumps(settings)}},
        "webhooks": [{"name": POD_WEBHOOK}],
    }
    fake = FakeCluster(validatingwebhookconfigurations=[configuration], cronjobs=[CRON_JOB])
    context = asyncio.run(with_denied_replacements(fake, state.context, state.pods, []))
    webhooks = [*(state.webhooks or ()), Webhook(POD_WEBHOOK)]
    state = replace(state, context=context, webhooks=webhooks, namespace=namespace)
    configurations = [decode_model(WebhookConfiguration, configuration)]
    return build_report(asyncio.run(with_ending_grants(fake, state, configurations, [])))


def notes(found):
    return [each for each in found.notes if each.name == "expiring-grant"]


def is_denied(found):
    return any(each.name == "replacement-denied" for each in found.problems)


@pytest.mark.parametrize(("days_left", "verb"), [(14, "expires"), (-1, "expired")])
def test_each_workload_that_needs_an_ending_grant_is_named_and_keeps_its_pods(days_left, verb):
    found = report(days_left)
    (note,) = notes(found)
    assert sorted(note.subjects) == [EXPORT, AGENT, WEB, DB]
    assert f'needs the grant "migration", which {verb} at' in note.message
    assert not is_denied(found)


def test_lasting_grant_unchecked_guard_and_other_namespace_give_no_note():
    assert notes(report(15)) == notes(report(1, mode="off")) == []
    assert notes(report(1, namespace="other")) == []


def test_workload_without_the_grant_is_denied_instead():
    found = report(-1, granted="other")
    assert (notes(found), is_denied(found)) == ([], True)
