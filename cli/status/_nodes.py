"""Add the pods that remain on cordoned nodes to the status."""

from collections.abc import Sequence
from functools import partial

from cli._preflight_inputs import list_sibling_pods
from cli.drain.pdb_limits import list_pdbs
from cli.drain.targets import list_pods
from cli.status._remaining import PodOnCordonedNode, remaining_pods
from cli.status.live import StatusCache
from cli.status.overview import Overview, PartialPod, PodFilter, summarize_pod
from cluster.client import Cluster
from cluster.failures import Forbidden, NotFound
from cluster.key import Key
from cluster.resources import NODES
from rules.decode import decode
from rules.node_drain import NodeDrainState, node_drain_state


class NodeStatusCache(StatusCache[PartialPod]):
    """Also polls the pods and PDBs of the selected nodes, while those are being drained."""

    def __init__(self, cluster: Cluster, selection: PodFilter, leases: Sequence[Key]) -> None:
        read_pod = partial(decode, PartialPod)
        super().__init__(cluster, selection.namespace, leases, read_pod, summarize_pod)
        self._selection = selection
        self._remaining: list[PodOnCordonedNode] = []
        self._denials: list[str] = []

    def overview(self, selection: PodFilter) -> Overview:
        overview = super().overview(selection)
        unexplained = overview.present - {each.uid for each in overview.evictions}
        return overview._replace(
            remaining=[each for each in self._remaining if each.uid in unexplained],
            unknown=list(dict.fromkeys((*overview.unknown, *self._denials))),
        )

    async def _poll(self) -> None:
        await super()._poll()
        namespace, pods, budgets, siblings = self._selection.namespace, [], None, []
        try:
            nodes = [name for name in sorted(self._selection.nodes) if await self._is_drained(name)]
            pods = await list_pods(self._cluster, nodes, "", namespace)
            budgets = await list_pdbs(self._cluster, namespace) if pods else ()
            # Only a primary depends on its siblings enough to poll them.
            of_one_pod = (each for each in budgets if each.status.current_healthy == 1)
            siblings = await list_sibling_pods(self._cluster, pods, of_one_pod)
            self._denials = []
        except Forbidden as denied:
            self._denials = [f"pods that remain on cordoned nodes: {denied.explanation}"]
        self._remaining = list(remaining_pods(pods, budgets, self._cluster.time.now(), siblings))

    async def _is_drained(self, name: str) -> bool:
        try:
            node = await self._cluster.get(NODES, Key("", name))
        except NotFound:
            return False
        return node_drain_state(node) is not NodeDrainState.NONE
