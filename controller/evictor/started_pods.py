"""Keep the evictor from using a disruption that a started responder is counting on."""

from collections.abc import Iterable

from controller.eviction.caches import InformerCaches
from controller.eviction.pdbs import pod_for_pdb_check
from drain.disruption.pdb_outlook import is_healthy
from drain.disruption.pdbs import pdb_selects_pod, pdbs_for_pod
from drain.hold.responders import has_disruption_started
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.pod import PodForPdbCheck
from rules.model.api import Eviction


def started_pods(view: InformerCaches, eviction: Eviction) -> list[PodForPdbCheck]:
    """Return the ready pods whose responders have started, unless those of ``eviction`` have too.

    Such a pod may turn unready at any time, and its PDB cannot know that.
    """
    if has_disruption_started(eviction):
        return []
    namespace = eviction.metadata.namespace
    started = (
        view.pods.get(Key(namespace, target.name))
        for each in view.evictions
        # An Eviction that has ended is compressed.
        if each.key.namespace == namespace and isinstance(each.kept, Eviction)
        if len(each.kept.status.target_responders) > 1 and has_disruption_started(each.kept)
        if (target := each.kept.spec.target.pod)
    )
    return list(filter(is_healthy, map(pod_for_pdb_check, filter(None, started))))


def reason_to_defer(
    view: InformerCaches, eviction: Eviction, key: Key, budgets: Iterable[Pdb]
) -> str:
    """Return why the pod ``key`` must let started pods go first, or "" if it need not."""
    if (entry := view.pods.get(key)) is None:
        return ""
    pod = pod_for_pdb_check(entry)
    pdbs = pdbs_for_pod(pod, budgets)
    if len(pdbs) != 1 or not pod.is_ready or pdbs[0].status.disruptions_allowed <= 0:
        return ""  # the API server decides
    taken = sum(pdb_selects_pod(pdbs[0], each) for each in started_pods(view, eviction))
    if taken < pdbs[0].status.disruptions_allowed:
        return ""
    return f"pods whose responders have started use up PodDisruptionBudget {pdbs[0].metadata.name}"
