"""The example that switches a database over, with files in place of a database."""

import asyncio
import os
from pathlib import Path

import pytest
from usher_responder.testing import FakeEvictions

from examples.switchover import switch_over


async def _outcome_and_message(pod: str) -> tuple[str, str]:
    evictions = FakeEvictions()
    eviction = evictions.add(switch_over, pod=pod)
    await evictions.take_turn(switch_over, eviction)
    return eviction.outcome, eviction.messages[-1]


def _content(file: Path) -> str:
    return file.read_text()


@pytest.fixture(autouse=True)
def primary(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A file that names the pod of the primary."""
    role = tmp_path / "primary"
    role.write_text("db-0")
    monkeypatch.setenv("IS_PRIMARY", f'test "$(cat {role})" = "$POD_NAME"')
    monkeypatch.setenv("SWITCH_OVER", f"printf db-1 > {role}")
    return role


async def test_primary_switches_over_to_another_replica_before_its_turn_completes(
    primary: Path,
) -> None:
    assert await _outcome_and_message("db-0") == ("completed", "another replica is the primary now")
    assert _content(primary) == "db-1"


async def test_turn_of_a_replica_completes_at_once_without_a_switchover(primary: Path) -> None:
    assert await _outcome_and_message("db-2") == (
        "completed",
        "a replica: the primary runs elsewhere",
    )
    assert _content(primary) == "db-0"


async def test_missing_switchover_candidate_fails_with_a_message(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("SWITCH_OVER", "false")
    assert await _outcome_and_message("db-0") == (
        "failed",
        (
            "Failed: RuntimeError (see the responder's log). "
            "Last report: no other replica could take over"
        ),
    )


@pytest.mark.parametrize("check", ["exit 7", "(echo Forbidden >&2) | grep -q primary"])
async def test_failed_role_check_does_not_release_the_pod(monkeypatch, check):
    monkeypatch.setenv("IS_PRIMARY", check)
    outcome, message = await _outcome_and_message("db-0")
    assert outcome == "failed"
    assert "IS_PRIMARY exited with status" in message
    assert "Forbidden" not in message


async def test_switchover_without_effect_fails_so_that_it_is_retried(monkeypatch):
    monkeypatch.setenv("SWITCH_OVER", "true")
    monkeypatch.setattr("examples.switchover.SWITCHOVER_SECONDS", 1)
    assert (await _outcome_and_message("db-0"))[0] == "failed"


async def test_command_is_killed_when_the_turn_ends(monkeypatch, tmp_path):
    pid = tmp_path / "pid"
    monkeypatch.setenv("SWITCH_OVER", f"echo $$ > {pid}.new; mv {pid}.new {pid}; sleep 60")
    turn = asyncio.create_task(_outcome_and_message("db-0"))
    while not pid.exists():  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    turn.cancel()
    await asyncio.wait([turn])
    with pytest.raises(ProcessLookupError):
        os.kill(int(_content(pid)), 0)
