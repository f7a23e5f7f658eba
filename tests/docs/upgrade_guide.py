"""Reads the commands of docs/node-pool-upgrade.md, and runs them as typed against a test cluster.

The old nodes need the label ``pool=old``, and Usher's controller must be running.
"""

import os
import re
import shlex
import signal
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from tests.docs.answer import Answer
from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.examples.shell import ROOT, blocks, fill_in, page
from tools.controlplane import ControlPlane

_PAGE = page("node-pool-upgrade.md")
(
    APPLY_POLICY,
    CHECK,
    CORDON,
    DRAIN_HELD,
    DRAIN_REST,
    DRAIN_WITH_BARE_PODS,
    REMOVE_NODE,
    RETURN_NODE,
    WATCH,
    CANCEL,
) = blocks(_PAGE, "sh")
(OUTAGE_LINE,) = blocks(_PAGE, "text")
# The guide links these steps.
(PROTECT_JOBS,) = Answer("keep-available.md", "Protect Jobs").blocks("sh")
RELEASE = Answer("incidents.md", "Release held pods").blocks("sh")[0]


class RunningCommand:
    def __init__(self, process: subprocess.Popen[bytes], log: Path) -> None:
        self._process = process
        self._log = log

    @property
    def output(self) -> str:
        return self._log.read_text(encoding="utf-8")

    @property
    def has_ended(self) -> bool:
        return self._process.poll() is not None

    def wait(self, exit_codes: tuple[int, ...] = (0,)) -> str:
        """Wait for the command to end, check its exit code, and return its output."""
        eventually(lambda: self.has_ended, "the command ends")
        assert self._process.returncode in exit_codes, self.output
        return self.output


class UpgradeGuide:
    """A shell with ``usher`` and ``kubectl``, as the cluster's administrator."""

    def __init__(self, plane: ControlPlane, folder: Path) -> None:
        self._plane = plane
        self._folder = folder / "upgrade-guide"
        self._folder.mkdir()
        (self._folder / "kubectl").symlink_to(plane.binary("kubectl"))
        (self._folder / "examples").symlink_to(ROOT / "examples")
        usher = self._folder / "usher"
        usher.write_text(f'#!/bin/sh\nexec {shlex.join(usher_command())} "$@"\n')
        usher.chmod(0o755)
        self._environment = os.environ | {
            "PATH": f"{self._folder}:{os.environ['PATH']}",
            "PYTHONPATH": str(ROOT),
            "KUBECONFIG": str(plane.kubeconfig()),
            "HOME": str(self._folder),
        }

    def follow(self) -> str:
        """Run steps 1 to 5, which delete the old nodes. Return the output of the last drain.

        The caller decides whether to run ``APPLY_POLICY`` first, which affects the whole cluster.
        The check must pass or list problems. Jobs that a policy holds must end by themselves.
        """
        self.run(CHECK, exit_codes=(0, 1))
        self.run(CORDON)
        self.run(DRAIN_HELD)
        return self.drain_and_remove_nodes()

    def drain_and_remove_nodes(self, command: str = DRAIN_REST) -> str:
        """Run steps 4 and 5. Return the output of the drain."""
        removed: set[str] = set()
        with self.start(command) as drain:

            def drained_nodes() -> set[str]:
                return set(re.findall(r"^node/(\S+) drained$", drain.output, re.MULTILINE))

            has_ended = False
            while not has_ended:
                eventually(
                    lambda: drain.has_ended or drained_nodes() - removed, "a node is drained"
                )
                has_ended = drain.has_ended
                for node in drained_nodes() - removed:
                    self.run(REMOVE_NODE, node=node)
                    self._retry_pending_pods()
                    removed.add(node)
            return drain.wait()

    def _retry_pending_pods(self) -> None:
        """Skip the five minutes that an idle 1.30 scheduler waits after a node's deletion."""
        label = f"test.usher.dev/retry={uuid.uuid4().hex}"
        self._plane.kubectl("label", "nodes", "--all", "--overwrite", label, check=True)

    def run(self, command: str, exit_codes: tuple[int, ...] = (0,), **words: str) -> str:
        """Run a command with ``words`` filled in, check its exit code, and return its output."""
        with self.start(command, **words) as running:
            return running.wait(exit_codes)

    @contextmanager
    def start(self, command: str, **words: str) -> Iterator[RunningCommand]:
        """Run a command in the background. Leaving the block stops it, and prints its output."""
        command = fill_in(command, **words)
        log = self._folder / f"{uuid.uuid4().hex}.log"
        with log.open("wb") as output:
            process = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", command],
                cwd=self._folder,
                env=self._environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        running = RunningCommand(process, log)
        try:
            yield running
        finally:
            if not running.has_ended:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            print(f"$ {command}{running.output}")
