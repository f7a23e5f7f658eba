"""The sweep can fail: it finds defects that these tests plant."""

import asyncio
from dataclasses import replace

import pytest

from certs.injection import CaBundleClient
from cluster.admission.lookups import LookupClient
from cluster.admission.policy_lookups import PolicyLookups
from cluster.failures import Forbidden
from cluster.resources import Resource
from controller.app import Controller
from tests.sweep.admission import Admission
from tests.sweep.faults import ERRORS
from tests.sweep.planning import covering_cases, record_targets
from tests.sweep.scenes import SCENES
from tests.sweep.trial import play

pytestmark = pytest.mark.slow


async def _do_nothing(*_):
    await asyncio.sleep(0)


@pytest.mark.parametrize(
    ("scene", "violation"),
    [
        ("held-pod", "busy-0 went while it had to stay"),
        ("pause", "idle-0 went while it had to stay"),
        ("responder", "db-0 went before its responder had finished"),
        ("turn", "db had no ready pod"),
        ("surge", "web had no ready pod"),
        ("guard", "a write of may-not-evict was stored"),
        ("usher-drain", "pinned-0 went while it had to stay"),
    ],
)
def test_scene_fails_without_admission(scene, violation, monkeypatch):
    monkeypatch.setattr(Admission, "admit_eviction", _do_nothing)
    monkeypatch.setattr(Admission, "admit_write", _do_nothing)
    assert violation in play(SCENES[scene]).violations


def test_webhook_that_forgets_what_it_has_read_is_found(monkeypatch):
    monkeypatch.setattr(PolicyLookups, "recall", lambda *_: None)
    faults = (case.fault for case in covering_cases(record_targets("new-pods")))
    violation = "the webhook failed although it had read the policies"
    assert any(violation in play(SCENES["new-pods"], each).violations for each in faults)


def test_agent_that_takes_a_failed_read_for_a_missing_configuration_is_found(monkeypatch):
    read = CaBundleClient.read

    async def read_or_skip(client):
        try:
            return await read(client)
        except Forbidden:
            return []

    monkeypatch.setattr(CaBundleClient, "read", read_or_skip)
    faults = (case.fault for case in covering_cases(record_targets("certificates")))
    violation = "usher does not trust the served certificate"
    assert any(violation in play(SCENES["certificates"], each).violations for each in faults)


def test_scene_that_does_not_end_fails(monkeypatch):
    monkeypatch.setattr(Controller, "watch_and_reconcile", _do_nothing)
    assert {"db-0 never went", "a client never finished"} <= {*play(SCENES["turn"]).violations}


def test_responder_that_starts_early_fails():
    trial = play(replace(SCENES["usher-drain"], waits={}))
    assert "the responder of db-0 started while the pod had to stay" in trial.violations


def test_new_request_gets_every_error_and_its_wrong_guess_is_found(monkeypatch):
    has_permission = LookupClient.has_permission

    async def allow_if_refused(lookups, *arguments):
        try:
            await lookups.cluster.version(Resource("example.com", "v1", "widgets"))
        except Forbidden:
            return True
        return await has_permission(lookups, *arguments)

    monkeypatch.setattr(LookupClient, "has_permission", allow_if_refused)
    targets = [each for each in record_targets("guard") if each.kind == "list widgets"]
    faults = [case.fault for case in covering_cases(targets)]
    assert {each.error for each in faults} == set(ERRORS)
    assert {each.breaks_watches for each in faults} == {False, True}
    found = {each.error for each in faults if play(SCENES["guard"], each).violations}
    assert found == {"401", "403"}
