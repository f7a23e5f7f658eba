"""Authorization: each forged write without Usher and with it, and the legitimate writes."""

import json
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

import pytest

from rules.model.api import RESPONDERS_ANNOTATION
from tests.e2e import rbac
from tests.e2e.api import (
    Answer,
    Object,
)
from tests.e2e.cluster import Cluster, path_of
from tests.e2e.identity_scene import (
    CONTROLLER,
    DRAINER,
    INTRUDER,
    KEEP,
    OTHER,
    RESPONDER,
    WEBHOOK_USER,
    WRITES,
    Change,
    Scene,
    first_report,
)
from tests.e2e.objects import FIRST, condition, eviction, initial_status, pod, request
from tests.e2e.times import ago
from tests.e2e.usher import WEBHOOK, Registration, registered, running_usher
from tests.skips import native_only

pytestmark = [pytest.mark.e2e, pytest.mark.core]

UNKNOWN_UID: Final = "00000000-0000-4000-8000-000000000000"
"""A UID that nothing has."""


@pytest.fixture(scope="module")
def guards(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Registration]:
    """A webhook that asks this cluster."""
    rbac.grant_everywhere(cluster, WEBHOOK_USER, *rbac.ASK)
    kubeconfig = cluster.plane.kubeconfig(WEBHOOK_USER)
    flags = ("--kubeconfig", str(kubeconfig), "--controllers", CONTROLLER)
    with (
        running_usher(tmp_path_factory.mktemp("guards"), *flags) as usher,
        registered(cluster, "guards", usher.authority, usher.port) as registration,
    ):
        yield registration


# CRDs do not support strategic merge patches.
every_write_method = pytest.mark.parametrize(
    "method",
    [pytest.param(each, marks=native_only if each == "strategic" else ()) for each in WRITES],
)


@pytest.fixture
def scene(cluster: Cluster, guards: Registration) -> Scene:
    return Scene(cluster, guards.new_namespace())


@pytest.fixture
def unguarded(cluster: Cluster) -> Scene:
    """The same without Usher. It shows what Kubernetes admits, so its tests are ``native_only``."""
    return Scene(cluster, cluster.new_namespace())


def claim_the_end(status: Object) -> None:
    status["conditions"][0] = condition("TargetEvicted", "True", "PodDeleted")
    status["targetResponders"][0]["state"] = "Interrupted"


def finish(status: Object) -> None:
    status["responders"][0]["completionTime"] = ago()


CLAIM = Change(
    "Eviction",
    "status",
    claim_the_end,
    lambda status: {
        "conditions": [status["conditions"][0]],
        "targetResponders": [status["targetResponders"][0]],
    },
)
FINISH = Change("Eviction", "status", finish, first_report)
WITHDRAW = Change(
    "EvictionRequest",
    "spec",
    lambda spec: spec.update(intent="Withdrawn"),
    lambda spec: spec,
)

ATTACKS: Final = {
    "claiming that a live pod is gone": (
        CLAIM,
        {"status.conditions", "status.targetResponders", "status.conditions[0].status"},
    ),
    "finishing another's responder": (FINISH, {"status.responders[0]"}),
    "keeping another Active": (KEEP, {"status.responders[0]"}),
    "withdrawing a drain": (WITHDRAW, {"spec.requester"}),
}


def forbidden(answer: Answer) -> set[str]:
    """The fields for which Usher has forbidden a write."""
    assert (answer.code, answer.body["reason"]) == (403, "Forbidden"), answer.message
    assert WEBHOOK in answer.message
    assert {reason for reason, _ in answer.causes} == {"FieldValueForbidden"}
    return {field for _, field in answer.causes}


@every_write_method
@pytest.mark.parametrize("attack", ATTACKS)
@native_only
def test_forged_write_is_admitted_without_usher(unguarded: Scene, attack: str, method: str) -> None:
    change, _ = ATTACKS[attack]
    answer = change.write(unguarded, method, INTRUDER)
    assert answer.ok, answer.message


@every_write_method
@pytest.mark.parametrize("attack", ATTACKS)
def test_forged_write_is_denied_with_usher(scene: Scene, attack: str, method: str) -> None:
    change, fields = ATTACKS[attack]
    assert forbidden(change.write(scene, method, INTRUDER)) == fields


def request_with_foreign_name(scene: Scene) -> Object:
    document = scene.aimed(request("forged"))
    document["spec"]["requester"] = "vpa.example.com/resize"
    return document


@native_only
def test_any_user_can_use_any_requester_name_without_usher(unguarded: Scene) -> None:
    assert unguarded.create(request_with_foreign_name(unguarded), INTRUDER).ok
    assert unguarded.delete(unguarded.request, INTRUDER).ok


def test_using_another_requesters_name_is_denied(scene: Scene) -> None:
    fields = forbidden(scene.create(request_with_foreign_name(scene), INTRUDER))
    assert fields == {"spec.requester", "spec.target.pod"}
    assert forbidden(scene.delete(scene.request, INTRUDER)) == {"spec.requester"}


def test_requester_permission_does_not_replace_the_permission_to_evict(scene: Scene) -> None:
    document = scene.aimed(request("own"))
    document["spec"]["requester"] = "jane.acme.io/laptop"
    assert forbidden(scene.create(document, INTRUDER)) == {"spec.target.pod"}
    document["spec"]["intent"] = "Withdrawn"
    assert forbidden(scene.create(document, INTRUDER)) == {"spec.target.pod"}


@every_write_method
def test_authorized_responder_requester_and_controller_may_write(scene: Scene, method: str) -> None:
    for change, user in ((KEEP, RESPONDER), (WITHDRAW, DRAINER), (FINISH, RESPONDER)):
        answer = change.write(scene, method, user)
        assert answer.ok, answer.message
    hand_over = Change(
        "Eviction",
        "status",
        lambda status: (
            status["targetResponders"][0].update(state="Completed"),
            status["targetResponders"][1].update(state="Active"),
            status["responders"][1].update(startTime=ago()),
        )[0],
        lambda status: {
            "targetResponders": status["targetResponders"][:2],
            "responders": [status["responders"][1]],
        },
    )
    answer = hand_over.write(scene, method, CONTROLLER)
    assert answer.ok, answer.message


def test_applying_an_unchanged_status_needs_no_responder_permission(scene: Scene) -> None:
    same = Change("Eviction", "status", lambda _: None, lambda status: status)
    answer = same.write(scene, "apply", INTRUDER)
    assert answer.ok, answer.message


def test_pod_may_be_reported_as_evicted_only_after_it_is_gone(scene: Scene) -> None:
    assert forbidden(CLAIM.write(scene, "put", CONTROLLER)) == {"status.conditions[0].status"}
    answer = scene.delete({**pod(), "apiVersion": "v1"}, "admin")
    assert answer.ok, answer.message
    answer = CLAIM.write(scene, "put", CONTROLLER)
    assert answer.ok, answer.message


def test_target_with_name_and_uid_of_different_pods_is_denied(scene: Scene) -> None:
    """A permission for one pod must not let a user evict another pod, or report it as gone."""
    scene.must_create(pod(OTHER))
    crossed = scene.aimed(request("crossed"))
    crossed["spec"]["requester"] = "jane.acme.io/laptop"
    crossed["spec"]["target"]["pod"]["name"] = OTHER
    for intent in ("Eviction", "Withdrawn"):
        crossed["spec"]["intent"] = intent
        answer = scene.create(crossed, INTRUDER)
        assert answer.code == 422, answer.message
        assert answer.causes == {
            ("FieldValueForbidden", "spec.target.pod"),
            ("FieldValueInvalid", "spec.target.pod.uid"),
        }
        # A user who may evict both pods is told the UID that belongs to the name.
        answer = scene.create(crossed, "admin")
        assert answer.causes == {("FieldValueInvalid", "spec.target.pod.uid")}
        assert "the UID of the pod that has this name now" in answer.message
    ghost = scene.aimed(request("ghost"))
    ghost["spec"]["target"]["pod"]["name"] = "ghost"
    answer = scene.create(ghost, DRAINER)
    assert answer.causes == {("FieldValueInvalid", "spec.target.pod.name")}
    assert "'web-0', the name of the pod with this UID" in answer.message


def test_live_pod_cannot_be_reported_as_gone_under_a_wrong_name(scene: Scene) -> None:
    document = scene.aimed(eviction("e1"))
    document["spec"]["target"]["pod"]["name"] = "ghost"
    for user in (INTRUDER, CONTROLLER, "admin"):
        answer = scene.create(document, user)
        assert ("FieldValueInvalid", "spec.target.pod.name") in answer.causes, answer.message
    scene.cluster.etcd.put("evictions", _stored(document, scene.namespace))
    stored = scene.stored(document)
    stored["status"] = initial_status()
    assert scene.send("put", document, stored, CONTROLLER, "status").ok
    scene.eviction = document
    answer = CLAIM.write(scene, "put", CONTROLLER)
    assert forbidden(answer) == {"status.conditions[0].status"}
    assert "pod 'web-0' with UID" in answer.message


def _stored(document: Object, namespace: str) -> Object:
    meta = {"uid": UNKNOWN_UID, "creationTimestamp": ago(), "namespace": namespace}
    return {**document, "metadata": {**document["metadata"], **meta}}


OWNED: Final[Object] = {
    "metadata": {
        "ownerReferences": [
            {"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": UNKNOWN_UID}
        ]
    }
}
HELD: Final[Object] = {"metadata": {"finalizers": ["acme.io/hold"]}}


@pytest.mark.parametrize(("body", "fields"), [(OWNED, "ownerReferences"), (HELD, "finalizers")])
def test_other_users_cannot_set_owner_references_or_finalizers(
    scene: Scene, body: Object, fields: str
) -> None:
    answer = scene.send("merge", scene.request, body, INTRUDER)
    assert forbidden(answer) == {"spec.requester"}
    assert "may not change intent, annotations, owner references or finalizers" in answer.message
    answer = scene.send("merge", scene.eviction, body, INTRUDER)
    assert forbidden(answer) == {f"metadata.{fields}"}
    for user, document in ((DRAINER, scene.request), (CONTROLLER, scene.eviction)):
        answer = scene.send("merge", document, body, user)
        assert answer.ok, answer.message


def test_only_controllers_may_create_or_delete_evictions(scene: Scene) -> None:
    for user in (INTRUDER, DRAINER, RESPONDER):
        for name in ("mine", "pod-999999999999999999-web-0"):
            answer = scene.create(scene.aimed(eviction(name)), user)
            assert forbidden(answer) == {"metadata.name"}
            assert "create an EvictionRequest" in answer.message
        assert forbidden(scene.delete(scene.eviction, user)) == {"metadata.name"}
    path = path_of(scene.eviction, scene.namespace)
    everything = scene.cluster.api("DELETE", path, identity=INTRUDER)
    assert forbidden(everything) == {"metadata.name"}
    assert scene.stored(scene.eviction)["status"]["responders"]
    answer = scene.delete(scene.eviction, CONTROLLER)
    assert answer.ok, answer.message
    answer = scene.create(scene.aimed(eviction("pod-2-web-0")), CONTROLLER)
    assert answer.ok, answer.message


def test_authorized_requester_may_create_and_delete_requests(scene: Scene) -> None:
    document = scene.aimed(request("another"))
    del document["metadata"]["name"]
    document["metadata"]["generateName"] = "another-"
    created = scene.create(document, DRAINER)
    assert created.ok, created.message
    answer = scene.delete(created.body, DRAINER)
    assert answer.ok, answer.message


def test_targets_that_do_not_exist_are_warned_about(scene: Scene) -> None:
    document = request("lost")
    document["spec"]["target"]["pod"] = {"name": "web-9", "uid": UNKNOWN_UID}
    answer = scene.create(document, DRAINER)
    assert answer.ok, answer.message
    assert any("spec.target.pod.name" in warning for warning in answer.warnings)


def test_garbage_collector_may_delete_and_anyone_may_remove_finalizers(scene: Scene) -> None:
    collector = "system:kube-controller-manager"
    rbac.grant(scene.cluster, scene.namespace, collector, rbac.EDIT)
    document = scene.aimed(request("held", finalizers=["acme.io/hold"]))
    assert scene.create(document, DRAINER).ok
    answer = scene.delete(document, collector)
    assert answer.ok, answer.message
    # The finalizer's owner may remove it, whatever the requester name is.
    free = {"metadata": {"finalizers": None}}
    answer = scene.send("merge", document, free, INTRUDER)
    assert answer.ok, answer.message


def test_kubectl_prints_the_denied_user_and_the_missing_rbac_rule(scene: Scene) -> None:
    changed = scene.stored(scene.eviction)
    changed["status"]["responders"][0]["message"] = "mine"
    result = scene.cluster.plane.kubectl(
        *("-n", scene.namespace, "replace", "--subresource=status", "-f", "-"),
        identity=INTRUDER,
        stdin=json.dumps(changed),
    )
    assert result.returncode != 0
    assert f"'{INTRUDER}' may not respond as '{FIRST}'" in result.stderr
    assert (
        '{apiGroups: ["lifecycle.k8s.io"], resources: ["evictionresponders"], '
        f'resourceNames: ["{FIRST}"], verbs: ["respond"]}}' in result.stderr
    )


def test_audit_mode_admits_a_forged_write_and_records_it(cluster: Cluster, tmp_path: Path) -> None:
    flags = ("--kubeconfig", str(cluster.plane.kubeconfig(WEBHOOK_USER)))
    audit = ("--enforce", "responder-identity=audit")
    rbac.grant_everywhere(cluster, WEBHOOK_USER, *rbac.ASK)
    with (
        running_usher(tmp_path, *flags, *audit) as usher,
        registered(cluster, "audit", usher.authority, usher.port) as registration,
    ):
        scene = Scene(cluster, registration.new_namespace())
        answer = KEEP.write(scene, "put", INTRUDER)
        assert answer.ok, answer.message
        assert answer.warnings == ()
        (line,) = [line for line in usher.log() if line["event"] == "audited"]
        assert (line["rules"], line["user"]) == (["responder-identity"], INTRUDER)
    noted = [
        event["annotations"].get(f"{WEBHOOK}/rules")
        for event in cluster.plane.audit_events()
        if event["user"]["username"] == INTRUDER
        and event.get("objectRef", {}).get("namespace") == scene.namespace
        and "annotations" in event
    ]
    assert "responder-identity" in noted


@contextmanager
def unresponsive_port() -> Iterator[int]:
    """A port whose callers are never answered."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]


@contextmanager
def closed_port() -> Iterator[int]:
    """A port where nobody listens."""
    with unresponsive_port() as port:
        pass
    yield port


@pytest.mark.parametrize("policy", ["Fail", "Ignore"])
@pytest.mark.parametrize("silence", [unresponsive_port, closed_port])
def test_failure_policy_decides_when_the_webhooks_lookups_fail(
    cluster: Cluster, tmp_path: Path, policy: str, silence: Callable[[], Iterator[int]]
) -> None:
    with silence() as port:  # type: ignore[attr-defined]
        document = json.loads(cluster.plane.kubeconfig(WEBHOOK_USER).read_text())
        document["clusters"][0]["cluster"]["server"] = f"https://127.0.0.1:{port}"
        kubeconfig = tmp_path / "kubeconfig"
        kubeconfig.write_text(json.dumps(document))
        # The webhook is not ready without the API server's time. That guard is off, so that the
        # objects can be created.
        flags = ("--kubeconfig", str(kubeconfig), "--enforce", "target-pair=off")
        with (
            running_usher(tmp_path / "usher", *flags, readiness=False) as usher,
            registered(cluster, "silence", usher.authority, usher.port, policy) as registration,
        ):
            scene = Scene(cluster, registration.new_namespace())
            answer = KEEP.write(scene, "put", RESPONDER)
            assert answer.ok is (policy == "Ignore"), answer.message
            if policy == "Fail":
                assert answer.code == 500
            events = [line["event"] for line in usher.log()]
            assert "API server lookup failed" in events
            # Writes that need no lookup still succeed.
            annotated = pod("other", annotation="[]")
            assert RESPONDERS_ANNOTATION in annotated["metadata"]["annotations"]
            assert cluster.create(scene.namespace, annotated).ok
