"""A policy is denied if it gets responders that the installation would add to no pod."""

from dataclasses import replace

import pytest

from rules.admission.ignored_responders import ignored_responders
from rules.evaluate import EnforcementPolicy
from rules.model.decode import decode_model
from rules.model.policies import ClusterResponderPolicy, ResponderPolicy
from rules.model.request import Operation, Request, User
from rules.rule_parts.installation import Installation
from tests.builders.policy_manifests import BACKUP, FAILOVER
from tests.builders.reviews import NOW

OFF = EnforcementPolicy(installation=Installation(pod_policies=False))


def error_of(new, old=None, settings=OFF, model=ResponderPolicy):
    def policy(responders):
        return decode_model(model, {"spec": {"podSelector": {}, "responders": responders}})

    operation, stored = (Operation.CREATE, None) if old is None else (Operation.UPDATE, policy(old))
    request = Request(operation, NOW, policy(new), stored, user=User("jane"))
    return ignored_responders(request, settings)


@pytest.mark.parametrize("model", [ResponderPolicy, ClusterResponderPolicy])
@pytest.mark.parametrize("old", [None, [], [BACKUP]])
def test_new_or_changed_responders_are_denied_with_the_chart_value(model, old):
    error = error_of([FAILOVER], old, model=model)
    assert error.field == "spec.responders"
    assert "registration.pods.policies=true" in error.detail


@pytest.mark.parametrize(("new", "old"), [([], None), ([], [FAILOVER]), ([FAILOVER], [FAILOVER])])
def test_absent_removed_or_unchanged_responders_are_admitted(new, old):
    assert error_of(new, old) is None


@pytest.mark.parametrize(
    "settings",
    [
        EnforcementPolicy(),
        EnforcementPolicy(installation=Installation(pod_policies=False, is_offline=True)),
        replace(OFF, audit_only=True),
        replace(OFF, controllers={"jane"}),
    ],
    ids=["enabled", "offline", "audit-only", "controller"],
)
def test_responders_are_admitted_if_they_apply_or_nothing_may_be_denied(settings):
    assert error_of([FAILOVER], settings=settings) is None
