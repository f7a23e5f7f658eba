"""The guards' cluster lookups: which are made, which are cached, and what happens if they fail."""

import io
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from rules.evaluate import EnforcementPolicy
from rules.model.facts import LivePod
from rules.model.request import User
from rules.rule import Enforcement
from tests.builders.reviews import (
    POD_UID,
    RESPONDER,
    by,
    creation,
    encoded,
    eviction,
    heartbeat,
    review,
)
from tests.fakes.guard_lookups import FakeCluster
from tests.patience import PATIENCE
from tests.webhook.running import JSON, Running, answers, eventually, head, running


@pytest.fixture
def cluster() -> FakeCluster:
    return FakeCluster()


@pytest.fixture
def site(tmp_path: Path, cluster: FakeCluster) -> Iterator[Running]:
    with running(tmp_path, cluster=cluster) as site:
        yield site


def ended() -> Any:
    """A controller ends an eviction, because it saw the pod go."""
    new = eviction()
    new["status"]["conditions"][0] |= {"status": "True", "reason": "PodDeleted"}
    new["status"]["targetResponders"][0]["state"] = "Interrupted"
    kind = ("lifecycle.k8s.io", "v1alpha1", "Eviction")
    document = review("UPDATE", new, eviction(), kind=kind, subresource="status")
    return by("system:kube-controller-manager", document)


@contextmanager
def waiting(site: Running, cluster: FakeCluster, document: Any) -> Iterator[Any]:
    """Send a request whose lookup is still pending, and yield its future."""
    cluster.answering.clear()
    asked = len(cluster.reviews)
    with ThreadPoolExecutor(1) as pool:
        pending = pool.submit(site.call, document)
        try:
            eventually(lambda: len(cluster.reviews) > asked)
            yield pending
        finally:
            cluster.answering.set()


@pytest.mark.slow
def test_granted_permission_is_cached(site: Running, cluster: FakeCluster) -> None:
    cluster.granted = {"db.acme.io/failover"}
    for _ in range(1000):
        assert site.call(by(RESPONDER, heartbeat())).response["allowed"]
    # The bound allows for slow machines: the answer is cached for a minute.
    assert 1 <= len(cluster.reviews) <= 10
    assert set(cluster.reviews) == {"respond db.acme.io/failover"}
    assert site.metric("usher_webhook_facts_total", source="memory") >= 990


def test_domain_wildcard_is_checked_if_the_exact_name_is_not_granted(
    site: Running, cluster: FakeCluster
) -> None:
    cluster.granted = {"db.acme.io/*"}
    assert site.call(by(RESPONDER, heartbeat())).response["allowed"]
    assert cluster.reviews == ["respond db.acme.io/failover", "respond db.acme.io/*"]


def test_denial_names_the_user_and_the_missing_rbac_rule(
    site: Running, cluster: FakeCluster
) -> None:
    status = site.call(by(RESPONDER, heartbeat())).response["status"]
    assert (status["code"], status["reason"]) == (403, "Forbidden")
    (cause,) = status["details"]["causes"]
    assert RESPONDER in cause["message"]
    assert (
        '{apiGroups: ["lifecycle.k8s.io"], resources: ["evictionresponders"], '
        'resourceNames: ["db.acme.io/failover"], verbs: ["respond"]}' in cause["message"]
    )


def test_permission_cache_distinguishes_users_by_extra_fields(
    site: Running, cluster: FakeCluster
) -> None:
    cluster.granted = {"db.acme.io/failover"}
    document = by(RESPONDER, heartbeat())
    site.call(document)
    document["request"]["userInfo"]["extra"] = {"authentication.kubernetes.io/pod-name": ["db-0"]}
    site.call(document)
    extra = (("authentication.kubernetes.io/pod-name", ("db-0",)),)
    assert cluster.users == [User(RESPONDER), User(RESPONDER, extra=extra)]


def test_target_truth_guard_never_uses_a_cached_pod(site: Running, cluster: FakeCluster) -> None:
    cluster.pods = {"web-0": LivePod(POD_UID)}
    assert not site.call(ended()).response["allowed"]
    cluster.pods = {}
    assert site.call(ended()).response["allowed"]
    assert cluster.lookups == ["web-0", "web-0"]


def test_guards_in_warn_mode_use_cached_lookups(
    tmp_path: Path, cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    for limit in ("ALLOWED_SECONDS", "POD_SECONDS", "WARNING_SECONDS"):
        monkeypatch.setattr(f"cluster.admission.facts.{limit}", PATIENCE)
    cluster.granted = {"drain.acme.io/node-upgrade"}
    cluster.pods = {"web-0": LivePod(POD_UID, is_daemon=True)}
    policy = EnforcementPolicy(dict.fromkeys(("target-pair", "eviction-right"), Enforcement.OFF))
    with running(tmp_path, cluster=cluster, policy=policy) as site:
        for _ in range(2):
            response = site.call(by("drainer", creation())).response
            assert response["allowed"]
            assert len(response["warnings"]) == 1
    assert cluster.lookups == ["web-0"]
    assert cluster.reviews == ["request drain.acme.io/node-upgrade"]


def test_one_pod_lookup_serves_all_guards(site: Running, cluster: FakeCluster) -> None:
    cluster.granted = {"drain.acme.io/node-upgrade", "web-0"}
    cluster.pods = {"web-0": LivePod(POD_UID)}
    assert site.call(by("drainer", creation())).response["allowed"]
    assert cluster.lookups == ["web-0"]
    assert cluster.lists == []
    assert sorted(cluster.reviews) == ["create web-0", "request drain.acme.io/node-upgrade"]


def test_evict_permission_is_checked_for_the_pod_with_the_target_uid(
    tmp_path: Path, cluster: FakeCluster
) -> None:
    cluster.granted = {"drain.acme.io/node-upgrade", "web-0"}
    cluster.pods = {"web-0": LivePod("another"), "db-0": LivePod(POD_UID)}
    policy = EnforcementPolicy({"target-pair": Enforcement.OFF})
    with running(tmp_path, cluster=cluster, policy=policy) as site:
        response = site.call(by("drainer", creation())).response
        assert "may not evict pod 'db-0', whose UID this is," in response["status"]["message"]
        cluster.granted |= {"db-0"}
        assert site.call(by("another drainer", creation())).response["allowed"]
    assert "create web-0" not in cluster.reviews


def test_pod_with_the_target_uid_under_another_name_is_not_gone(
    site: Running, cluster: FakeCluster
) -> None:
    cluster.pods = {"db-0": LivePod(POD_UID)}
    response = site.call(ended()).response
    assert "pod 'db-0' with UID" in response["status"]["message"]
    assert cluster.lookups == ["web-0", "db-0"]


def test_system_masters_needs_no_subject_access_review(site: Running, cluster: FakeCluster) -> None:
    assert site.call(by("admin", heartbeat(), "system:masters")).response["allowed"]
    assert cluster.reviews == []


def test_failed_lookup_returns_500_and_is_not_cached(
    site: Running, cluster: FakeCluster, log: io.StringIO
) -> None:
    cluster.broken = True
    reply = site.call(by(RESPONDER, heartbeat()))
    assert reply.status == 500
    assert "Retry-After" not in reply.headers
    lines = [json.loads(line) for line in log.getvalue().splitlines()]
    (line,) = [line for line in lines if line["event"] == "API server lookup failed"]
    assert line["uid"]
    assert "db.acme.io/failover" in line["error"]
    assert "connection refused" in line["error"]
    assert site.metric("usher_webhook_facts_total", source="failed") == 1
    cluster.broken, cluster.granted = False, {"db.acme.io/failover"}
    assert site.call(by(RESPONDER, heartbeat())).response["allowed"]


def test_slow_lookup_returns_500_before_the_callers_timeout(
    site: Running, cluster: FakeCluster, log: io.StringIO
) -> None:
    cluster.answering.clear()
    reply = site.call(by(RESPONDER, heartbeat()), target="/validate?timeout=1s")
    assert reply.status == 500
    assert '"timeout"' in log.getvalue()
    cluster.answering.set()


@pytest.mark.parametrize("deaf", [False, True])
def test_failed_lookup_skips_a_warning_guard_and_records_that(
    tmp_path: Path, cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch, *, deaf: bool
) -> None:
    monkeypatch.setattr("cluster.admission.facts.WARNING_SECONDS", 0.1)
    cluster.broken = True
    if deaf:
        cluster.answering.clear()
    policy = EnforcementPolicy(
        {
            "requester-identity": Enforcement.AUDIT,
            "eviction-right": Enforcement.OFF,
            "target-pair": Enforcement.OFF,
        }
    )
    with running(tmp_path, cluster=cluster, policy=policy) as site:
        response = site.call(by("drainer", creation(dryRun=True))).response
        assert response == {
            "uid": response["uid"],
            "allowed": True,
            "auditAnnotations": {
                "verdict": "allow",
                "unanswered": "requester-identity,target-exists",
            },
        }
        name = "usher_webhook_guards_unanswered_total"
        assert site.metric(name, rule="target-exists") == 1
        assert site.metric(name, rule="eviction-right") == 0
    assert "create web-0" not in cluster.reviews


@pytest.mark.parametrize(
    ("policy", "groups"),
    [
        (EnforcementPolicy(audit_only=True), ()),
        (EnforcementPolicy(break_glass={"breakers"}), ("breakers",)),
    ],
    ids=["audit only", "break glass"],
)
def test_audit_only_and_break_glass_admit_even_if_lookups_fail(
    tmp_path: Path, cluster: FakeCluster, policy: EnforcementPolicy, groups: tuple[str, ...]
) -> None:
    with running(tmp_path, cluster=cluster, policy=policy) as site:
        refused = site.call(by("jane", heartbeat(), *groups)).response
        assert refused["allowed"]
        assert "warnings" not in refused
        assert refused["auditAnnotations"]["rules"] == "responder-identity"
        cluster.broken = True
        assert site.call(by("joe", heartbeat(), *groups)).response["allowed"]


def test_concurrent_identical_lookups_share_one_request(
    site: Running, cluster: FakeCluster
) -> None:
    cluster.granted = {"db.acme.io/failover"}
    cluster.answering.clear()
    with ThreadPoolExecutor(8) as pool:
        pending = [pool.submit(site.call, by(RESPONDER, heartbeat())) for _ in range(8)]
        eventually(lambda: site.metric("usher_webhook_in_flight") == 8)
        cluster.answering.set()
        assert all(reply.result().response["allowed"] for reply in pending)
    assert cluster.reviews == ["respond db.acme.io/failover"]


def test_request_over_the_concurrency_limit_is_shed(tmp_path: Path, cluster: FakeCluster) -> None:
    with (
        running(tmp_path, cluster=cluster, concurrency=1) as site,
        waiting(site, cluster, by(RESPONDER, heartbeat())) as pending,
    ):
        assert site.call(by("jane", heartbeat())).status == 500
        assert site.metric("usher_webhook_shed_total") == 1
        cluster.answering.set()
        assert pending.result().status == 200


def test_pipelined_requests_are_answered_in_order(site: Running, cluster: FakeCluster) -> None:
    bodies = [encoded(by(RESPONDER, heartbeat(uid=f"uid-{number}"))) for number in range(3)]
    requests = [
        head("POST", "/validate", {**JSON, "Content-Length": str(len(body))}) + body
        for body in bodies
    ]
    cluster.answering.clear()
    with site.connect() as connection:
        connection.sendall(requests[0] + requests[1])
        eventually(lambda: cluster.reviews)
        connection.sendall(requests[2])
        cluster.answering.set()
        replies = answers(connection, len(requests))
        assert [reply.response["uid"] for reply in replies] == ["uid-0", "uid-1", "uid-2"]


def test_disconnected_client_frees_its_in_flight_slot(site: Running, cluster: FakeCluster) -> None:
    body = encoded(by(RESPONDER, heartbeat()))
    cluster.answering.clear()
    with site.connect() as connection:
        connection.sendall(head("POST", "/validate", {**JSON, "Content-Length": str(len(body))}))
        connection.sendall(body)
        eventually(lambda: site.metric("usher_webhook_in_flight") == 1)
    eventually(lambda: site.metric("usher_webhook_in_flight") == 0)
    cluster.answering.set()
    assert site.call(by(RESPONDER, heartbeat())).status == 200


def test_shutdown_waits_for_pending_lookups(site: Running, cluster: FakeCluster) -> None:
    with waiting(site, cluster, by(RESPONDER, heartbeat())) as pending:
        site.shutdown()
        eventually(lambda: site.health("/readyz").status == 503)
        cluster.answering.set()
        assert pending.result().status == 200


def test_deletion_requires_the_requesters_permission(site: Running, cluster: FakeCluster) -> None:
    stored = creation()["request"]["object"]
    document = by("jane", review("DELETE", None, stored))
    status = site.call(document).response["status"]
    assert status["reason"] == "Forbidden"
    assert status["details"]["kind"] == "evictionrequests"  # as NewForbidden has it
    # Deletions of a collection come without a name.
    document["request"]["name"] = ""
    assert (
        'evictionrequests.lifecycle.k8s.io "drain-web-0" is forbidden'
        in (site.call(document).response["status"]["message"])
    )
    cluster.granted = {"drain.acme.io/node-upgrade"}
    assert site.call(by("drainer", document)).response["allowed"]
