"""What the example responder does with its command, without a cluster."""

import argparse
import asyncio
import os
import runpy
import shlex
import sys
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from usher_responder import Responder
from usher_responder.evictions import ForbiddenError
from usher_responder.testing import FakeEviction, FakeEvictions

from examples import responder
from tests.examples.responding import NAME, PROGRAM, documents

_BEGIN_AND_WAIT = "echo begun; while :; do sleep 0.1; done"


def _example(drain: str, *, patience: float = 600, hand_over: bool = False) -> Responder:
    settings = argparse.Namespace(
        drain=shlex.split(drain),
        expect=timedelta(seconds=60),
        patience=timedelta(seconds=patience),
        hand_over=hand_over,
    )
    return Responder(NAME, lambda turn: responder.drain(turn, settings))


async def _run_turn(example: Responder) -> FakeEviction:
    evictions = FakeEvictions()
    eviction = evictions.add(example)
    await evictions.take_turn(example, eviction)
    return eviction


async def test_last_output_line_of_the_command_becomes_the_message() -> None:
    eviction = await _run_turn(_example("echo failed over"))
    assert (eviction.outcome, eviction.messages[-1]) == ("completed", "Drained: failed over")


@pytest.mark.parametrize(("ip", "shown"), [("10.0.0.7", "at 10.0.0.7."), (None, "at .")])
async def test_command_gets_the_pod_ip(ip, shown) -> None:
    example, evictions = _example("sh -c 'echo at $POD_IP.'"), FakeEvictions()
    eviction = evictions.add(example, ip=ip)
    await evictions.take_turn(example, eviction)
    assert eviction.messages[-1] == f"Drained: {shown}"


async def test_command_runs_without_permission_to_get_pods(monkeypatch) -> None:
    monkeypatch.setattr(FakeEvictions, "get_pod", AsyncMock(side_effect=ForbiddenError("pods")))
    eviction = await _run_turn(_example("sh -c 'echo at $POD_IP.'"))
    assert eviction.messages[-1] == "Drained: at ."


@pytest.mark.parametrize(("hand_over", "outcome"), [(True, "given up"), (False, "failed")])
async def test_command_is_not_run_once_the_timeout_of_the_patience_flag_has_passed(
    tmp_path: Path, *, hand_over: bool, outcome: str
) -> None:
    command = shlex.join(["touch", str(tmp_path / "run")])
    eviction = await _run_turn(_example(command, patience=-1, hand_over=hand_over))
    assert eviction.outcome == outcome
    assert eviction.messages[-1].endswith("did not finish within --patience")
    assert not (tmp_path / "run").exists()


async def _cancel_once_begun(script: str, folder: Path) -> None:
    """Run ``script`` in ``folder``, and end the turn once it has printed "begun"."""
    example = _example(shlex.join(["sh", "-c", f"cd {shlex.quote(str(folder))}; {script}"]))
    evictions = FakeEvictions()
    eviction = evictions.add(example)
    task = asyncio.create_task(evictions.take_turn(example, eviction))
    while "begun" not in eviction.messages:  # noqa: ASYNC110 - a message has no event
        await asyncio.sleep(0.01)
    task.cancel()
    with suppress(asyncio.CancelledError):
        await task
    assert task.cancelled()


async def test_a_command_that_does_not_stop_is_killed(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(responder, "STOP_SECONDS", 0.2)
    await _cancel_once_begun(f"trap '' TERM; echo $$ > pid; {_BEGIN_AND_WAIT}", tmp_path)
    with pytest.raises(ProcessLookupError):
        os.kill(int((tmp_path / "pid").read_text()), 0)


async def test_child_of_a_stopped_command_has_time_to_clean_up(tmp_path: Path) -> None:
    child = f"trap 'sleep 0.2; touch clean; exit' TERM; {_BEGIN_AND_WAIT}"
    await _cancel_once_begun(f"({child}) & wait", tmp_path)
    assert (tmp_path / "clean").exists()


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--drain", "no-such-command"], "--drain: command not found"),
        (["--drain", ""], "--drain: command not found"),
        (["--patience", "long"], "--patience: invalid"),
        (["--kubeconfig", "missing"], "no usable configuration"),
    ],
)
def test_bad_arguments_exit_with_a_message(
    flags: list[str],
    message: str,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.setattr(sys, "argv", ["responder.py", "--name", NAME, *flags])
    with pytest.raises(SystemExit) as end:
        runpy.run_path(str(PROGRAM), run_name="__main__")
    assert end.value.code not in (None, 0)
    assert message in f"{end.value.code} {capsys.readouterr().err}"


def test_help_has_an_example(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "argv", ["responder.py", "--help"])
    with pytest.raises(SystemExit):
        runpy.run_path(str(PROGRAM), run_name="__main__")
    assert "Example: responder.py --name db.acme.io/failover" in capsys.readouterr().out


def test_example_manifests_use_the_same_responder_name() -> None:
    account, role, *_, deployment = documents("responder.yaml")
    flags = deployment["spec"]["template"]["spec"]["containers"][0]["args"]
    assert f"--name={NAME}" in flags
    assert f"--namespace={account['metadata']['namespace']}" in flags
    assert [rule["resourceNames"] for rule in role["rules"] if "respond" in rule["verbs"]] == [
        [NAME]
    ]
    for mode in ("native", "crd"):
        assert NAME in str(documents(f"responder-pod-{mode}.yaml"))
