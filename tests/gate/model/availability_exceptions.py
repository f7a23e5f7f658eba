"""The cases in which a workload may be down for longer than without Usher.

The manual must name each of ``EXCEPTIONS``. An exception excuses single seconds of an outage, and
never a whole workload.
"""

from typing import NamedTuple

from tests.fakes.hold_cluster import BEGIN
from tests.gate.model.availability_history import INSTANT, Pod, Workload


class DownSecond(NamedTuple):
    """A second in which a workload had no ready pod under Usher."""

    workload: Workload
    time: float

    @property
    def outage_start(self):
        return self.workload.outages.at(self.time).start

    @property
    def last_pod(self):
        """The pod whose removal began the outage, if any."""
        return next((pod for pod in self.workload.pods if pod.deleted == self.outage_start), None)

    @property
    def lacks_node(self):
        return any(pod.is_pending(self.time) for pod in self.workload.pods)

    @property
    def remaining_neighbors(self):
        """The pods that still keep the node of ``last_pod`` from being drained."""
        if not self.last_pod or not self.last_pod.node.cordons.at(self.time):
            return []
        return [pod for pod in self.last_pod.node.pods if pod.scheduled <= self.time < pod.gone]


class AwaySecond(NamedTuple):
    """A second in which a tied pod could not return, because its node was still being drained."""

    last_pod: Pod
    time: float
    lacks_node: bool = True

    @property
    def workload(self):
        return self.last_pod.workload

    @property
    def outage_start(self):
        return self.last_pod.deleted

    @property
    def remaining_neighbors(self):
        return [pod for pod in self.last_pod.node.pods if pod.scheduled <= self.time < pod.gone]


def users_responder(second):
    """A user's responder has taken the pod out of service, or delays the drain of its node."""
    if any(pod.prepared.at(second.outage_start) for pod in second.workload.pods):
        return True
    return second.lacks_node and any(pod.spec.has_responder for pod in second.remaining_neighbors)


def pdb_decides(second):
    """A PDB has let the last of several pods go, or refuses to evict a neighbor."""
    if second.workload.spec.is_left_to_pdb(second.outage_start):
        return second.lacks_node and bool(second.remaining_neighbors)
    return pdb_delays_neighbor(second)


def pdb_delays_neighbor(second):
    return second.lacks_node and any(
        pod.refused <= second.time for pod in second.remaining_neighbors
    )


def pdb_spent_on_removed_node(second):
    """A parallel drain has removed a tied replica's node first, so the tool overrode the PDB."""
    last = second.last_pod
    if last is None or last.is_evicted or last.refused > second.time:
        return False
    return any(
        pod.is_tied and pod.is_evicted and pod.node.is_removed and last.node.cordons.at(pod.deleted)
        for pod in second.workload.pods
    )


def node_left_cordoned(second):
    """An interrupted tool has left the node cordoned, and the replacement waits for it."""
    nodes = {pod.node for pod in second.workload.pods if pod.node}
    return second.lacks_node and any(node.pauses.at(second.time) for node in nodes)


def tool_order(second):
    """The tool evicted the last pod before it called for a neighbor that Usher then held."""
    return second.lacks_node and any(
        not pod.calls_in_attempt(second.outage_start - INSTANT)
        for pod in second.remaining_neighbors
    )


def broke_by_itself(second):
    """The last ready pod broke by itself. A faster drain would have replaced it sooner."""
    start = second.outage_start
    return start < BEGIN or any(abs(pod.broke - start) < 0.001 for pod in second.workload.pods)


def no_spare_room(second):
    """Pods that moved earlier have taken the room that the replacement needs."""
    if second.workload.spec.is_tied:
        return False
    if any(_lost_its_head_start(pod, second) for pod in second.workload.pods):
        return True
    return second.lacks_node and not any(
        pod.deleted > second.time for pod in second.remaining_neighbors
    )


def _lost_its_head_start(replacement, second):
    """Whether it is starting now, and with room would have been ready before the outage."""
    startup = replacement.spec.startup
    was_early = replacement.created + startup <= second.outage_start
    return was_early and replacement.scheduled <= second.time < replacement.scheduled + startup


def needed_workload_down(second):
    """A workload that it needs is down. A plain drain may have let the two outages overlap."""
    needed = second.workload.needs
    return bool(needed and needed.outages.at(second.time))


def peer_is_away(second):
    """Its pods are ready only together, so each turn costs an outage, as under a PDB."""
    workload = second.workload
    return bool(workload.spec.quorum) and not workload.quorums.at(second.time)


EXCEPTIONS = (
    users_responder,
    pdb_decides,
    pdb_spent_on_removed_node,
    node_left_cordoned,
    tool_order,
    broke_by_itself,
    no_spare_room,
    needed_workload_down,
    peer_is_away,
)
AWAY_EXCEPTIONS = (users_responder, pdb_delays_neighbor, tool_order)
