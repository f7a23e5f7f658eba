"""The gate holds a pod whose replacement Usher would deny, and no other."""

import json
from dataclasses import replace

import pytest

from cli.command_line.policy_options import PolicyOptions
from cluster.resources import NAMESPACES, POLICIES, VALIDATING_CONFIGURATIONS
from rules.evaluate import EnforcementPolicy
from rules.model.api import RESPONDERS_ANNOTATION
from rules.model.hold_record import RELEASE_ANNOTATION
from rules.model.lifecycle.request_metadata import SKIP_REPLACEMENT_CHECK
from rules.pod.responder_lists import OWN_RESPONDERS
from rules.rule import Enforcement
from tests.builders.grants import AHEAD, LEDGER, grant_flags
from tests.builders.reviews import POD_UID, metadata
from tests.fakes.gate_cluster import FAILOVER, World, call, gated, installed
from tests.webhook.gate.calls import MESH, denial, hold_message
from tests.webhook.running import eventually
from webhook.gate.decision import GateMode

BUDGET = "response-budget"
OWNER = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web", "controller": True}
OWNED = {"ownerReferences": [OWNER]}
STRICT = EnforcementPolicy({BUDGET: Enforcement.DENY}, response_budget=1, controllers={"usher"})
EVICTOR = {"username": "usher"}


@pytest.fixture
def world():
    return World()


@pytest.mark.parametrize("phase", ["Running", "Pending"])
def test_pod_is_held_with_the_remedy_until_its_hold_is_annotated(world, tmp_path, phase):
    world.put_pod("no-domain", metadata=OWNED, status={"phase": phase})
    with gated(tmp_path, world) as site:
        message = denial(call(site))
        assert message.startswith("Usher would deny the pod's replacement (rule prefixed-keys: ")
        assert "correct its pod template" in message
        assert message.endswith(f"evictionhold -n default {POD_UID} {RELEASE_ANNOTATION}=true")
        (hold,) = world.holds()
        assert (hold["status"]["phase"], hold["status"]["reason"]) == ("Waiting", message)
        world.patch_hold(metadata={"annotations": {RELEASE_ANNOTATION: "true"}})
        eventually(lambda: call(site).response["allowed"])


@pytest.mark.parametrize(
    ("changes", "settings"),
    [
        ({}, {}),
        ({"metadata": OWNED, "status": {"phase": "Failed"}}, {}),
        ({"metadata": OWNED}, {"gate": GateMode.WARN}),
        ({"metadata": OWNED}, {"policy": EnforcementPolicy(audit_only=True)}),
        ({"metadata": OWNED}, {"policy": EnforcementPolicy(break_glass={"on-call"})}),
        ({"metadata": OWNED}, {"policy": installed(excluded_namespaces=("default",))}),
    ],
    ids=["bare", "finished", "gate=warn", "audit-only", "break-glass", "skipped"],
)
def test_exempt_pod_with_an_invalid_list_is_admitted(world, tmp_path, changes, settings):
    world.put_pod("no-domain", **changes)
    with gated(tmp_path, world, **settings) as site:
        assert call(site, userInfo={"username": "jane", "groups": ["on-call"]}).response["allowed"]
    assert world.holds() == []


@pytest.mark.parametrize(
    ("selectors", "is_held"),
    [
        (None, False),
        ({}, True),
        ({"objectSelector": {"matchLabels": {"app": "db"}}}, False),
        ({"namespaceSelector": {"matchLabels": {"team": "b"}}}, False),
        ({"namespaceSelector": {"matchLabels": {"team": "a"}}}, True),
    ],
)
def test_pod_is_held_only_if_the_pod_webhook_selects_it(world, tmp_path, selectors, is_held):
    world.put_pod("no-domain", metadata=OWNED)
    world.put(NAMESPACES, {"metadata": {"name": "default", "labels": {"team": "a"}}})
    world.put(VALIDATING_CONFIGURATIONS, {"metadata": {"name": "usher"}})
    if selectors is not None:
        pods = {"metadata": {"name": "usher-pods"}, "webhooks": [selectors]}
        world.put(VALIDATING_CONFIGURATIONS, pods)
    with gated(tmp_path, world) as site:
        assert call(site).response["allowed"] is not is_held


def test_guard_holds_every_caller_and_starts_no_responder(world, tmp_path):
    world.put_pod(FAILOVER, MESH, metadata=OWNED)
    with gated(tmp_path, world, policy=STRICT) as site:
        assert f"enforceIn.default.{BUDGET}=warn" in denial(call(site))
        assert BUDGET in denial(call(site, userInfo=EVICTOR))
        forced = call(site, annotations={SKIP_REPLACEMENT_CHECK: "true"}, userInfo=EVICTOR)
        assert forced.response["allowed"]
    assert world.requests() == []


@pytest.mark.parametrize(
    "policy",
    [
        replace(STRICT, response_budget=2),
        replace(STRICT, enforcement={}),
        replace(STRICT, namespace_enforcement={BUDGET: {"default": Enforcement.WARN}}),
    ],
    ids=["within-budget", "warn", "enforceIn"],
)
def test_responders_start_without_another_read_if_no_guard_denies(world, tmp_path, policy):
    world.put_pod(FAILOVER, MESH, metadata=OWNED)
    with gated(tmp_path, world, policy=policy) as site:
        assert hold_message(call(site))
    assert not [each for each in world.asked if VALIDATING_CONFIGURATIONS.name in each]


@pytest.mark.parametrize(("app", "is_denied"), [("ledger", False), ("other", True)])
def test_pod_whose_grant_has_expired_still_gets_a_replacement(world, tmp_path, app, is_denied):
    grant = LEDGER | {"namespaces": ["default"], "until": "2001-01-01"}
    policy = PolicyOptions(**grant_flags({"old": grant}), controllers=("usher",)).policy()
    annotations = {RESPONDERS_ANNOTATION: json.dumps([AHEAD])}
    world.put_pod(metadata=OWNED | {"labels": {"app": app}, "annotations": annotations})
    with gated(tmp_path, world, policy=policy) as site:
        assert call(site, userInfo=EVICTOR).response["allowed"] is not is_denied


def test_replacement_gets_the_responders_of_the_current_policies(world, tmp_path):
    def put_policy(*names):
        responders = [{"name": name, "priority": 5000} for name in names]
        spec = {"podSelector": {}, "responders": responders}
        world.put(POLICIES, {"metadata": metadata("mesh"), "spec": spec})

    listed = json.dumps([{"name": name, "priority": 5000} for name in (FAILOVER, MESH)])
    annotations = {RESPONDERS_ANNOTATION: listed, OWN_RESPONDERS: "0"}
    world.put_pod(metadata=OWNED | {"annotations": annotations})
    put_policy(FAILOVER, MESH)
    with gated(tmp_path, world, policy=STRICT) as site:
        assert "change those policies" in denial(call(site, userInfo=EVICTOR))
        put_policy(FAILOVER)
        eventually(lambda: call(site, userInfo=EVICTOR).response["allowed"])
