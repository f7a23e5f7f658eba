"""The webhook's CPU time for an allowed review of a pod, with 1,000 grants and with none.

Usage: ``python -m tests.bench.grants``. The cases take turns in one process. A review is decoded,
judged and answered, without HTTP and TLS, which would hide a difference.
"""

import json
from statistics import median
from time import process_time

from cli.command_line.policy_options import PolicyOptions
from rules.model.facts import NO_FACTS
from tests.builders.grants import AHEAD, LEDGER, VALID, grant_flags
from tests.builders.policy_manifests import FAILOVER, workload
from tests.builders.reviews import encoded, review
from webhook.endpoints import ValidatingEndpoint
from webhook.metrics import WebhookMetrics
from webhook.review import decode

_ROUNDS = 101
_REVIEWS = 200
_ONE = {"ledger": LEDGER}
_OWN_NAMESPACES = {f"g{n}": LEDGER | {"namespaces": [f"team-{n}"]} for n in range(999)} | _ONE
_OWN_LABELS = {f"g{n}": LEDGER | {"podLabels": {"app": f"app-{n}"}} for n in range(999)} | _ONE
_CASES = {
    "no grants": ({}, FAILOVER),
    "1,000 grants, allowed by the table": (_OWN_NAMESPACES, FAILOVER),
    "1 grant, allowed by it": (_ONE, AHEAD),
    "1,000 grants in their own namespaces, allowed by one": (_OWN_NAMESPACES, AHEAD),
    "1,000 grants in one namespace, allowed by one": (_OWN_LABELS, AHEAD),
}


def _reviewer(grants, responder):
    policy = PolicyOptions(**grant_flags(grants)).policy()
    endpoint = ValidatingEndpoint(policy, WebhookMetrics(), None)
    pod = workload("Pod", name="ledger", namespace="payments", own=[responder])
    body = encoded(review("CREATE", pod, kind=("", "v1", "Pod"), namespace="payments"))

    def answer():
        return endpoint.start_review(decode(body, VALID), 0).decide(NO_FACTS)

    assert json.loads(answer())["response"]["auditAnnotations"] == {"verdict": "allow"}
    return answer


def _seconds_per_review(answer):
    began = process_time()
    for _ in range(_REVIEWS):
        answer()
    return (process_time() - began) / _REVIEWS


def main():
    reviewers = {name: _reviewer(*case) for name, case in _CASES.items()}
    rounds = [
        {name: _seconds_per_review(answer) for name, answer in reviewers.items()}
        for _ in range(_ROUNDS)
    ]
    for name in _CASES:
        seconds = median(each[name] for each in rounds)
        ratio = median(each[name] / each["no grants"] for each in rounds)
        print(f"{name:55} {seconds * 1e6:6.1f} µs  {ratio:.2f}")


if __name__ == "__main__":
    main()
