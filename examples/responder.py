"""An example responder that runs a command for each pod before the pod is evicted.

The command's output becomes the status message, and the command is stopped when the turn ends. It
must be idempotent, because it runs again after a failure or a restart. See docs/responders.md.
"""

import argparse
import asyncio
import os
import shlex
import shutil
import signal
import sys
from contextlib import suppress
from datetime import timedelta
from functools import partial
from itertools import count
from typing import Final
from weakref import WeakKeyDictionary

from kubernetes_asyncio import config
from usher_responder import GiveUp, Turn, responder, run
from usher_responder.evictions import ForbiddenError, MissingError

MAX_WORDS: Final = 1000
"""How many bytes from the end of the command's output go into a message."""
STOP_SECONDS: Final = 10.0
"""Time between SIGTERM and SIGKILL. Keep it below the responder pod's grace period."""
_KILL_SECONDS: Final = 5.0
"""Time to wait after SIGKILL, which misses a child that has left the process group."""
LONGEST_PAUSE: Final = 60.0
"""Maximum seconds between attempts."""

_last_failure: WeakKeyDictionary[Turn, str] = WeakKeyDictionary()
"""Keeps the cause in the status message when the SDK retries a handler that has timed out."""


async def drain(turn: Turn, settings: argparse.Namespace) -> None:
    """Retry the command until it succeeds or ``--patience`` runs out."""
    message = _last_failure.get(turn, "the command did not finish within --patience")
    # Counted from the start of the turn, so that no restart prolongs it.
    left = (settings.patience - turn.elapsed).total_seconds()
    with suppress(TimeoutError):
        async with asyncio.timeout(left):
            for attempt in count(1) if left > 0 else ():
                status, output = await run_command(turn, settings)
                if status == 0:
                    await turn.report(f"Drained: {output or 'done'}")
                    return
                message = f"attempt {attempt} ended with status {status}. {output}"
                _last_failure[turn] = message
                await turn.report(message)
                await asyncio.sleep(min(2.0 ** (attempt - 1), LONGEST_PAUSE))
    if settings.hand_over:
        raise GiveUp(message)
    await turn.report(message)  # of an exception, the SDK publishes only the type
    raise TimeoutError(message)


async def run_command(turn: Turn, settings: argparse.Namespace) -> tuple[int, str]:
    """Run the command once, reporting its output. Return its exit status and last output."""
    pod = {"POD_NAMESPACE": turn.pod.namespace, "POD_NAME": turn.pod.name, "POD_UID": turn.pod.uid}
    pod["POD_IP"] = await _pod_ip(turn)
    process = await asyncio.create_subprocess_exec(
        *settings.drain,
        env={**os.environ, **pod},
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
        start_new_session=True,  # so that its children can be stopped with it
    )
    try:
        output, message = b"", ""
        if turn not in _last_failure:
            await turn.report("running the command", expected=settings.expect - turn.elapsed)
        while process.stdout and (chunk := await process.stdout.read(MAX_WORDS)):
            output = (output + chunk)[-MAX_WORDS:]
            message = output.decode(errors="replace").strip()
            await turn.report(message, expected=settings.expect - turn.elapsed)
        return await process.wait(), message
    finally:
        if process.returncode is None:
            await stop(process)


async def _pod_ip(turn: Turn) -> str:
    """Return the pod's IP, or "" if it has none or this account may not get pods."""
    try:
        return (await turn.get_pod()).ip or ""
    except ForbiddenError, MissingError:
        return ""


async def stop(process: asyncio.subprocess.Process) -> None:
    """Stop the command's process group with SIGTERM, then SIGKILL."""
    try:
        await _signal_and_wait(process, signal.SIGTERM, STOP_SECONDS)
    finally:
        await _signal_and_wait(process, signal.SIGKILL, _KILL_SECONDS)


async def _signal_and_wait(
    process: asyncio.subprocess.Process, number: int, seconds: float
) -> None:
    with suppress(ProcessLookupError):
        os.killpg(process.pid, number)
    with suppress(TimeoutError):
        # Unlike wait(), this also waits for the children that share the command's output.
        await asyncio.wait_for(process.communicate(), seconds)


def _settings() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description="Run a command for each pod before it is evicted.",
        epilog="Example: responder.py --name db.acme.io/failover --drain './failover.sh --fast'",
    )
    add = parser.add_argument
    add("--name", required=True, help="responder name, as pods declare it")
    add("--namespace", default="default", help="namespace to watch (default: %(default)s)")
    add("--kubeconfig", help="default: as kubectl, or the service account of the pod")
    add("--lease", help="Lease for leader election, as [NAMESPACE/]NAME (default: none)")
    add("--health-host", help="address for --health-port (default: all interfaces)")
    add("--health-port", type=int, help="port of /livez, /readyz and /metrics (default: none)")
    add(
        "--drain",
        type=shlex.split,
        default="sleep 30",
        metavar="COMMAND",
        help="command to run, with POD_NAME, POD_NAMESPACE, POD_UID and POD_IP set (the IP needs "
        "permission to get pods); its output is reported as progress, and exit status 0 completes "
        "the turn (default: %(default)s)",
    )
    for flag, default, what in (
        ("--expect", "60", "that the command usually takes"),
        ("--patience", "3600", "to keep trying, from the start of the turn"),
    ):
        text = f"seconds {what} (default: %(default)s)"
        add(flag, type=_seconds, default=default, metavar="SECONDS", help=text)
    add(
        "--hand-over",
        action="store_true",
        help="report completion after giving up, so that the next responder starts at once "
        "instead of after the 20-minute heartbeat timeout",
    )
    settings = parser.parse_args()
    if not settings.drain or shutil.which(settings.drain[0]) is None:
        parser.error("argument --drain: command not found")
    return settings


def _seconds(text: str) -> timedelta:
    return timedelta(seconds=float(text))


def main() -> None:
    """Respond until SIGTERM."""
    settings = _settings()
    try:
        run(
            responder(settings.name)(partial(drain, settings=settings)),
            namespace=settings.namespace,
            kubeconfig=settings.kubeconfig,
            health_port=settings.health_port,
            health_host=settings.health_host,
            lease=settings.lease,
        )
    except config.ConfigException as problem:
        sys.exit(f"no usable configuration: {problem}")
    except ValueError as problem:
        sys.exit(str(problem))


if __name__ == "__main__":
    main()
