"""Add the pods that remain on cordoned nodes to the status."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from cli._preflight_inputs import list_sibling_pods
from cli.drain.pdb_limits import list_pdbs
from cli.drain.targets import list_pods
from cli.preflight._settings import ControllerSettings
from cli.status._remaining import PodOnCordonedNode, remaining_pods
from cli.status.live import StatusCache
from cli.status.overview import Overview, PartialPod, Phase, PodEviction, PodFilter, summarize_pod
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
        reasons = {each.uid: each.unschedulable for each in self._remaining}
        return overview._replace(
            evictions=[_with_cause(each, reasons.get(each.uid)) for each in overview.evictions],
            remaining=[each for each in self._remaining if each.uid in unexplained],
            unknown=list(dict.fromkeys((*overview.unknown, *self._denials))),
        )

    async def _poll(self) -> None:
        await super()._poll()
        namespace, budgets = self._selection.namespace, None
        pods, siblings, unscheduled = [], [], []
        try:
            nodes = [name for name in sorted(self._selection.nodes) if await self._is_drained(name)]
            pods = await list_pods(self._cluster, nodes, "", namespace)
            budgets = await list_pdbs(self._cluster, namespace) if pods else ()
            # Only a primary depends on its siblings enough to poll them.
            of_one_pod = (each for each in budgets if each.status.current_healthy == 1)
            siblings = await list_sibling_pods(self._cluster, pods, of_one_pod)
            if any(each.status.disruptions_allowed <= 0 for each in budgets):
                unscheduled = await list_pods(self._cluster, [""], "", namespace)
            self._denials = []
        except Forbidden as denied:
            self._denials = [f"pods that remain on cordoned nodes: {denied.explanation}"]
        now = self._cluster.time.now()
        settings = self._leadership.settings if self._leadership else ControllerSettings()
        self._remaining = list(
            remaining_pods(pods, budgets, now, siblings, unscheduled=unscheduled, settings=settings)
        )

    async def _is_drained(self, name: str) -> bool:
        try:
            node = await self._cluster.get(NODES, Key("", name))
        except NotFound:
            return False
        return node_drain_state(node) is not NodeDrainState.NONE


def _with_cause(eviction: PodEviction, unschedulable: str | None) -> PodEviction:
    """Quote the scheduler for an eviction that waits for its PDB."""
    if not unschedulable or eviction.phase not in (Phase.PENDING, Phase.REFUSED):
        return eviction
    return replace(eviction, cause="; ".join(filter(None, (eviction.cause, unschedulable))))
