"""Find the nodes and pods that stop ``kubectl drain``, whatever PDBs and Usher allow. No I/O."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from cli.forecast.prediction.outcome import Outcome
from cli.forecast.state import ClusterState
from drain.disruption.slots import STUCK_TIME
from drain.objects.pod import Pod


class Stop(NamedTuple):
    node: str
    outcome: Outcome
    pods: Sequence[Pod]
    """Those that may stay Terminating."""
    stuck_pod: Pod | None = None
    """None if the node is not ready."""

    @property
    def subject(self) -> str:
        if (pod := self.stuck_pod) is None:
            return f"Node/{self.node}"
        return f"{pod.metadata.namespace}/Pod/{pod.metadata.name}"


def find_stops(state: ClusterState, pods: Sequence[Pod]) -> Iterator[Stop]:
    """Kubectl waits until each of ``pods`` is gone, which only its kubelet can confirm."""
    leaving = [pod for pod in pods if not pod.stays_on_node]
    running = defaultdict[str, list[Pod]](list)
    for pod in (each for each in leaving if not each.has_ended):
        running[pod.spec.node_name].append(pod)
    not_ready = {
        node.metadata.name: node.not_ready.status for node in state.nodes if node.not_ready
    }
    for name in sorted(running.keys() & not_ready.keys()):
        # A kubelet that still reports may well finish deletions.
        outcome = Outcome.BLOCKED if not_ready[name] == "Unknown" else Outcome.MAY_BLOCK
        yield Stop(name, outcome, running[name])
    for pod in leaving:
        deadline = pod.metadata.deletion_timestamp  # it includes the grace period
        is_overdue = deadline is not None and state.context.now - deadline > STUCK_TIME
        if is_overdue and (pod.metadata.finalizers or pod.spec.node_name not in not_ready):
            yield Stop(pod.spec.node_name, Outcome.BLOCKED, [pod], pod)
