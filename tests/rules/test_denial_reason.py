"""A pod, workload or policy gets 422 only where Kubernetes itself would send it."""

import pytest

from rules.admission.denial_reason import denial_reason
from rules.evaluate import EnforcementPolicy, evaluate
from rules.model.decode import decode_object
from rules.model.request import Operation, Request
from rules.rule import DenialReason, Enforcement
from tests.builders.policy_manifests import BACKUP, FAILOVER, workload
from tests.builders.reviews import NOW, eviction_request, metadata
from tests.builders.rollouts import KINDS, RESERVED, schema_of, template_of

STRICT = EnforcementPolicy({"response-budget": Enforcement.DENY}, response_budget=1)
GROUP = {"schedulingGroup": {"podGroupName": "training"}}


def reason_for(document):
    schema = schema_of(document)
    request = Request(Operation.CREATE, NOW, decode_object(schema, document), root=schema.root)
    denied = evaluate(request, STRICT).denied
    assert denied
    return denial_reason(request, denied)


@pytest.mark.parametrize("kind", ["Pod", *KINDS])
@pytest.mark.parametrize(
    ("annotated", "spec", "reason"),
    [
        (RESERVED, {}, DenialReason.FORBIDDEN),
        (RESERVED, {"evictionResponders": [FAILOVER]}, DenialReason.FORBIDDEN),
        ([FAILOVER], GROUP, DenialReason.FORBIDDEN),
        ((), {"evictionResponders": [FAILOVER, BACKUP]}, DenialReason.FORBIDDEN),
        ((), {"evictionResponders": RESERVED}, DenialReason.INVALID),
        (RESERVED, {"evictionResponders": RESERVED}, DenialReason.INVALID),
        ((), {"evictionResponders": [FAILOVER], **GROUP}, DenialReason.INVALID),
    ],
)
def test_only_kubernetes_rules_for_the_native_field_make_a_pod_invalid(
    kind, annotated, spec, reason
):
    document = workload(kind, own=annotated)
    template_of(document)["spec"].update(spec)
    assert reason_for(document) == reason


def test_policy_is_forbidden_and_an_eviction_request_is_invalid():
    policy = {
        "apiVersion": "usher.dev/v1alpha1",
        "kind": "ResponderPolicy",
        "metadata": metadata("db"),
        "spec": {"podSelector": {}, "wait": {"atMost": "soon"}},
    }
    assert reason_for(policy) == DenialReason.FORBIDDEN
    assert reason_for(eviction_request(intent="Evict")) == DenialReason.INVALID
