"""``usher check`` names a CronJob whose pods Usher would deny."""

import json
from types import SimpleNamespace

import pytest

from cli.forecast.reading.cron_jobs import with_cron_jobs
from cli.forecast.report.building import build_report
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, POD_WEBHOOK, Webhook
from rules.model.decode import decode_model
from tests.builders.policy_manifests import FAILOVER, workload
from tests.builders.rollouts import RESERVED
from tests.fakes.lists import fake_list
from tools.generate.check_scene import WEBHOOKS, cluster, node, policy

SUBJECT = "shop/CronJob/web"
DENY = {"pod-policies": True, "enforce": ["response-budget=deny"], "response-budget": 0}


async def check(cron_job, settings, *objects, nodes=(), **webhook):
    annotations = {ADMISSION_SETTINGS: json.dumps(settings)} if settings else {}
    stored = {
        "cronjobs": cron_job,
        "validatingwebhookconfigurations": {"metadata": {"annotations": annotations}},
    }

    client = SimpleNamespace(list=fake_list(lambda query: [stored[query.resource.name]]))
    webhooks = [*WEBHOOKS, decode_model(Webhook, {"name": POD_WEBHOOK} | webhook)]
    state = cluster(node("node-1"), node("node-2"), *objects, webhooks=webhooks)
    state = await with_cron_jobs(client, state, [])
    report = build_report(state, nodes)
    return [each for each in (*report.problems, *report.notes) if SUBJECT in each.subjects]


async def test_denied_cron_job_is_a_problem_with_its_cause():
    (found,) = await check(workload("CronJob", own=[FAILOVER]), DENY)
    assert found.name == "cronjob-denied"
    assert "rule response-budget" in found.message
    assert found.remedy.endswith("enforceIn.shop.response-budget=warn")


async def test_responders_that_a_policy_adds_count_only_if_the_cluster_adds_them():
    adding = policy(SUBJECT, responders=[FAILOVER])
    (found,) = await check(workload("CronJob"), DENY, adding)
    assert found.remedy.startswith("change those policies")
    assert await check(workload("CronJob"), DENY | {"pod-policies": False}, adding) == []


@pytest.mark.parametrize(
    ("settings", "more"),
    [
        (DENY | {"enforce-in": ["shop/response-budget=warn"]}, {}),
        (DENY, {"namespaceSelector": {"matchLabels": {"team": "other"}}}),
        (DENY, {"nodes": ["node-1"]}),
    ],
    ids=["exempt namespace", "other selector", "single node"],
)
async def test_cron_job_is_not_named_if_it_is_admitted_or_not_asked_for(settings, more):
    assert await check(workload("CronJob", own=[FAILOVER]), settings, **more) == []


@pytest.mark.parametrize(
    ("responders", "names"),
    [([], []), ([FAILOVER], ["not-checked"]), (RESERVED, ["cronjob-denied"])],
)
async def test_without_settings_only_the_built_in_rules_are_checked(responders, names):
    found = await check(workload("CronJob", own=responders), None)
    assert [each.name for each in found] == names
