"""Drain tools: the real kubectl, and small imitations of other tools' documented behavior.

The real tools sleep between rounds. The imitations do not, because no test depends on it.
"""

import os
import signal
import subprocess
import weakref
from collections.abc import Callable
from pathlib import Path
from typing import Final

from tests.e2e.quick_usher import usher_command
from tests.e2e.waiting import eventually
from tests.gate.scene import Node
from tests.patience import PATIENCE
from tools.controlplane.process import ending_with_parent

_GONE: Final = 404
_OTHER_POD: Final = 409
_LATER: Final = 429


def usher(node: Node, *arguments: str) -> str:
    """Run ``usher ARGUMENTS`` on the cluster of ``node``; what it has printed."""
    kubeconfig = str(node.cluster.plane.kubeconfig())
    command = [*usher_command(), *arguments, "--kubeconfig", kubeconfig]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class KubectlDrain:
    """``kubectl drain`` under way."""

    def __init__(self, node: Node, folder: Path, *flags: str) -> None:
        """Start it; bare pods are drained as well."""
        plane = node.cluster.plane
        self._log = folder / f"{node.name}-{len(list(folder.iterdir()))}.log"
        with self._log.open("wb") as log:
            self._process = subprocess.Popen(
                [*self._program(node), "drain", node.name, "--force", *flags],
                env={**os.environ, "HOME": str(folder), "KUBECONFIG": str(plane.kubeconfig())},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                # Linux shares CPU time between sessions, and each server has one of its own.
                start_new_session=True,
                preexec_fn=ending_with_parent(),  # noqa: PLW1509 - one system call, no lock
            )
        # A failed test would leave it running, and the next test would get the warning.
        weakref.finalize(self, _end, self._process)

    def _program(self, node: Node) -> list[str]:
        return [str(node.cluster.plane.binary("kubectl"))]

    @property
    def text(self) -> str:
        """What it has printed so far."""
        return self._log.read_text()

    def count(self, words: str) -> int:
        """How often it has printed ``words`` so far."""
        return self.text.count(words)

    def has_ended(self) -> bool:
        return self._process.poll() is not None

    def wait(self) -> str:
        """Wait for it to succeed, and return its output."""
        assert self._process.wait(PATIENCE) == 0, self.text
        return self.text

    def wait_with(self, work: Callable[[], None]) -> None:
        """Like :meth:`wait`, but call ``work`` repeatedly meanwhile."""

        def worked() -> bool:
            work()
            return self.has_ended()

        eventually(worked, "the drain ends")
        self.wait()

    def interrupt(self) -> None:
        """Press Ctrl-C, and wait until it has ended."""
        self._process.send_signal(signal.SIGINT)
        self._process.wait(PATIENCE)

    def kill(self) -> None:
        """Abandon the drain."""
        _end(self._process)


class UsherDrain(KubectlDrain):
    """``usher drain`` in a pipe."""

    def _program(self, node: Node) -> list[str]:
        del node
        return [*usher_command()]


def _end(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()


class ClusterAutoscaler:
    """Calls for all pods at once, and again every 10 s after any error, for 2 minutes.

    kubernetes/autoscaler, cluster-autoscaler/core/scaledown/actuation/drain.go
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self._left = _names(node)

    def ask(self) -> bool:
        """One round; whether every pod has been evicted."""
        old = "policy/v1beta1"
        answers = {
            pod: self._node.evict(pod, version=old, gracePeriodSeconds=30) for pod in self._left
        }
        self._left = [pod for pod, each in answers.items() if not each.ok and each.code != _GONE]
        return not self._left


class Karpenter:
    """Has a queue of pods, each meant by its UID, and tries again after 0.1 to 10 s.

    kubernetes-sigs/karpenter, pkg/controllers/node/termination/terminator/eviction.go
    """

    def __init__(self, node: Node) -> None:
        self._node = node
        self._queue = {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in node.list("pods")}

    def ask(self) -> bool:
        """One round; whether the queue is empty."""
        for pod, uid in list(self._queue.items()):
            answer = self._node.evict(pod, preconditions={"uid": uid})
            if answer.ok or answer.code in (_GONE, _OTHER_POD):
                del self._queue[pod]
            else:
                assert answer.code == _LATER, answer.message
        return not self._queue


def _names(node: Node) -> list[str]:
    return [pod["metadata"]["name"] for pod in node.list("pods")]
