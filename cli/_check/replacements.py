"""Find the PDBs that would wait for a replacement that cannot be scheduled. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Iterator, Sequence
from typing import NamedTuple

from cli._check.report import Outcome
from cli._check.scheduling import CORDON, Constraints, Mark, Scheduler
from cli._check.state import ClusterState
from cli.preflight._index import pdb_index
from cli.preflight.pods import DrainedPod
from cli.preflight.reasons import daemon_set_pod, mirror_pod
from cluster.key import Key
from rules._pdb_outlook import is_healthy
from rules.pdbs import BudgetStatus, pdbs_for_pod

Stranding = tuple[Outcome, str]
"""What a pod's PDB will do, and what rules out its replacement, or "" if only others' is."""


class _Shortage(NamedTuple):
    """How many replacements of equal pods fit no node. The scheduler's order can matter."""

    pods: Sequence[DrainedPod]
    least: int = 0
    most: int = 0
    causes: Iterable[str] = ()


def find_strandings(state: ClusterState, selection: frozenset[str]) -> dict[Key, Stranding]:
    """Drain ``selection`` at once, or each node in turn if it is empty."""
    pods = [p for p in state.pods if p.spec.node_name and not (p.has_ended or p.is_terminating)]
    scheduler, index = Scheduler(state, pods), pdb_index(state.context.budgets)
    drains, statuses = defaultdict(list), {}
    found: defaultdict[tuple[str, str], dict[str, list[_Shortage]]] = defaultdict(dict)
    for pod in pods if state.nodes else ():
        stays = any(each.REASON.look(pod, state.context) for each in (daemon_set_pod, mirror_pod))
        if not stays and (not selection or pod.spec.node_name in selection):
            drains["" if selection else pod.spec.node_name].append(pod)
    for node, moving in drains.items():
        drain, groups = _Drain(scheduler, selection or {node}, moving), defaultdict(list)
        for pod in moving:
            own = pod.pdb_check_input
            pdbs = pdbs_for_pod(own, index.candidates(own.namespace, own.labels))
            if len(pdbs) == 1 and is_healthy(own):
                statuses[pdb := (own.namespace, pdbs[0].metadata.name)] = pdbs[0].status
                groups[pdb, pod.workload, scheduler.constraints[pod.key]].append(pod)
        for (pdb, _, _), group in groups.items():
            shortage = drain.shortage(group, is_surge=statuses[pdb].disruptions_allowed <= 0)
            found[pdb].setdefault(node, []).append(shortage)
    return dict(each for pdb in found for each in _judge(statuses[pdb], found[pdb]))


def _judge(
    status: BudgetStatus, drains: dict[str, list[_Shortage]]
) -> Iterator[tuple[Key, Stranding]]:
    """Each replacement that stays Pending uses up one of the PDB's disruptions for good."""
    allowed = max(status.disruptions_allowed, 0)
    total = sum(each.most for groups in drains.values() for each in groups)
    if not total or status.current_healthy <= allowed:
        return
    for node, groups in drains.items():
        most, count = sum(each.most for each in groups), sum(len(each.pods) for each in groups)
        # The order decides among unequal pods. Without a selection, the next drain counts too.
        is_raced = most > 0 and count > allowed and len(groups) > 1
        may_block = most > allowed or is_raced or (bool(node) and total >= allowed)
        if total < allowed and not may_block:
            continue
        certain = Counter(pod.workload or pod.key for g in groups for pod in g.pods[: g.least])
        for pod, group in ((pod, g) for g in groups for pod in g.pods if allowed or g.most):
            outcome = Outcome.MAY_BLOCK if may_block else Outcome.EVICTED
            outcome = Outcome.BLOCKED if certain[pod.workload or pod.key] > allowed else outcome
            cause = " and ".join(sorted(group.causes)) or "the lack of another node"
            yield pod.key, (outcome, cause if group.most else "")


class _Drain:
    def __init__(self, scheduler: Scheduler, nodes: Container[str], pods: list[DrainedPod]) -> None:
        self._scheduler, self._nodes, self._vacated = scheduler, nodes, scheduler.count_marks(pods)
        self._moving: defaultdict[Mark, list[DrainedPod]] = defaultdict(list)
        for pod in pods:
            for mark in scheduler.constraints[pod.key].leaves:
                self._moving[mark].append(pod)

    def shortage(self, pods: Sequence[DrainedPod], *, is_surge: bool) -> _Shortage:
        """Surge needs room while the old pod runs. Other pods that move may take the room first."""
        scheduler, count, names = self._scheduler, len(pods), {pod.key for pod in pods}
        own = scheduler.constraints[pods[0].key]
        apart = own.leaves & own.avoids
        if pods[0].controller is None:
            return _Shortage(pods, count, count, ["its lack of a controller"])
        may_return = own.tolerates(CORDON) and not (is_surge and apart)
        if may_return and not scheduler.objection(own, pods[0].spec.node_name):
            return _Shortage(pods)
        rivals = {p.key: (p, m) for m in own.avoids for p in self._moving[m] if p.key not in names}
        needed, contested = count if apart else 1, {mark for _, mark in rivals.values()}
        staying = scheduler.count_marks(pods)
        if not any(self._places(own, staying if is_surge else ())):
            least = most = count
        elif not self._lacks(needed + len(rivals), self._places(own), apart | contested):
            return _Shortage(pods)
        else:
            places = list(self._places(own))
            least = self._lacks(needed, places, apart)
            is_raced = any(self._may_take(*rival, places) for rival in rivals.values())
            # A replacement may also wait for the zone of a sibling, which the PDB then holds.
            is_raced |= least > 0 and list(self._places(own, staying)) != places
            most = count if is_raced else least
            scheduler.causes[own] |= {mark[1] for mark in apart | contested}
        return _Shortage(pods, least, most, scheduler.causes[own])

    def _places(self, pod: Constraints, staying: Container[object] = ()) -> Iterator[str]:
        scheduler, drained = self._scheduler, () if pod.tolerates(CORDON) else self._nodes
        for node in (each for each in scheduler.open_nodes(pod) if each not in drained):
            marks = ((mark, scheduler.domain(node, mark)) for mark in pod.avoids)
            taken = [m for m in marks if scheduler.marks[m] > self._vacated[m] or m in staying]
            scheduler.causes[pod] |= {mark[1] for mark, _ in taken}
            if not taken:
                yield node

    def _lacks(self, wanted: int, places: Iterable[str], marks: frozenset[Mark]) -> int:
        """Return how many of ``wanted`` places are missing, if each needs its own domains."""
        used: set[object] = set()
        for node in places:
            domains = {(m[0], value) for m in marks if (value := self._scheduler.domain(node, m))}
            if used.isdisjoint(domains):
                used, wanted = used | domains, wanted - 1
            if not wanted:
                break
        return wanted

    def _may_take(self, rival: DrainedPod, mark: Mark, places: Iterable[str]) -> bool:
        domains = {self._scheduler.domain(node, mark) for node in places} - {None}
        reach = (rival.spec.node_name, *self._places(self._scheduler.constraints[rival.key]))
        return any(self._scheduler.domain(node, mark) in domains for node in reach)
