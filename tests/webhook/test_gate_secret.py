"""Only calls with the gate secret start responders."""

import base64
import json

import pytest
from structlog.testing import capture_logs

from rules.admission.prediction import pod_settings_digest
from rules.evaluate import EnforcementPolicy
from tests.builders.reviews import review
from tests.e2e.waiting import eventually
from tests.fakes.gate_cluster import FAILOVER, World, gated, installed
from webhook.gate.decision import GateMode

SECRET = "s3cret" * 6
EVICTION = review(
    "CREATE",
    {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": "web-0", "namespace": "default"},
    },
    kind={"group": "policy", "version": "v1", "kind": "Eviction"},
    resource="pods",
    subresource="eviction",
)


@pytest.fixture
def world() -> World:
    world = World()
    world.put_pod(FAILOVER)
    return world


def test_gate_creates_a_request_only_if_the_url_path_has_the_correct_secret(tmp_path, world):
    with capture_logs() as logs, gated(tmp_path, world, gate_secret=SECRET) as site:
        for path in ("/gate", "/gate/wrong", f"/gate/{SECRET[:-1]}", f"/gate/{SECRET}0"):
            assert site.call(EVICTION, target=path).response["status"]["code"] == 429
        for path in ("/", "/gate/", "/gate/%C3%A9", f"/gate/{SECRET}/more"):
            answer = site.call(EVICTION, target=path)
            assert answer.status == 404
            assert SECRET.encode() not in answer.body
        assert world.writes() == []

        answer = site.call(EVICTION, target=f"/gate/{SECRET}?timeout=3s")
        assert answer.response["status"]["code"] == 429
        assert len(world.requests()) == 1
    assert sum("wrong secret" in line["event"] for line in logs) == 1
    assert "no secret" not in str(logs)
    assert SECRET not in str(logs)


@pytest.mark.parametrize("mode", [GateMode.HOLD, GateMode.WARN])
def test_only_a_call_with_the_secret_learns_the_pods_responders(tmp_path, world, mode):
    with gated(tmp_path, world, mode, gate_secret=SECRET) as site:
        paths = (f"/gate/{SECRET}", "/gate", "/gate/wrong")
        known, *anonymous = (site.call(EVICTION, target=path).response for path in paths)
    assert FAILOVER in str(known)
    for response in anonymous:
        assert (response["allowed"], FAILOVER in str(response)) == (known["allowed"], False)


@pytest.mark.parametrize("path", ["/gate", f"/gate/{SECRET}"])
def test_gate_without_a_secret_logs_a_warning_and_creates_requests_on_either_path(
    tmp_path, world, path
):
    with capture_logs() as logs, gated(tmp_path, world) as site:
        assert site.call(EVICTION, target=path).response["status"]["code"] == 429
    assert len(world.requests()) == 1
    assert sum("the gate has no secret" in line["event"] for line in logs) == 1


def test_excluded_namespaces_are_admitted_without_a_lookup(tmp_path, world):
    with gated(tmp_path, world, policy=installed(excluded_namespaces=("default",))) as site:
        assert site.call(EVICTION, target="/gate").response["allowed"]
    assert world.writes() == []
    assert "get pods/web-0" not in world.asked


def test_secret_file_is_reloaded_and_nothing_is_written_without_it(tmp_path, world):
    file = tmp_path / "gate-secret"
    with capture_logs() as logs, gated(tmp_path, world, gate_secret_file=file) as site:
        for path in ("/gate", f"/gate/{SECRET}"):
            assert site.call(EVICTION, target=path).response["status"]["code"] == 429
        assert world.writes() == []

        file.write_text(f"{SECRET}\n")
        eventually(
            lambda: site.call(EVICTION, target=f"/gate/{SECRET}") and world.requests(),
            "the new secret is accepted",
        )
    assert "no secret" not in str(logs)


def test_explicit_secret_takes_precedence_over_the_file(tmp_path, world):
    file = tmp_path / "gate-secret"
    file.write_text("f" * 40)
    with gated(tmp_path, world, gate_secret=SECRET, gate_secret_file=file) as site:
        site.call(EVICTION, target=f"/gate/{'f' * 40}")
        assert world.writes() == []
        site.call(EVICTION, target=f"/gate/{SECRET}")
        assert len(world.requests()) == 1


def _eviction(labels):
    call = json.loads(json.dumps(EVICTION))
    call["request"]["object"]["metadata"]["labels"] = labels
    return call


@pytest.mark.parametrize(
    ("labels", "path", "value"),
    [
        ({}, "/metadata/labels", {"usher.dev/admitted": "true"}),
        ({"usher.dev/fail-closed": "true"}, "/metadata/labels/usher.dev~1admitted", "true"),
    ],
)
def test_mutating_gate_adds_a_label_to_admitted_evictions(tmp_path, labels, path, value):
    with gated(tmp_path, World(), gate_secret=SECRET, gate_mutating=True) as site:
        # Also with a wrong secret, or a rotation would make the policy deny admitted calls.
        for target in (f"/gate/{SECRET}", "/gate/wrong"):
            response = site.call(_eviction(labels), target=target).response
            assert (response["allowed"], response["patchType"]) == (True, "JSONPatch")
            patch = json.loads(base64.b64decode(response["patch"]))
            assert patch == [{"op": "add", "path": path, "value": value}]


@pytest.mark.parametrize(
    ("is_mutating", "target", "labels"),
    [
        (False, f"/gate/{SECRET}", {}),
        (True, "/gate", {}),
        (True, f"/gate/{SECRET}", {"usher.dev/admitted": "true"}),
    ],
)
def test_validating_webhooks_get_no_patch(tmp_path, is_mutating, target, labels):
    with gated(tmp_path, World(), gate_secret=SECRET, gate_mutating=is_mutating) as site:
        response = site.call(_eviction(labels), target=target).response
    assert response["allowed"]
    assert "patch" not in response


@pytest.mark.parametrize("labels", [{}, {"usher.dev/admitted": "true"}])
def test_held_call_is_denied_without_a_patch_whatever_its_labels(tmp_path, world, labels):
    with gated(tmp_path, world, gate_mutating=True) as site:
        response = site.call(_eviction(labels), target="/gate/open").response
    assert response["status"]["code"] == 429
    assert "patch" not in response


def _probe(**request):
    call = json.loads(json.dumps(EVICTION))
    call["request"]["object"] |= request.pop("body", {})
    call["request"] |= {"name": "usher-probe", **request}
    return call


@pytest.mark.parametrize(
    ("settings", "target", "state"),
    [
        ({}, "/gate", "mode=hold secret=unset"),
        ({"gate_secret": SECRET}, f"/gate/{SECRET}", "mode=hold secret=valid"),
        ({"gate_secret": SECRET}, "/gate", "mode=hold secret=wrong"),
        ({"policy": installed(excluded_namespaces=("default",))}, "/gate", "mode=off secret=unset"),
    ],
)
def test_dry_run_for_the_probe_pod_reports_the_gate_state(tmp_path, settings, target, state):
    with gated(tmp_path, World(), **settings) as site:
        for call in (_probe(dryRun=True), _probe(body={"deleteOptions": {"dryRun": ["All"]}})):
            response = site.call(call, target=target).response
            assert response["allowed"]
            (warning,) = response["warnings"]
            digest = pod_settings_digest(EnforcementPolicy())
            assert warning == f"Usher's gate answered: no such pod ({state} settings={digest})"
        assert "warnings" not in site.call(_probe(), target=target).response
