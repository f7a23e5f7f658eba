"""The webhook ends a grant by its clock, sees a workload's controller, and exports each end."""

import json

import pytest

from cli.command_line.policy_options import PolicyOptions
from rules.model.facts import NO_FACTS
from tests.builders.grants import AHEAD, EXPIRED, VALID, grant_flags, with_owner
from tests.builders.policy_manifests import workload
from tests.builders.reviews import encoded, review
from tests.webhook.running import running
from webhook.endpoints import ValidatingEndpoint
from webhook.metrics import WebhookMetrics
from webhook.review import decode

POLICY = PolicyOptions(**grant_flags()).policy()
EXPIRY = "usher_webhook_grant_expiry_timestamp_seconds"


@pytest.mark.parametrize("kind", ["Pod", "ReplicaSet", "Job"])
def test_only_an_object_with_a_controller_outlives_its_grant(kind):
    endpoint = ValidatingEndpoint(POLICY, WebhookMetrics(), None)
    alone = workload(kind, name="ledger", namespace="payments", own=[AHEAD])
    group, _, version = alone["apiVersion"].rpartition("/")

    def respond(document, now):
        call = review("CREATE", document, kind=(group, version, kind), namespace="payments")
        pending = endpoint.start_review(decode(encoded(call), now), 0)
        return json.loads(pending.decide(NO_FACTS))["response"]

    before = respond(alone, VALID)
    assert (before["allowed"], before.get("warnings")) == (True, None)
    assert "ledger-migration" in respond(alone, EXPIRED)["status"]["message"]
    controlled = respond(with_owner(alone), EXPIRED)
    (warning,) = controlled["warnings"]
    assert (controlled["allowed"], "ledger-migration" in warning) == (True, True)


def test_only_a_grant_with_an_end_has_a_series(tmp_path):
    with running(tmp_path, policy=POLICY) as site:
        end = site.metric(EXPIRY, grant="ledger-migration")
        assert site.metric(EXPIRY) == end == pytest.approx(EXPIRED.timestamp(), abs=0.001)
