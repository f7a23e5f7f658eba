"""An audit takes the settings of its cluster, and says so if it cannot read them."""

import json
from types import SimpleNamespace

import pytest

from cli.audit.cluster_settings import with_cluster_settings
from cli.audit.options import AuditOptions
from cluster.installation.registration.webhooks import ADMISSION_SETTINGS, POD_WEBHOOK
from rules.rule import Enforcement
from tests.fakes.lists import fake_list

PUBLISHED = {
    "allowed-responders": ["*=1000-2000"],
    "enforce": ["allowed-responders=deny", "response-budget=deny"],
    "enforce-in": ["shop/response-budget=deny"],
    "pod-policies": True,
    "wait-limit": "2h",
    "a-key-of-a-later-release": 1,
}


async def settings(*files, **given):
    configurations = [
        {
            "metadata": {"annotations": {ADMISSION_SETTINGS: each}},
            "webhooks": [{"name": POD_WEBHOOK}],
        }
        for each in files
    ]

    cluster = SimpleNamespace(list=fake_list(lambda _: configurations))
    options, notice = await with_cluster_settings(cluster, AuditOptions(**given))
    return options.policy(), notice


async def test_each_given_setting_overrides_only_its_own_key():
    policy, notice = await settings(
        json.dumps(PUBLISHED),
        allowed_responders=("acme.io/*=1000-3000",),
        enforce=("response-budget=warn",),
        pod_policies=False,
    )
    assert notice is None
    assert list(policy.allowed_responders) == ["acme.io/*"]
    assert policy.enforcement == {"allowed-responders": "deny", "response-budget": "warn"}
    assert policy.namespace_enforcement == {"response-budget": {"shop": "deny"}}
    assert not policy.installation.pod_policies
    assert policy.installation.wait_limit.total_seconds() == 7200


async def test_guards_off_overrides_the_modes_of_the_cluster():
    policy, _ = await settings(json.dumps(PUBLISHED), guards="off")
    assert set(policy.enforcement.values()) == {Enforcement.OFF}
    assert policy.namespace_enforcement == {}


@pytest.mark.parametrize(
    "files",
    [[""], ["["], ["[]"], ["{pod-policies: maybe}"], ["{pod-policies: true}"] * 2],
    ids=str,
)
async def test_unusable_annotation_is_a_warning(files):
    policy, notice = await settings(*files)
    assert notice.is_warning
    assert notice.message.startswith("cannot read the cluster's settings")
    assert "pod_policies" in policy.installation.assumed


async def test_cluster_without_the_webhook_gets_only_a_note():
    _, notice = await settings()
    assert not notice.is_warning
    assert "not registered" in notice.message
