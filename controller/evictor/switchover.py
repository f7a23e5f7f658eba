"""Keep the evictor from evicting a primary in the middle of its switchover.

An operator relabels its primary when a switchover begins, which takes the pod out of its PDB. The
pod is free only when the PDB selects the new primary. The operator reacts to the cordon, so the pod
may have left before the PDB could refuse any call.
"""

from datetime import datetime, timedelta
from typing import Final, NamedTuple

from controller.eviction.caches import InformerCaches
from controller.eviction.pdbs import pdbs_in_namespace, pod_for_pdb_check
from drain.disruption.pdb_outlook import is_healthy
from drain.disruption.pdbs import UNGUARDED_PHASES, pdb_selects_pod
from drain.objects.key import Key
from drain.objects.owners import workload_of
from drain.objects.pdb import Pdb
from drain.objects.virtual_clusters import host_owner_of

RECHECK: Final = timedelta(seconds=2)
"""The new primary's labels do not wake the evictor of the old one."""
_LONGEST_WAIT: Final = timedelta(minutes=2)


class Switchover(NamedTuple):
    """A PDB that the pod may have left has no healthy pod."""

    pdb: str
    since: datetime

    def is_awaited(self, now: datetime) -> bool:
        return now - self.since < _LONGEST_WAIT

    @property
    def reason(self) -> str:
        """A new leader finds the PDB's name in these words, as it does in a refusal."""
        return (
            f"the disruption budget {self.pdb} has no healthy pod, so the pod waits for a "
            "switchover, for two minutes at most"
        )


def find_switchover(
    view: InformerCaches, key: Key, refusing_pdb: str | None, since: datetime
) -> Switchover | None:
    entry = view.pods.get(key)
    if entry is None:
        return None
    pod, pdbs = pod_for_pdb_check(entry), pdbs_in_namespace(view, key.namespace)
    others = [pdb for pdb in pdbs if not pdb_selects_pod(pdb, pod)]
    is_unprotected = len(others) == len(pdbs) and pod.phase not in UNGUARDED_PHASES
    for pdb in others:
        name = pdb.metadata.name
        may_have_left = is_unprotected and _needs_pod_of(pdb, entry.value.health.workload)
        if (name == refusing_pdb or may_have_left) and not _has_healthy_pod(view, pdb):
            return Switchover(name, since)
    return None


def _needs_pod_of(pdb: Pdb, workload: str) -> bool:
    """Whether the PDB has the pod's controller, and requires a healthy pod."""
    owner = workload_of(pdb.metadata.owner_references, {})
    is_owned = bool(workload) and owner == host_owner_of(workload)
    return is_owned and pdb.status.desired_healthy > 0


def _has_healthy_pod(view: InformerCaches, pdb: Pdb) -> bool:
    """Read the pods, because the PDB's status may still count the one that has left."""
    namespace = pdb.metadata.namespace
    pods = (pod_for_pdb_check(each) for each in view.pods if each.key.namespace == namespace)
    return any(is_healthy(pod) and pdb_selects_pod(pdb, pod) for pod in pods)
