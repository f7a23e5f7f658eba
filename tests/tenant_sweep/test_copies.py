"""Objects that were copied into another namespace change nothing for the original."""

import re
from functools import cache

import pytest

from cli.commands import audit, check, drain, status
from tests.tenant_sweep import samples
from tests.tenant_sweep.copies import (
    COPIES,
    OLD_NODE,
    ORIGINAL,
    RECORDS,
    SCENES,
    WORKLOADS,
    Scene,
    play_drain,
    started,
)
from tests.tenant_sweep.samples import NODE, SAMPLES
from tests.tenant_sweep.trial import Command, play

pytestmark = pytest.mark.slow

_TOLERANCE_SECONDS = 2
"""For jitter. A drain tool that has to retry once more takes five seconds longer."""
_COMMANDS = {
    "status": (status.command, "--all-namespaces"),
    "status of the node": (status.command, f"node/{OLD_NODE}"),
    "check": (check.command, OLD_NODE, "--output=wide"),
    "dry run": (drain.command, OLD_NODE, "--dry-run=client"),
    "withdrawal": (drain.command, OLD_NODE, "--withdraw"),
}


@cache
def _control(scene, *, has_new_leader):
    return play_drain(SCENES[scene], None, has_new_leader=has_new_leader)


@pytest.mark.parametrize("has_new_leader", [False, True], ids=["same-leader", "new-leader"])
@pytest.mark.parametrize("copy", COPIES)
@pytest.mark.parametrize("scene", SCENES)
def test_copies_do_not_change_a_drain(scene, copy, has_new_leader):
    control = _control(scene, has_new_leader=has_new_leader)
    outcome = play_drain(SCENES[scene], copy, has_new_leader=has_new_leader)
    assert (control.violations, outcome.violations) == ([], [])
    assert outcome.steps == pytest.approx(control.steps, abs=_TOLERANCE_SECONDS)
    assert outcome.events == control.events


@cache
def _results_of_commands(copy):
    """The copied holds are released and ended first, so that they differ from the originals."""
    with started(WORKLOADS, copy) as trial:
        trial.start()
        trial.wait(2)
        trial.restore(RECORDS)
        for hold in trial.storage.listed("evictionholds", copy) if copy else ():
            metadata = hold["metadata"] | {"annotations": {"usher.dev/release": "true"}}
            trial.storage.save("evictionholds", hold | {"metadata": metadata})
        trial.wait(1)
        results = {name: trial.run_command(*command) for name, command in _COMMANDS.items()}
        holds = trial.storage.history["evictionholds"]
        deleted = (each.before for each in holds if each.after is None)
        results["deleted holds"] = sorted(
            each["spec"]["pod"]["name"]
            for each in deleted
            if each["metadata"]["namespace"] == ORIGINAL
        )
        assert trial.finish().violations == []
    return results


@pytest.mark.parametrize("copy", COPIES)
@pytest.mark.parametrize("result", [*_COMMANDS, "deleted holds"])
def test_copies_do_not_change_a_commands_result(result, copy):
    control = _results_of_commands(None)[result]
    assert re.search("job|6 requests withdrawn", str(control))
    assert _results_of_commands(copy)[result] == control


def _in_namespace(namespace, document):
    return document | {"metadata": document["metadata"] | {"namespace": namespace}}


def test_audit_accepts_a_copied_request_that_has_ended_while_the_original_pod_runs():
    request = SAMPLES["finished-request"].build(ORIGINAL)
    for namespace, is_reported in ((ORIGINAL, True), ("copy", False)):
        objects = [samples.pod(ORIGINAL, "db-0", "db"), _in_namespace(namespace, request)]
        trial = play(objects, [Command(audit.command, (), {0, 1}, "")], is_drained=False)
        assert ("target-truth" in trial.outputs["audit"]) is is_reported


def test_status_quotes_only_the_originals_event_about_a_rejected_hold():
    event = SAMPLES["event"].build(ORIGINAL)
    event["message"] = f"cannot write the pod's EvictionHold: {event['message']}: no"
    copied = _in_namespace("copy", event)
    copied["involvedObject"] = event["involvedObject"] | {"namespace": "copy"}
    hold = _in_namespace("copy", SAMPLES["hold"].build(ORIGINAL))
    objects = [samples.pod_with_responder(ORIGINAL), samples.request(ORIGINAL), event, copied, hold]
    trial = play(objects, [Command(status.command, (f"node/{NODE}",), {0}, "")], is_drained=False)
    assert re.findall(r"in namespace (\w+): at", trial.outputs["status"]) == [ORIGINAL]


def test_then_evict_evicts_a_pod_whose_only_hold_is_a_copy():
    """Without a controller, nothing ends the copy."""
    with started(Scene((), "usher drain"), None) as trial:
        trial.start()
        trial.stop_controller()
        trial.storage.save("pods", samples.pod(ORIGINAL, "db-0", "only"))
        trial.storage.save("evictionholds", _in_namespace("copy", SAMPLES["hold"].build(ORIGINAL)))
        options = ("--pod-selector=app=only", "--deadline=1s", "--then-evict", "--timeout=10s")
        trial.run_command(drain.command, NODE, *options)
        trial.finish()
    assert trial.storage.lookup("pods", ORIGINAL, "db-0") is None
