"""Find the pods on failed nodes whose eviction a PDB currently blocks."""

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from cli.forecast.objects.pdb_index import pdb_index
from controller.add_ons.node_health.planning.pods import GRACE, NodePod
from controller.add_ons.node_health.planning.zones import Node
from drain.disruption.pdbs import find_pdb_denial, pdbs_for_pod
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck


class PdbBlockedPod(NamedTuple):
    """A pod whose eviction a PDB would block."""

    pod: Key
    node: str
    budget: str
    reason: str


def find_blocked_pods(
    nodes: Mapping[str, Node],
    pods: Iterable[tuple[NodePod, PodForPdbCheck]],
    budgets: Iterable[Pdb],
) -> Iterator[PdbBlockedPod]:
    """Yield the pods that must leave an unhealthy node but are blocked by a PDB."""
    index = pdb_index(budgets)
    for node_pod, pod in pods:
        node = nodes.get(node_pod.node)
        if node is None or GRACE[node.health](node_pod) is None:
            continue
        refusal = find_pdb_denial(
            pod, pdbs_for_pod(pod, index.candidates(pod.namespace, pod.labels))
        )
        if refusal is not None:
            names = ", ".join(budget.metadata.name for budget in refusal.budgets)
            yield PdbBlockedPod(node_pod.key, node.name, names, refusal.reason)
