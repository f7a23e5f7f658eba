"""An example responder that moves a database's primary role with two shell commands.

For Patroni, use patroni_responder.py instead. Both commands come from environment variables, and
receive POD_NAME and POD_NAMESPACE.

IS_PRIMARY exits with 0 for the primary's pod, and with 1 and an empty stderr for a replica. Any
other result means that the role is unknown, and the check is retried.

SWITCH_OVER promotes another replica, which must not be one that is being evicted. It is repeated
until IS_PRIMARY reports a replica, or until the turn times out after 20 minutes.

NAMESPACE limits the responder to one namespace, and RESPONDER sets its name.
"""

import asyncio
import os
import signal
from contextlib import suppress
from datetime import timedelta
from typing import Final, NoReturn

from usher_responder import Turn, responder, run

SWITCHOVER_SECONDS: Final = 30


@responder(os.environ.get("RESPONDER", "postgres.acme.io/switchover"))
async def switch_over(turn: Turn) -> None:
    """Promote another replica if this pod is the primary. The SDK retries after any exception."""
    if not await succeeds("IS_PRIMARY", turn):
        await turn.report("a replica: the primary runs elsewhere")
        return
    expected = timedelta(seconds=SWITCHOVER_SECONDS)
    await turn.report("switching over to another replica", expected=expected)
    if not await succeeds("SWITCH_OVER", turn):
        await fail(turn, "no other replica could take over")
    # Some tools exit with 0 even if the database rejects the switchover.
    for _ in range(SWITCHOVER_SECONDS):
        if not await succeeds("IS_PRIMARY", turn):
            await turn.report("another replica is the primary now")
            return
        await asyncio.sleep(1)
    await fail(turn, "the pod is still the primary after SWITCH_OVER")


async def succeeds(command: str, turn: Turn) -> bool:
    """Run the command in this environment variable. Raises RuntimeError for an unclear result."""
    process = await asyncio.create_subprocess_shell(
        os.environ[command],
        env={**os.environ, "POD_NAMESPACE": turn.pod.namespace, "POD_NAME": turn.pod.name},
        stderr=asyncio.subprocess.PIPE,
        start_new_session=True,
    )
    try:
        _, stderr = await process.communicate()
    except asyncio.CancelledError:
        # Neither the command nor its children may act after the turn has ended.
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        await process.communicate()
        raise
    if process.returncode != 0 and (process.returncode != 1 or stderr):
        details = stderr.decode(errors="replace").strip()
        await fail(turn, f"{command} exited with status {process.returncode}", details)
    return process.returncode == 0


async def fail(turn: Turn, cause: str, details: str = "") -> NoReturn:
    """Fail the attempt. Drain tools print ``cause``, but ``details`` go only to the log."""
    await turn.report(cause)
    raise RuntimeError(f"{cause}: {details}" if details else cause)


if __name__ == "__main__":
    run(switch_over, namespace=os.environ.get("NAMESPACE"))
