"""Makes PDBs notice a scale-down that deletes no pod. Pure.

Kubernetes' disruption controller counts again when a pod or the PDB changes, but not when only
``replicas`` does. A PDB with ``maxUnavailable`` would go on expecting the pod that surge never got,
and refuse every eviction. So one pod has the highest deletion cost during such a scale-down, and
the restoring of its own cost makes the controller count.
"""

from datetime import datetime

from msgspec.structs import replace

from controller.add_ons.surge.model import Deployment, Replacement, ReplacementPhase, Surge


def keep_pod_for_recount(
    before: Surge, after: Surge, deployment: Deployment, now: datetime
) -> tuple[Surge, str | None]:
    """Return the state to store, which has that pod's own cost, and the pod's UID if any."""
    staying = after.pods_to_keep(deployment)
    if deployment.replicas <= after.replicas.wanted or after.departing_pods or not staying:
        return after, None
    known = {each.pod: each for each in (*before.replacements, *after.replacements)}
    pod = min(staying, key=lambda pod: (pod.uid not in known, pod.uid))
    if pod.uid in after.pod_uids(ReplacementPhase.GIVEN_UP):
        return after, pod.uid
    entry = known.get(pod.uid) or Replacement(pod.uid, pod.name, since=now, cost=pod.cost)
    return replace(after, replacements=(*after.replacements, _as_cost_record(entry))), pod.uid


def without_recount_pod(surge: Surge) -> Surge:
    kept = (each for each in surge.replacements if not _is_cost_record(each))
    return replace(surge, replacements=tuple(kept))


def _as_cost_record(entry: Replacement) -> Replacement:
    """Return an entry that only stores the deletion cost of a pod, which may be healthy.

    Earlier releases could not read a new phase. So it borrows GivenUp, the only phase in which a
    pod stays and has no extra replica. Unlike a replacement that has failed, it has no cause.
    """
    return replace(entry, phase=ReplacementPhase.GIVEN_UP, trouble=None, held_since=None)


def _is_cost_record(entry: Replacement) -> bool:
    return entry.phase is ReplacementPhase.GIVEN_UP and entry.trouble is None
