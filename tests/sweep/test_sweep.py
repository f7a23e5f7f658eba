"""No API error lets a protected pod go, lets a forbidden write pass, or keeps a scene from ending.

``USHER_SWEEP=all`` plays every case, and further scenes.
"""

import gc
import logging
import os

import pytest

from tests.sweep import replay
from tests.sweep.planning import all_cases, covering_cases, record_targets
from tests.sweep.scenes import MAIN_SCENES, SCENES
from tests.sweep.trial import play

pytestmark = pytest.mark.slow

_IS_FULL = os.environ.get("USHER_SWEEP") == "all"
_SWEPT = SCENES if _IS_FULL else MAIN_SCENES


@pytest.fixture(scope="module", autouse=True)
def _rare_garbage_collection():
    """At its default threshold, the collector takes a fifth of the time."""
    thresholds = gc.get_threshold()
    gc.set_threshold(50_000)
    yield
    gc.set_threshold(*thresholds)


@pytest.fixture(scope="module")
def cases():
    targets = [target for scene in _SWEPT for target in record_targets(scene)]
    return all_cases(targets) if _IS_FULL else covering_cases(targets)


@pytest.mark.parametrize("scene", SCENES)
def test_scene_passes_without_a_fault(scene):
    assert not play(SCENES[scene]).violations, replay.report(scene)


@pytest.mark.parametrize("scene", _SWEPT)
def test_scene_passes_with_each_fault(scene, cases, capsys, caplog):
    caplog.set_level(logging.ERROR, "usher_responder")
    faults = [case.fault for case in cases if case.scene == scene]
    assert faults
    failures = []
    for fault in faults:
        command = replay.command(scene, fault)
        try:
            trial = play(SCENES[scene], fault)
        except Exception as error:
            error.add_note(command)
            raise
        if trial.violations:
            failures.append(f"{'; '.join(trial.violations)}\n  {command}")
        elif not any(each.is_failed for each in trial.network.exchanges):
            failures.append(f"the fault hit no request\n  {command}")
    with capsys.disabled():
        print(f"\n{scene}: {len(faults)} trials ", end="")
    assert not failures, "\n".join(failures)
