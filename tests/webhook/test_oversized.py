"""A review above ``--max-body`` is denied, so that padding does not make a webhook fail open."""

import json

import pytest

from rules.evaluate import EnforcementPolicy
from tests.builders.reviews import UID, creation, encoded, eviction_request, pod, review
from tests.fakes.gate_cluster import World, gated
from tests.webhook.running import JSON, answer, head, running
from webhook.settings import WebhookSettings

EVICTION = review("CREATE", {}, kind=("policy", "v1", "Eviction"), resource="pods")


def send_start(site, document, target="/validate"):
    """Send only the start of a review that is too large. The webhook must not need the rest."""
    headers = {**JSON, "Content-Length": str(WebhookSettings.max_body + 1)}
    with site.connect() as connection:
        connection.sendall(head("POST", target, headers) + encoded(document).ljust(5000))
        return answer(connection)


@pytest.mark.parametrize("target", ["/validate", "/mutate"])
@pytest.mark.parametrize(
    "document",
    [
        creation(),
        creation(api_version="admission.k8s.io/v1beta1"),
        review("UPDATE", pod(operation="DELETE"), pod(), kind=("", "v1", "Pod")),
    ],
)
def test_write_is_denied(site, log, document, target):
    reply = send_start(site, document, target)
    assert json.loads(reply.body)["apiVersion"] == document["apiVersion"]
    response = reply.response
    assert (response["uid"], response["allowed"], response["status"]["code"]) == (UID, False, 413)
    assert "--max-body" in response["status"]["message"]
    assert json.loads(log.getvalue())["event"] == "denied a review that is too large"


@pytest.mark.parametrize(
    "document",
    [
        review("DELETE", None, eviction_request()),
        review("CREATE", {}, kind=("acme.io", "v1", "Widget")),
        creation(api_version="v1"),
        creation(uid=7),
        {},
    ],
    ids=["deletion", "unknown kind", "unknown version", "malformed", "no review"],
)
def test_other_bodies_are_left_to_the_failure_policy(site, document):
    assert send_start(site, document).status == 413


def test_audit_only_denies_nothing(tmp_path):
    with running(tmp_path, policy=EnforcementPolicy(audit_only=True)) as site:
        assert send_start(site, creation()).status == 413


def test_only_a_gate_that_holds_denies(site, tmp_path):
    assert send_start(site, EVICTION, "/gate").status == 413
    with gated(tmp_path, World()) as holding:
        assert send_start(holding, EVICTION, "/gate").response["allowed"] is False
