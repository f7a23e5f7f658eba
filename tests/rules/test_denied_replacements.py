"""The pure parts of the hold on a pod whose replacement Usher would deny."""

import json
from datetime import timedelta

import pytest
from msgspec.structs import replace

from drain.hold.phases import Attempt, HoldInputs, Step, decide_hold, record_attempt
from rules.admission.prediction import (
    NewPod,
    has_denying_guard,
    predict_denial,
    without_policy_responders,
)
from rules.admission.responders import responders_of
from rules.evaluate import EnforcementPolicy
from rules.model.api import RESPONDERS_ANNOTATION, EvictionRequest, Pod, PodReference
from rules.model.decode import decode_model
from rules.model.hold_record import RELEASE_ANNOTATION, new_hold
from rules.model.lifecycle.delete_options import requested_annotations
from rules.model.lifecycle.request_metadata import SKIP_REPLACEMENT_CHECK
from rules.pod.responder_lists import OWN_RESPONDERS
from rules.rule import Enforcement
from tests.builders.policy_manifests import BACKUP, FAILOVER
from tests.builders.reviews import NOW, POD_UID, eviction_request
from tests.builders.rollouts import RESERVED

BUDGET = "response-budget"
STRICT = EnforcementPolicy({BUDGET: Enforcement.DENY}, response_budget=1)


def pod(text=None, own=None, **spec):
    annotations = {RESPONDERS_ANNOTATION: text, OWN_RESPONDERS: own}
    metadata = {"annotations": {key: value for key, value in annotations.items() if value}}
    return decode_model(Pod, {"metadata": metadata, "spec": spec})


@pytest.mark.parametrize(("own", "count"), [(None, 2), ("1", 1), ("0", 0), ("many", 2)])
def test_replacement_starts_without_the_responders_that_policies_added(own, count):
    both = [FAILOVER, BACKUP]
    for running in (pod(json.dumps(both), own), pod(own=own, evictionResponders=both)):
        assert responders_of(without_policy_responders(running)) == responders_of(running)[:count]


def test_unreadable_list_stays_in_the_replacement():
    assert without_policy_responders(pod("{", "0")) == pod("{", "0")


def test_guard_denies_only_in_its_namespaces():
    policy = EnforcementPolicy(namespace_enforcement={BUDGET: {"shop": Enforcement.DENY}})
    assert has_denying_guard(policy, "shop")
    assert not has_denying_guard(policy, "other")


def denial_of(responders):
    return predict_denial(NewPod(pod(json.dumps(responders))), STRICT, NOW)


def test_remedy_fits_the_cause_of_the_denial():
    invalid, over_budget = denial_of(RESERVED), denial_of([FAILOVER, BACKUP])
    assert invalid.cause.startswith("(rule unreserved-priorities: ")
    assert invalid.remedy("shop", is_job=False).endswith("finish that rollout before you drain")
    assert invalid.remedy("shop", is_job=True).startswith("let the Job finish")
    assert over_budget.remedy("shop", is_job=False).endswith(f"enforceIn.shop.{BUDGET}=warn")
    by_policy = over_budget._replace(additions="a.io/b")
    assert by_policy.cause.endswith("Policies add a.io/b")
    assert by_policy.remedy("shop", is_job=True).startswith("change those policies")


def test_hold_has_no_limit_and_ends_with_the_release_annotation():
    inputs = HoldInputs(None, replacement_denial="it is denied")
    unstored = new_hold("shop", PodReference(name="db-0", uid=POD_UID), "node-0")
    hold = record_attempt(unstored, Attempt(Step.ADMIT, inputs, "jane"), NOW)
    assert (hold.is_waiting, hold.status.reason) == (True, "it is denied")
    assert (hold.status.limit_time, hold.status.clocks.running_since) == (None, None)
    assert decide_hold(hold, inputs, NOW + timedelta(days=999)).holds
    metadata = replace(hold.metadata, annotations={RELEASE_ANNOTATION: "true"})
    assert not decide_hold(replace(hold, metadata=metadata), inputs, NOW).holds


@pytest.mark.parametrize(
    ("intent", "value", "is_sent"),
    [("Eviction", "true", True), ("Eviction", "false", False), ("Withdrawn", "true", False)],
)
def test_evictor_skips_the_check_only_for_an_active_request_that_says_so(intent, value, is_sent):
    document = eviction_request(intent=intent)
    document["metadata"]["annotations"] = {SKIP_REPLACEMENT_CHECK: value}
    sent = requested_annotations([decode_model(EvictionRequest, document)])
    assert sent == ({SKIP_REPLACEMENT_CHECK: "true"} if is_sent else {})
