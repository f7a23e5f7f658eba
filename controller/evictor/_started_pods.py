"""Keep the evictor from using a disruption that a started responder is counting on."""

from cluster.key import Key
from controller.eviction.caches import InformerCaches
from controller.eviction.pdbs import pdbs_in_namespace, pod_for_pdb_check
from rules._disruption.pdb_outlook import is_healthy
from rules._hold.responders import has_disruption_started
from rules.api import Eviction
from rules.pdbs import pdb_selects_pod, pdbs_for_pod


def reason_to_defer(view: InformerCaches, eviction: Eviction, key: Key) -> str:
    """Return why the pod ``key`` must let started pods go first, or "" if it need not.

    A started pod that is still ready may turn unready at any time, and its PDB cannot know that.
    """
    entry = view.pods.get(key)
    if entry is None or has_disruption_started(eviction):
        return ""
    pod = pod_for_pdb_check(entry)
    pdbs = pdbs_for_pod(pod, pdbs_in_namespace(view, key.namespace))
    if len(pdbs) != 1 or not pod.is_ready or pdbs[0].status.disruptions_allowed <= 0:
        return ""  # the API server decides
    started = (
        view.pods.get(Key(key.namespace, target.name))
        for each in view.evictions
        # An Eviction that has ended is compressed.
        if each.key.namespace == key.namespace and isinstance(each.kept, Eviction)
        if len(each.kept.status.target_responders) > 1 and has_disruption_started(each.kept)
        if (target := each.kept.spec.target.pod)
    )
    pods = map(pod_for_pdb_check, filter(None, started))
    taken = sum(is_healthy(each) and pdb_selects_pod(pdbs[0], each) for each in pods)
    if taken < pdbs[0].status.disruptions_allowed:
        return ""
    return f"pods whose responders have started use up PodDisruptionBudget {pdbs[0].metadata.name}"
