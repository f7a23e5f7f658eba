"""Find the slots that may be granted only on uncached reads. No I/O."""

from collections.abc import Iterable

from controller.add_ons.gate_requests.queue_planning import (
    GateRequestUpdate,
    QueueAction,
    QueueSnapshot,
)
from drain.disruption.pdbs import pdb_selects_pod, pdbs_for_pod
from drain.hold.responders import may_disrupt


def grants_to_confirm(state: QueueSnapshot, updates: Iterable[GateRequestUpdate]) -> dict[str, str]:
    """Return the pod's name for each request whose grant no later check could correct.

    The gate, the API server and surge check again before a pod is removed. They cannot undo what a
    responder has done, nor do they count a started pod that is still ready.
    """
    granted = {each.request.metadata.name for each in updates if each.action is QueueAction.GRANT}
    pods = (*(each.pod for each in state.held), *state.requested.values())
    disruptive = [pod for pod in pods if may_disrupt(pod.responders)] if granted else []
    names = {}
    for held in (each for each in state.held if each.request.metadata.name in granted):
        pdbs = pdbs_for_pod(held.pod.pod, state.budgets or ())
        shares_pdb = any(pdb_selects_pod(pdb, pod.pod) for pdb in pdbs for pod in disruptive)
        if shares_pdb or may_disrupt(held.pod.responders):
            names[held.request.metadata.name] = held.pod.name
    return names
