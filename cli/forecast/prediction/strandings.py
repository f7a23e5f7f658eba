"""Find the pods that will go down, and the PDBs that then block the drain. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from cli.forecast.objects.pdb_index import pdb_index, pdb_key, selecting_pdbs
from cli.forecast.objects.pod_fields import DEFAULT_SCHEDULER
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.prediction.platforms import Platform, SurgeNode, platforms_of
from cli.forecast.prediction.pods import subject_of
from cli.forecast.prediction.unready import Predecessors
from cli.forecast.room.estimate import Room, Victim
from cli.forecast.scheduling.constraints import Constraints
from cli.forecast.scheduling.doubts import Doubts
from cli.forecast.scheduling.needs import NodeNeed
from cli.forecast.scheduling.per_node import PerNodePods
from cli.forecast.scheduling.placement import Placement
from cli.forecast.scheduling.pools import ZONE_LABEL, Pool, upgrade_pool
from cli.forecast.scheduling.replacements import Drain, Shortage
from cli.forecast.state import ClusterState
from drain.disruption.pdb_outlook import is_healthy
from drain.disruption.pdbs import allows_unhealthy_eviction, pdbs_for_pod
from drain.disruption.selector_index import SelectorIndex
from drain.disruption.workload_protection import can_surge
from drain.objects.key import Key
from drain.objects.node import Node
from drain.objects.pdb import Pdb, PdbStatus
from drain.objects.pod import Pod


class Stranding(NamedTuple):
    """What becomes of a pod's replacement."""

    shortage: Shortage
    """That of its equals, if they are evicted. Empty for a pod that exists once for each node."""
    outcome: Outcome = Outcome.EVICTED
    """What its PDB does, once it waits for replacements."""
    awaited: Shortage = Shortage(())
    """The shortage that its PDB meets. Under surge, the old pods still take up room."""
    beside_old_pod: Shortage = Shortage(())
    """The shortage that only surge meets, for a lone pod whose PDB does not wait for it."""

    @property
    def fits_no_node(self) -> bool:
        """Whether it is certain that none of its equals gets a replacement."""
        return self.shortage.least >= len(self.shortage.pods) > 0


class _Group(NamedTuple):
    """What the pods share whose replacements are interchangeable."""

    pdb: Key | None
    """The PDB that their evictions count against."""
    workload: str
    constraints: Constraints
    predecessor: Key | None
    """The unready pod that their StatefulSet waits for."""


class RoomEstimate(NamedTuple):
    victims: Sequence[Victim] = ()
    """The pods that a replacement may preempt."""
    grown_pools: Sequence[Pool] = ()
    """The pools that must add a node."""
    autoscaler_doubts: Sequence[str] = ()
    """Why an autoscaler might add further nodes."""
    doubts: Sequence[tuple[Pod, str]] = ()
    """The pods whose replacements are not checked, once for each reason."""


def find_strandings(
    state: ClusterState, selection: frozenset[str]
) -> tuple[dict[Key, Stranding], RoomEstimate]:
    """Drain ``selection`` at once. If it is empty, drain each node alone, and then uncordon it."""
    if not state.nodes:
        return {}, RoomEstimate()
    placement, index = Placement(state, selection), pdb_index(state.context.budgets)
    per_node, predecessors = PerNodePods(placement), Predecessors(state)
    statuses = {pdb_key(each): each.status for each in state.context.budgets}
    room, upgrades = Room(state, placement), {} if selection else _upgrades(state.nodes, placement)
    replaced: list[Pod] = []
    found: dict[Key, Stranding] = {}
    for nodes, moving in _drains(placement, selection).items():
        groups: defaultdict[_Group, list[Pod]] = defaultdict(list)
        for pod in moving:
            if _has_default_scheduler(pod) and state.is_reported(pod.metadata.namespace):
                own = placement.constraints[pod.key]
                awaited = predecessors.awaited_by(pod, nodes)
                predecessor = awaited.key if awaited else None
                groups[_Group(_pdb_of(pod, index), subject_of(pod), own, predecessor)].append(pod)
        drain = Drain(placement, nodes, moving, upgrades.get(nodes))
        own_replaced = [pod for pod in moving if pod.controller and pod not in per_node]
        replaced += own_replaced
        needing_room = [
            pod for pod in own_replaced if not (drain.may_return(pod) and room.fits_own_place(pod))
        ]
        missing = {} if state.room_doubt else room.judge(drain, needing_room)
        own_strandings = _strandings(drain, groups, statuses, per_node, predecessors, missing)
        found |= own_strandings | _behind_unready_pods(groups, own_strandings, index)
        stranded = (
            pod for pod in own_replaced if pod.key in found and found[pod.key].shortage.most
        )
        room.preempt_conflicts(drain, stranded)
    victims = [v for v in room.victims.values() if state.is_reported(v.pod.metadata.namespace)]
    doubts = list(_doubts(state, Doubts(state, placement, selection), room, replaced))
    return found, RoomEstimate(victims, list(room.grown_pools), placement.pools.doubts, doubts)


def _upgrades(nodes: Iterable[Node], placement: Placement) -> dict[frozenset[str], Pool]:
    """Return the node that a platform adds before it drains each of ``nodes`` alone."""
    pools: defaultdict[tuple[Platform, str], list[Node]] = defaultdict(list)
    for node in nodes:
        match platforms_of(node):
            case [platform] if platform.surge_node and platform.marker:
                pools[platform, node.metadata.labels[platform.marker.name]].append(node)
    found = {}
    for (platform, _), members in pools.items():
        zones = {each.metadata.labels.get(ZONE_LABEL) for each in members}
        keeps_zone = platform.surge_node is SurgeNode.SAME_ZONE or len(zones) == 1
        for node in members:
            pool = upgrade_pool(platform.name, node, placement.daemons, keeps_zone=keeps_zone)
            found[frozenset({node.metadata.name})] = pool
    return found


def _doubts(
    state: ClusterState, doubts: Doubts, room: Room, replaced: Iterable[Pod]
) -> Iterator[tuple[Pod, str]]:
    for pod in (each for each in replaced if state.is_reported(each.metadata.namespace)):
        yield from ((pod, reason) for reason in doubts.about(pod))
        if reason := room.doubts.get(pod.key, ""):
            yield pod, reason


def _strandings(
    drain: Drain,
    groups: Mapping[_Group, Sequence[Pod]],
    statuses: Mapping[Key, PdbStatus],
    per_node: PerNodePods,
    predecessors: Predecessors,
    missing: Mapping[Key, str],
) -> dict[Key, Stranding]:
    found = {}
    awaited: defaultdict[Key, list[Shortage]] = defaultdict(list)
    for group, pods in groups.items():
        shortage = _with_room(drain.shortage(pods), missing)
        is_open = group.pdb is None or statuses[group.pdb].disruptions_allowed > 0
        unready = predecessors.awaited_by(pods[0], drain.nodes)
        if unready and is_open and shortage.least < len(pods):
            # If the drain replaces the unready pod, its successor may become ready.
            least = shortage.least if unready.spec.node_name in drain.nodes else len(pods)
            shortage = Shortage(pods, least, len(pods), predecessor=unready)
        needs_no_node = shortage.most > 0 and pods[0] in per_node
        for pod in pods:
            found[pod.key] = Stranding(Shortage(pods) if needs_no_node else shortage)
        if is_open and not shortage.most and _may_block_own_replacement(group, pods):
            found[pods[0].key] = Stranding(shortage, beside_old_pod=drain.surge_shortage(pods))
        if group.pdb and is_open:
            awaited[group.pdb].append(shortage)
        elif group.pdb and can_surge(pods[0].workload):
            awaited[group.pdb].append(_with_room(drain.surge_shortage(pods), missing))
    for pdb, shortages in awaited.items():
        for shortage, outcome in _judge(statuses[pdb], shortages):
            for pod in shortage.pods:
                found[pod.key] = found[pod.key]._replace(outcome=outcome, awaited=shortage)
    return found


def _with_room(shortage: Shortage, missing: Mapping[Key, str]) -> Shortage:
    """Add a lack of room, which is never certain, unless a constraint keeps the pods Pending."""
    pods = shortage.pods
    lack = next((missing[pod.key] for pod in pods if pod.key in missing), "")
    if shortage.most or not lack:
        return shortage
    need = NodeNeed((f"a lack of {lack}",), is_physical=True)
    return Shortage(pods, 0, len(pods), need, may_fail_early=True, missing=lack)


def _may_block_own_replacement(group: _Group, pods: Sequence[Pod]) -> bool:
    own = group.constraints
    is_counted = bool(own.spreads or own.marks & own.conflicts)
    return is_counted and len(pods) == 1 and can_surge(pods[0].workload)


def _behind_unready_pods(
    groups: Mapping[_Group, Sequence[Pod]],
    strandings: Mapping[Key, Stranding],
    index: SelectorIndex[Pdb],
) -> dict[Key, Stranding]:
    """A PDB that requires no healthy pod still refuses an unready one once none is healthy."""
    keeping: dict[Key, Pdb] = {}
    lost: Counter[Key] = Counter()
    for group, pods in groups.items():
        if group.pdb:
            lost[group.pdb] += strandings[pods[0].key].shortage.most
        for own in (pod.pdb_check_input for pod in pods if pod.is_unready):
            pdbs = pdbs_for_pod(own, selecting_pdbs(index, own))
            keeping |= {pdb_key(each): each for each in pdbs if not allows_unhealthy_eviction(each)}
    found: dict[Key, Stranding] = {}
    for group, pods in groups.items():
        if group.pdb is None or group.pdb not in keeping:
            continue
        status, shortage = keeping[group.pdb].status, strandings[pods[0].key].shortage
        may_lose_all = not status.desired_healthy and lost[group.pdb] >= status.current_healthy
        if shortage.most and may_lose_all:
            found |= {pod.key: Stranding(shortage, Outcome.MAY_BLOCK, shortage) for pod in pods}
    return found


def _drains(placement: Placement, selection: frozenset[str]) -> dict[frozenset[str], list[Pod]]:
    """Return the nodes that are drained together, with the pods that leave them."""
    drains: defaultdict[frozenset[str], list[Pod]] = defaultdict(list)
    for pod in placement.pods:
        nodes = selection or frozenset({pod.spec.node_name})
        if pod.spec.node_name in nodes and not pod.stays_on_node:
            drains[nodes].append(pod)
    return drains


def _pdb_of(pod: Pod, index: SelectorIndex[Pdb]) -> Key | None:
    """An unready pod is not among a PDB's healthy pods, so its eviction uses up nothing."""
    own = pod.pdb_check_input
    pdbs = pdbs_for_pod(own, selecting_pdbs(index, own))
    return pdb_key(pdbs[0]) if len(pdbs) == 1 and is_healthy(own) else None


def _judge(status: PdbStatus, groups: Sequence[Shortage]) -> Iterator[tuple[Shortage, Outcome]]:
    """Each replacement that stays Pending uses up one of the PDB's disruptions for good."""
    allowed = max(status.disruptions_allowed, 0)
    most = sum(each.most for each in groups)
    if status.current_healthy <= allowed:
        return
    depends_on_order = len(groups) > 1 or groups[0].may_fail_early
    evictions = sum(len(each.pods) for each in groups)
    if not (most > allowed or (most > 0 and evictions > allowed and depends_on_order)):
        return
    certain: Counter[str] = Counter()
    for group in groups:
        certain[subject_of(group.pods[0])] += group.least
    for group in groups:
        if allowed or group.most:  # each workload surges by itself
            is_certain = certain[subject_of(group.pods[0])] > allowed
            yield group, Outcome.BLOCKED if is_certain else Outcome.MAY_BLOCK


def _has_default_scheduler(pod: Pod) -> bool:
    return pod.spec.scheduler_name in ("", DEFAULT_SCHEDULER)
