"""Keeps an only pod's replacement while ``usher drain`` or ``usher evict`` is stopped.

The clock of ``keepAvailable`` runs on, so an undone surge would leave the next run less time to
start another replacement, or none. The pod counts as held instead, so surge does not remove it.
That lasts until surge has its turn again, or the pod's drain is given up or withdrawn.
"""

from collections.abc import Collection, Iterator
from typing import Final

from controller.add_on_base import AddOnContext
from controller.add_ons.surge.model import PodToReplace, ReplacementPhase, Surge
from controller.add_ons.surge.protection import refusing_pdbs
from controller.add_ons.surge.reader import ObservedDeployment
from controller.eviction.routing import WorkItem
from drain.disruption.pdbs import find_pdb_denial, pdbs_for_pod
from drain.hold.clock import has_reached_limit
from drain.hold.responders import has_surge_ended
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.hold_record import EvictionHold

_STOPPED: Final = "its drain has stopped"


class StoppedCommands:
    def __init__(self, core: AddOnContext) -> None:
        self._wait_checker = core.wait_checker
        self._time = core.cluster.time
        self._enqueue = core.enqueue
        self._items: dict[Key, WorkItem] = {}
        """By the key of its record, the Deployment of each pod that keeps its replacement."""
        core.wait_checker.holds.listeners.append(self._hold_changed)

    def find_pods(
        self, item: WorkItem, surge: Surge, observed: ObservedDeployment, turns: Collection[str]
    ) -> Iterator[PodToReplace]:
        """Yield the pods that keep their replacements, although they are not among ``turns``."""
        for each in surge.replacements_in_phases(ReplacementPhase.ADDING, ReplacementPhase.LEAVING):
            is_idle = each.pod in observed.pods and each.pod not in turns
            hold = self._wait_checker.holds.get(item.namespace, each.pod)
            if not (is_idle and hold and self._awaits_surge(hold)):
                continue
            pod = observed.pods[each.pod]
            refusing = refusing_pdbs(pod, surge, observed)
            if self._is_let_go(hold) and _is_refused(pod, observed) and not refusing:
                continue  # only the unready replacement makes its PDB refuse the eviction
            self._items[Key(item.namespace, each.pod)] = item
            yield PodToReplace(each.pod, each.since, _STOPPED, refusing, has_policy_limit=True)

    def _awaits_surge(self, hold: EvictionHold) -> bool:
        """Whether its command has stopped, or the next run has yet to reach surge's turn."""
        waits, namespace, uid = self._wait_checker, hold.metadata.namespace, hold.metadata.name
        if not hold.is_kept_available or has_surge_ended(waits.unfinished_eviction(namespace, uid)):
            return False
        return any(waits.open_requests(namespace, uid)) or waits.stopped_command(hold) is not None

    def _is_let_go(self, hold: EvictionHold) -> bool:
        return hold.is_overridden or has_reached_limit(hold.status, self._time.now())

    def _hold_changed(self, key: Key) -> None:
        """The next pass enters the pod again, if it still keeps its replacement."""
        if item := self._items.pop(key, None):
            self._enqueue(item, 0.0)


def _is_refused(pod: Pod, observed: ObservedDeployment) -> bool:
    checked = pod.pdb_check_input
    return find_pdb_denial(checked, pdbs_for_pod(checked, observed.pdbs)) is not None
