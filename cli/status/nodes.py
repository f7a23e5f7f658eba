"""Add what has no record to the status: pods on cordoned nodes, and what the cluster rejects."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from cli.connection.controller_settings import ControllerSettings
from cli.connection.unreadable import collect_unreadable, skip_and_report
from cli.forecast.objects.hold_storage import QUOTAS, REQUEST_COUNT, find_full_quotas
from cli.forecast.objects.quotas import ResourceQuota
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.reading.preflight import complete_context, explain_denials, holds_by_pod_uid
from cli.forecast.reading.targets import list_pods
from cli.status.live import StatusCache
from cli.status.overview import Overview, PartialPod, Phase, PodEviction, PodFilter, summarize_pod
from cli.status.rejections import GateError, describe_rejections, list_rejections
from cli.status.remaining import PodOnCordonedNode, remaining_pods
from cli.status.summary import HELD_PODS, with_unlisted
from cluster.client import Cluster
from cluster.failures import Forbidden
from cluster.reads import get_or_none
from cluster.resources import DISRUPTION_BUDGETS, NODES
from drain.objects.key import Key
from drain.objects.node import Node, NodeDrainState
from drain.objects.pdb import Pdb
from rules.model.decode import decode


class NodeStatusCache(StatusCache[PartialPod]):
    """Also polls the pods and PDBs of the selected nodes, while those are being drained."""

    def __init__(self, cluster: Cluster, selection: PodFilter, leases: Sequence[Key]) -> None:
        read_pod = partial(decode, PartialPod)
        super().__init__(cluster, selection.namespace, leases, read_pod, summarize_pod)
        self._selection = selection
        self._remaining: list[PodOnCordonedNode] = []
        self._denials: list[str] = []
        self._quota_denials: list[str] = []
        self._unreadable: list[str] = []
        self._quotas: Sequence[ResourceQuota] = ()
        self._rejections: Sequence[GateError] = ()

    async def list_once(self) -> None:
        await super().list_once()
        # Not polled, because API servers keep no cache of Events.
        self._rejections = await list_rejections(self.cluster, self._selection.namespace)

    def overview(self, selection: PodFilter) -> Overview:
        holds, requests = _unstored_holds(self._quotas), _unstored_requests(self._quotas)
        overview = super().overview(selection)
        unexplained = overview.present - {each.uid for each in overview.evictions}
        if self._rejections:
            evictions = super().overview(PodFilter()).evictions
            recorded = {(each.pod.namespace, each.uid) for each in evictions}
            recorded &= {(each.metadata.namespace, each.spec.pod.uid) for each in self.holds()}
            present = {(key.namespace, pod.metadata.uid) for key, pod in self.pods().items()}
            holds += describe_rejections(self._rejections, present - recorded)
        overview = with_unlisted(overview, evictions=bool(requests), holds=bool(holds))
        reasons = {each.uid: each.unschedulable for each in self._remaining}
        unknown = (*overview.unknown, *self._denials, *self._quota_denials, *holds, *requests)
        return overview._replace(
            evictions=[_with_cause(each, reasons.get(each.uid)) for each in overview.evictions],
            remaining=[each for each in self._remaining if each.uid in unexplained],
            unknown=list(dict.fromkeys((*unknown, *self._unreadable))),
        )

    async def poll(self) -> None:
        await super().poll()
        with collect_unreadable() as unreadable:
            await self._poll_nodes_and_quotas()
        self._unreadable = [str(each) for each in unreadable]

    async def _poll_nodes_and_quotas(self) -> None:
        cluster, namespace, pods, denials = self.cluster, self._selection.namespace, [], []
        settings = self.leadership.settings if self.leadership else ControllerSettings()
        context = PreflightContext(cluster.time.now(), settings=settings)
        unread: list[Forbidden] = []
        try:
            nodes = [
                name for name in sorted(self._selection.nodes) if await self._is_cordoned(name)
            ]
            if pods := await list_pods(cluster, nodes, "", namespace):
                context = replace(context, holds=holds_by_pod_uid(self.holds(), pods))
                pdbs = await cluster.list(
                    DISRUPTION_BUDGETS, Pdb, namespace, on_unreadable=skip_and_report
                )
                context = replace(context, budgets=pdbs)
                context = await complete_context(cluster, context, pods, namespace, unread)
        except Forbidden as denied:
            denials = [f"pods that remain on cordoned nodes: {denied.explanation}"]
        causes = (f"why pods remain on cordoned nodes: {each}" for each in explain_denials(unread))
        self._denials = [*denials, *causes]
        self._remaining = list(remaining_pods(pods, context, are_pdbs_known=not denials))
        self._quotas, self._quota_denials = await self._list_quotas()

    async def _list_quotas(self) -> tuple[Sequence[ResourceQuota], list[str]]:
        """Return the quotas, or describe the missing permission to list them."""
        read = self.cluster.list(
            QUOTAS, ResourceQuota, self._selection.namespace, on_unreadable=skip_and_report
        )
        try:
            return await read, []
        except Forbidden as denied:
            return (), [f"whether a quota rejects EvictionHolds: {denied.explanation}"]

    async def _is_cordoned(self, name: str) -> bool:
        node = await get_or_none(self.cluster, NODES, Key("", name))
        return node is not None and decode(Node, node).drain_state is not NodeDrainState.NONE


def _unstored_holds(quotas: Sequence[ResourceQuota]) -> list[str]:
    return [
        f"{HELD_PODS}: the ResourceQuota {namespace}/{name} admits no further EvictionHold, so "
        "new holds there are not listed and have no limit; 'usher check' names the workloads"
        for namespace, name in find_full_quotas(quotas).items()
    ]


def _unstored_requests(quotas: Sequence[ResourceQuota]) -> list[str]:
    return [
        f"new evictions: the ResourceQuota {namespace}/{name} admits no further EvictionRequest, "
        "so they cannot start there; 'usher check' names the workloads"
        for namespace, name in find_full_quotas(quotas, REQUEST_COUNT).items()
    ]


def _with_cause(eviction: PodEviction, unschedulable: str | None) -> PodEviction:
    """Quote the scheduler for an eviction that waits for its PDB."""
    if not unschedulable or eviction.phase not in (Phase.PENDING, Phase.REFUSED):
        return eviction
    return replace(eviction, cause="; ".join(filter(None, (eviction.cause, unschedulable))))
