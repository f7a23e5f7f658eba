"""Stopped drains against Usher's real webhook and controller, in virtual time."""

import pytest

from cli.commands import drain
from cli.drain import stopping
from cluster.failures import Unreachable
from rules.model.api import EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import CORDONED_NODE_ANNOTATION, is_queued
from tests.tenant_sweep import copies
from tests.tenant_sweep.copies import OLD_NODE, ORIGINAL, SCENES, Scene, started

pytestmark = pytest.mark.slow

AT_MOST = 120
RUN = 20
JOB = SCENES["paused-scale-down"].objects


def scene(objects, **wait):
    def changed(policy):
        spec = policy["spec"]
        return policy | {"spec": spec | {"wait": spec["wait"] | wait}}

    objects = (changed(each) if each["kind"] == "ResponderPolicy" else each for each in objects)
    return Scene(tuple(objects), "usher drain")


def run_drain(trial, seconds):
    return trial.run_command(drain.command, OLD_NODE, "--force", f"--timeout={seconds}s")


def old_pods(trial):
    pods = trial.storage.listed("pods", ORIGINAL)
    return [each for each in pods if each["spec"]["nodeName"] == OLD_NODE]


def open_requests(trial):
    stored = trial.storage.listed("evictionrequests", ORIGINAL)
    requests = [decode_model(EvictionRequest, each) for each in stored]
    return [each for each in requests if each.spec.intent == "Eviction" or is_queued(each)]


def uncordon(trial):
    trial.storage.save("nodes", trial.storage.lookup("nodes", "", OLD_NODE) | {"spec": {}})


@pytest.fixture
def killed(monkeypatch):
    """The command ends without a withdrawal."""

    async def do_nothing(*_):
        pass

    monkeypatch.setattr(stopping.DrainStop, "withdraw", do_nothing)


@pytest.mark.parametrize("pause", [1, 30])
@pytest.mark.parametrize(
    ("objects", "wait"),
    [(JOB, {"minAge": "1h"}), (SCENES["turns"].objects, {}), (SCENES["surge"].objects, {})],
    ids=["minAge", "keepAvailable", "surge"],
)
def test_loop_of_short_drains_ends_at_the_limit(objects, wait, pause, monkeypatch):
    monkeypatch.setattr(copies, "_STARTUP_SECONDS", 3600)  # no replacement gets ready
    with started(scene(objects, atMost=f"{AT_MOST}s", **wait), None) as trial:
        trial.start()
        for _ in range(AT_MOST // (RUN + pause) + 2):
            run_drain(trial, RUN)
            count = len(old_pods(trial))
            trial.wait(pause)
            assert len(old_pods(trial)) == count
        assert old_pods(trial) == []
        outcome = trial.finish()
    assert outcome.violations == []
    assert max(time for step, time in outcome.steps.items() if step.endswith("left")) >= AT_MOST


def test_timeout_withdraws_active_and_queued_requests():
    with started(scene(SCENES["responders"].objects), None) as trial:
        trial.start()
        assert "2 requests withdrawn" in run_drain(trial, 2)
        trial.wait(60)
        assert (len(old_pods(trial)), open_requests(trial)) == (2, [])
        assert trial.finish().violations == []


@pytest.mark.parametrize(
    ("objects", "advises"),
    [(SCENES["responders"].objects, True), (JOB, False)],
    ids=["responder", "policy"],
)
def test_stop_advises_keep_requests_only_if_it_cancels_a_responder(objects, advises):
    with started(scene(objects), None) as trial:
        trial.start()
        output = run_drain(trial, 2)
        trial.finish()
    assert ("pass --keep-requests" in output) is advises


def test_failed_withdrawal_names_the_pod_and_the_command(monkeypatch):
    async def fail(*_):
        raise Unreachable("connection refused")

    monkeypatch.setattr(stopping, "withdraw_request", fail)
    with started(scene(JOB, minAge="1h"), None) as trial:
        trial.start()
        output = run_drain(trial, 2)
        trial.finish()
    assert output.endswith(
        "These pods can still be evicted, because their requests could not be withdrawn:\n"
        f"  {ORIGINAL}/job-0: connection refused\n"
        f"To stop: drain --withdraw {OLD_NODE}\n"
    )


def test_drain_right_after_an_uncordon_is_not_withdrawn():
    with started(scene(JOB, minAge="1h", atMost="40s"), None) as trial:
        trial.start()
        for _ in range(5):
            assert "1 request withdrawn" in run_drain(trial, 6)
            uncordon(trial)
            trial.wait(1)
        assert "1 of 1 pods are gone" in run_drain(trial, 30)
        assert trial.finish().violations == []


@pytest.mark.usefixtures("killed")
@pytest.mark.parametrize("seconds", [1, 2, 3])
def test_no_pod_goes_after_an_uncordon_although_its_responder_finishes_first(seconds):
    with started(scene(SCENES["responders"].objects), None) as trial:
        trial.start()
        run_drain(trial, 1)
        assert len(open_requests(trial)) == 2
        trial.wait(seconds - 1)
        uncordon(trial)
        trial.wait(60)
        assert (len(old_pods(trial)), open_requests(trial)) == (2, [])
        assert trial.finish().violations == []


@pytest.mark.usefixtures("killed")
@pytest.mark.parametrize("node", [None, "spare"], ids=["stored by 0.15", "another node"])
def test_request_that_does_not_name_its_pods_node_stays_active(node):
    with started(scene(JOB, minAge="1h", atMost="60s"), None) as trial:
        trial.start()
        run_drain(trial, 1)
        (request,) = trial.storage.listed("evictionrequests", ORIGINAL)
        annotations = dict(request["metadata"]["annotations"])
        del annotations[CORDONED_NODE_ANNOTATION]
        annotations |= {CORDONED_NODE_ANNOTATION: node} if node else {}
        metadata = request["metadata"] | {"annotations": annotations}
        trial.storage.save("evictionrequests", request | {"metadata": metadata})
        uncordon(trial)
        trial.wait(90)
        assert old_pods(trial) == []
        assert trial.finish().violations == []
