"""``/mutate`` over HTTP: its responses, its lookups, and what happens if those fail."""

import base64
import io
import json
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from rules.model.facts import LivePod, Permission, PodLookup
from rules.model.request import User
from rules.rule_parts.mutation import ApiMode
from tests.builders.malformed_reviews import BAD_BODIES
from tests.builders.reviews import (
    POD_UID,
    UID,
    Json,
    creation,
    eviction,
    eviction_request,
    pod,
    review,
)
from tests.fakes.policy_cluster import PolicyCluster
from tests.patience import PATIENCE
from tests.rules.json_patch import apply_patch
from tests.rules.revising import ANNOTATION, policy
from tests.webhook.mutation import Mutator
from tests.webhook.running import Answer, Running, TimeSource, running

POD = ("", "v1", "Pod")
EVICTION = ("lifecycle.k8s.io", "v1alpha1", "Eviction")
ENTRY = {"name": "db.acme.io/failover", "priority": 10000}
TARGET_WITHOUT_UID = {"pod": {"name": "web-0"}}


class FakeCluster(PolicyCluster, TimeSource):
    """A cluster with the pod web-0 and whatever policies a test gives it."""

    @property
    def cluster(self) -> PolicyCluster:
        return self

    async def has_permission(self, user: User, permission: Permission, name: str) -> bool:
        raise AssertionError(f"no mutation asks whether {user} has {permission} on {name}")

    async def find_pod(self, lookup: PodLookup) -> LivePod | None:
        await self.ask(f"pod {lookup.namespace}/{lookup.name}")
        return LivePod(POD_UID) if lookup.name == "web-0" else None

    async def list_pods(self, namespace: str) -> Mapping[str, str]:
        await self.ask(f"pods {namespace}")
        return {POD_UID: "web-0"}

    async def has_native_responders(self) -> bool:
        return await self.is_built_in(None)


@pytest.fixture
def cluster() -> FakeCluster:
    return FakeCluster()


@pytest.fixture
def site(
    tmp_path_factory: pytest.TempPathFactory, cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Running]:
    """A server in front of the cluster. It waits for a new read in each lookup."""
    for memory in ("POLICY_SECONDS", "MODE_SECONDS"):
        monkeypatch.setattr(f"cluster.admission.facts.{memory}", 0)
    monkeypatch.setattr("cluster.admission.policy_lookups._WAIT_SECONDS", PATIENCE)
    with running(tmp_path_factory.mktemp("site"), cluster=cluster) as site:
        yield site


def mutate(site: Running, call: Json, **how: Any) -> Answer:
    return site.call(call, target="/mutate?timeout=10s", **how)


def changed(site: Running, call: Json) -> Json:
    """Return the object of ``call`` as an API server changes it."""
    response = mutate(site, call).response
    assert response["allowed"] is True
    assert response["uid"] == UID
    assert response["patchType"] == "JSONPatch"
    patch = base64.b64decode(response["patch"], validate=True)
    document: Json = apply_patch(call["request"]["object"], patch)
    return document


def request_without_uid(**changes: Any) -> Json:
    return review("CREATE", eviction_request(target=TARGET_WITHOUT_UID), **changes)


def new_pod(document: Json | None = None, **changes: Any) -> Json:
    return review("CREATE", document or pod(), kind=POD, **changes)


def too_many_requesters() -> Json:
    new = eviction()
    new["status"]["requesters"] = [
        {"name": f"r{number}.acme.io/x", "intent": "Withdrawn"} for number in range(101)
    ]
    return review("UPDATE", new, eviction(), kind=EVICTION, subresource="status")


# Responses


def test_mutation_is_returned_as_a_json_patch(site: Running, cluster: FakeCluster) -> None:
    answer = mutate(site, request_without_uid())
    assert answer.status == 200
    assert answer.headers["Content-Type"] == "application/json"
    body = json.loads(answer.body)
    patch = base64.b64decode(body["response"].pop("patch"), validate=True)
    assert json.loads(patch) == [
        {"op": "add", "path": "/metadata/annotations", "value": {"usher.dev/filled-uid": "true"}},
        {"op": "add", "path": "/spec/target/pod/uid", "value": POD_UID},
    ]
    assert body == {
        "apiVersion": "admission.k8s.io/v1",
        "kind": "AdmissionReview",
        "response": {
            "uid": UID,
            "allowed": True,
            "patchType": "JSONPatch",
            "auditAnnotations": {
                "mutations": "fill-target-uid",
                "changes": f"usher.dev/filled-uid: true; spec.target.pod.uid: {POD_UID}",
            },
        },
    }


@pytest.mark.parametrize(
    "call",
    [
        creation(),
        review("UPDATE", eviction_request(), eviction_request()),
        review("DELETE", None, eviction_request()),
        review("CONNECT", None, None),
        review("CREATE", eviction_request(target={"pod": {"name": "no-such-pod"}})),
        review("CREATE", pod(), kind=POD),
        review("UPDATE", pod(), pod(), kind=POD),
        review("CREATE", pod(), kind=POD, subresource="status"),
        review("CREATE", {"spec": 7}, kind=("acme.io", "v1", "Widget")),
        review("CREATE", {"spec": 7}, kind=("policy", "v1", "Eviction"), resource="pods"),
        review("CREATE", policy(), kind=("usher.dev", "v1alpha1", "ResponderPolicy")),
        review("CREATE", {"spec": {"template": pod()}}, kind=("apps", "v1", "Deployment")),
    ],
)
def test_without_a_change_there_is_neither_patch_nor_type(
    site: Running, cluster: FakeCluster, call: Json
) -> None:
    answer = mutate(site, call)
    assert answer.status == 200
    assert answer.response == {"uid": UID, "allowed": True}


def test_request_is_admitted_after_its_uid_is_filled_in(
    site: Running, cluster: FakeCluster
) -> None:
    call = request_without_uid()
    call["request"]["userInfo"]["groups"] = ["system:masters"]
    assert site.call(call).response["allowed"] is False
    call["request"]["object"] = changed(site, call)
    assert site.call(call).response["allowed"] is True


def test_mutations_are_idempotent(site: Running, cluster: FakeCluster) -> None:
    cluster.policies["default"] = [policy("a", ("db.acme.io/failover", 10000))]
    for call in (request_without_uid(), too_many_requesters(), new_pod()):
        call["request"]["object"] = changed(site, call)
        call["request"]["uid"] = "another"
        assert mutate(site, call).response == {"uid": "another", "allowed": True}


def test_requester_list_over_the_limit_is_trimmed_without_a_lookup(
    site: Running, cluster: FakeCluster
) -> None:
    call = too_many_requesters()
    document = changed(site, call)
    assert document["status"]["requesters"] == call["request"]["object"]["status"]["requesters"][1:]
    assert cluster.asked == []


@pytest.mark.parametrize("name", ["web-0", ""])
def test_uid_is_filled_in_for_a_request_with_generate_name(
    site: Running, cluster: FakeCluster, name: str
) -> None:
    document = eviction_request(target=TARGET_WITHOUT_UID)
    document["metadata"] = {"generateName": "drain-", "namespace": "default"}
    call = review("CREATE", document, name=name or None)
    assert changed(site, call)["spec"]["target"]["pod"]["uid"] == POD_UID


def test_dry_runs_get_the_same_answer(site: Running, cluster: FakeCluster) -> None:
    dry, real = mutate(site, request_without_uid(dryRun=True)), mutate(site, request_without_uid())
    assert dry.body == real.body
    assert cluster.asked == ["pod default/web-0"] * 2


def test_null_annotations_are_treated_as_absent(site: Running, cluster: FakeCluster) -> None:
    cluster.policies["default"] = [policy("a", ("db.acme.io/failover", 10000))]
    document = {"apiVersion": "v1", "kind": "Pod", "metadata": {"annotations": None}, "spec": {}}
    found = changed(site, new_pod(document))
    assert json.loads(found["metadata"]["annotations"][ANNOTATION]) == [ENTRY]


# Policies


@pytest.mark.parametrize("native", [True, False])
def test_detected_api_mode_decides_between_field_and_annotation(
    site: Running, cluster: FakeCluster, *, native: bool
) -> None:
    cluster.native = native
    cluster.policies["default"] = [policy("a", ("db.acme.io/failover", 10000))]
    document = changed(site, new_pod())
    assert (document["spec"].get("evictionResponders") == [ENTRY]) is native
    annotations = document["metadata"]["annotations"]
    assert annotations.pop("usher.dev/own-responders") == "0"
    assert list(annotations) == ([] if native else [ANNOTATION])
    assert sorted(cluster.asked) == ["labels default", "native", "policies", "policies default"]


def test_replaced_request_keeps_its_uid_without_a_lookup(
    site: Running, cluster: FakeCluster
) -> None:
    stored = eviction_request()
    assert (
        changed(site, review("UPDATE", eviction_request(target=TARGET_WITHOUT_UID), stored))
        == stored
    )
    assert cluster.asked == []


def test_reapplied_pod_needs_a_lookup_only_if_an_older_release_created_it(
    site: Running, cluster: FakeCluster
) -> None:
    cluster.policies["default"] = [policy("a", ("db.acme.io/failover", 10000))]
    stored = changed(site, new_pod())
    cluster.asked.clear()
    assert changed(site, review("UPDATE", pod(), stored, kind=POD)) == stored
    assert cluster.asked == []
    del stored["metadata"]["annotations"]["usher.dev/own-responders"]
    update = review("UPDATE", pod(), stored, kind=POD, userInfo={"username": "jane"})
    assert changed(site, update) == stored
    cluster.failure = ConnectionError("refused")
    assert changed(site, update) == stored  # by the policies that were read last
    update["request"]["namespace"] = "unknown"
    assert mutate(site, update).response == {"uid": UID, "allowed": True}


def test_configured_api_mode_needs_no_detection(tmp_path: Path, cluster: FakeCluster) -> None:
    cluster.policies[""] = [policy("a", ("db.acme.io/failover", 10000), namespaceSelector={})]
    with running(tmp_path, cluster=cluster, mode=ApiMode.NATIVE) as site:
        assert changed(site, new_pod())["spec"]["evictionResponders"] == [ENTRY]
    assert "native" not in cluster.asked


def test_policies_apply_to_the_namespaces_that_they_select(
    site: Running, cluster: FakeCluster
) -> None:
    selector = {"matchLabels": {"team": "data"}}
    cluster.policies[""] = [policy("a", ("db.acme.io/failover", 10000), namespaceSelector=selector)]
    assert "patch" not in mutate(site, new_pod()).response
    cluster.labels = {"team": "data"}
    assert mutate(site, new_pod()).response["auditAnnotations"] == {
        "mutations": "register-responders",
        "changes": f"{ANNOTATION}: db.acme.io/failover (ClusterResponderPolicy a)",
    }


def test_policies_and_api_mode_are_cached_but_pods_are_not(
    tmp_path: Path, cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    for memory in ("POLICY_SECONDS", "MODE_SECONDS"):
        monkeypatch.setattr(f"cluster.admission.facts.{memory}", 3600)
    cluster.policies["default"] = [policy("a", ("db.acme.io/failover", 10000))]
    with running(tmp_path, cluster=cluster) as site:
        first = changed(site, new_pod())
        for _ in range(3):
            assert changed(site, new_pod()) == first
        assert len(cluster.asked) == 4
        assert site.metric("usher_webhook_facts_total", source="memory") == 12
        for _ in range(2):  # but never the pod whose UID is filled in
            changed(site, request_without_uid())
    assert cluster.asked[4:] == ["pod default/web-0"] * 2


def test_invalid_policy_is_ignored(site: Running, cluster: FakeCluster) -> None:
    cluster.policies["default"] = [policy("a", ("x", 1)), {"spec": []}]
    assert mutate(site, new_pod()).response == {"uid": UID, "allowed": True}


# Failed lookups


@pytest.mark.parametrize("call", [request_without_uid(), new_pod()])
def test_failed_lookup_returns_500_instead_of_a_partial_patch(
    site: Running, cluster: FakeCluster, log: io.StringIO, call: Json
) -> None:
    cluster.failure = ConnectionError("refused")
    before = site.metric("usher_webhook_errors_total", code="500")
    answer = mutate(site, call)
    assert answer.status == 500
    assert answer.body.startswith(b"a required API server lookup failed")
    assert "Retry-After" not in answer.headers
    (line,) = map(json.loads, log.getvalue().splitlines())
    assert (line["event"], line["uid"]) == ("API server lookup failed", UID)
    for field in ("namespace", "name"):
        assert line[field] == call["request"].get(field, "")
    assert line["resource"] == call["request"]["resource"]["resource"]
    lookups = ("get pod default/web-0", "list policies in namespace default")
    assert line["error"] in {f"{lookup}: refused" for lookup in lookups}
    assert site.metric("usher_webhook_errors_total", code="500") == before + 1


def test_slow_lookup_returns_500(site: Running, cluster: FakeCluster) -> None:
    cluster.seconds = 60
    answer = site.call(request_without_uid(), target="/mutate?timeout=600ms")
    assert answer.status == 500


def test_mutation_without_lookups_works_while_the_api_server_is_down(
    site: Running, cluster: FakeCluster
) -> None:
    cluster.failure = ConnectionError("refused")
    assert len(changed(site, too_many_requesters())["status"]["requesters"]) == 100


def test_offline_mode_skips_mutations_that_need_lookups(tmp_path: Path) -> None:
    with running(tmp_path) as site:
        for call, name in (
            (request_without_uid(), "fill-target-uid"),
            (new_pod(), "register-responders"),
        ):
            response = mutate(site, call).response
            assert response == {
                "uid": UID,
                "allowed": True,
                "auditAnnotations": {"unanswered": name},
            }
            assert site.metric("usher_webhook_guards_unanswered_total", rule=name) == 1
        assert "patch" in mutate(site, too_many_requesters()).response


def test_disabled_mutations_change_and_look_up_nothing(
    tmp_path: Path, cluster: FakeCluster
) -> None:
    with running(tmp_path, cluster=cluster, mutations=frozenset()) as site:
        for call in (request_without_uid(), too_many_requesters(), new_pod()):
            assert mutate(site, call).response == {"uid": UID, "allowed": True}
    assert cluster.asked == []


@pytest.mark.parametrize("place", [{"namespace": "../.."}, {"namespace": ""}, {}])
def test_invalid_name_or_namespace_causes_no_lookup(
    site: Running, cluster: FakeCluster, place: Json
) -> None:
    name = "web-0" if place else "../../../../api/v1/nodes/x"
    document = eviction_request(target={"pod": {"name": name, "uid": POD_UID}})
    call = review("CREATE", document, userInfo={"username": "x", "groups": ["system:masters"]})
    call["request"] |= place
    assert site.call(call).status == 200  # the guard target-exists asks, too
    assert mutate(site, call).response == {"uid": UID, "allowed": True}
    assert cluster.asked == []


# Metrics and logs


def test_changes_are_counted_and_logged(
    site: Running, cluster: FakeCluster, log: io.StringIO
) -> None:
    labels = {"webhook": "mutating", "resource": "evictionrequests", "operation": "CREATE"}

    def counted(decision: str) -> float:
        return site.metric("usher_webhook_requests_total", decision=decision, **labels)

    made = site.metric("usher_webhook_mutations_total", mutation="fill-target-uid")
    before = counted("mutate"), counted("allow")
    mutate(site, request_without_uid())
    mutate(site, creation())
    assert (counted("mutate"), counted("allow")) == (before[0] + 1, before[1] + 1)
    assert site.metric("usher_webhook_mutations_total", mutation="fill-target-uid") == made + 1
    (line,) = map(json.loads, log.getvalue().splitlines())
    assert line.pop("timestamp")
    assert line == {
        "event": "mutated",
        "level": "info",
        "mutations": ["fill-target-uid"],
        "changes": [f"usher.dev/filled-uid: true; spec.target.pod.uid: {POD_UID}"],
        "uid": UID,
        "user": "jane",
        "operation": "CREATE",
        "group": "lifecycle.k8s.io",
        "resource": "evictionrequests",
        "subresource": "",
        "namespace": "default",
        "name": "drain-web-0",
        "dry_run": False,
    }


def test_internal_error_is_a_500(
    site: Running, log: io.StringIO, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("webhook.endpoints.MutationRun", None)
    answer = mutate(site, creation())
    assert (answer.status, answer.body) == (500, b"internal error; see the log\n")
    assert json.loads(log.getvalue())["uid"] == UID
    log.truncate(0)  # the only traceback that a test may see


def test_long_audit_annotations_are_truncated(site: Running, cluster: FakeCluster) -> None:
    call = too_many_requesters()
    for requester in call["request"]["object"]["status"]["requesters"]:
        requester["name"] = "\x1b😀" * 4000
    annotations = mutate(site, call).response["auditAnnotations"]
    assert len(annotations["changes"].encode()) <= 10 * 1024
    assert annotations["changes"].endswith("…")
    assert "\x1b" not in annotations["changes"]


# Hostile input: as on /validate


@pytest.mark.parametrize("body", BAD_BODIES.values(), ids=BAD_BODIES)
def test_a_bad_body_is_a_400(site: Running, body: bytes) -> None:
    answer = site.call(data=body, target="/mutate")
    assert answer.status == 400
    assert answer.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert answer.body.decode().removesuffix("\n").isprintable()


def test_other_methods_media_and_sizes_are_refused(site: Running) -> None:
    assert site.call(data=b"", target="/mutate", method="GET").status == 405
    assert site.call(creation(), target="/mutate", headers={}).status == 415
    assert site.call(data=b" " * 8 * 1024 * 1024, target="/mutate").status == 413


@pytest.mark.parametrize("start", range(0, 400, 100))
@pytest.mark.slow
def test_fuzzed_review_gets_200_or_400(site: Running, cluster: FakeCluster, start: int) -> None:
    cluster.policies["default"] = [policy("a", ("db.acme.io/failover", 10000))]
    for seed in range(start, start + 100):
        answer = site.call(data=Mutator(seed).body(), target="/mutate")
        assert answer.status in (200, 400), seed
        if answer.status == 200:
            assert {"patch", "patchType"} & answer.response.keys() in (
                set(),
                {"patch", "patchType"},
            )
