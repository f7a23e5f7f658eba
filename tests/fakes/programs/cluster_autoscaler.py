"""cluster-autoscaler 1.33's scale-down of unneeded nodes, with its times counted in scans.

Sources: core/scaledown/eligibility, unneeded and actuation. A node with the scale-down-disabled
annotation is not unneeded: it loses the soft taint, and its unneeded time starts again.
"""

import time
from collections import Counter

from tests.controller.add_ons.cluster_autoscaler.pool import CANDIDATE, TO_BE_DELETED
from tests.e2e.waiting import eventually

UNNEEDED_SCANS = 4
SCAN_SECONDS = 0.5


class Autoscaler:
    def __init__(self, pool, *nodes):
        self._pool = pool
        self._unneeded_scans = dict.fromkeys(nodes, 0)
        self.attempts = Counter()
        self.removed = []

    def scan(self):
        """Update the soft taints, and drain each node that has been unneeded for long enough."""
        disabled = self._pool.annotated()
        for node in list(self._unneeded_scans):
            if node in disabled:
                self._unneeded_scans[node] = 0
                self._pool.taint(node)
            elif self._unneeded_scans[node] < UNNEEDED_SCANS:
                self._unneeded_scans[node] += 1
                self._pool.taint(node, CANDIDATE)
            else:
                self.drain(node)

    def run(self, scans):
        for _ in range(scans):
            time.sleep(SCAN_SECONDS)
            self.scan()

    def run_until_attempt(self, node):
        before = self.attempts[node]
        eventually(lambda: self.run(1) or self.attempts[node] > before, f"an attempt on {node}")

    def drain(self, node):
        """A failed attempt removes the hard taint, and the unneeded time starts again."""
        pool = self._pool
        self.attempts[node] += 1
        self._unneeded_scans[node] = 0
        pool.taint(node, CANDIDATE, TO_BE_DELETED)
        if {pool.evict(pod) for pod in pool.pods_on(node)} <= {201}:
            pool.call("DELETE", f"/api/v1/nodes/{pool.real(node)}")
            del self._unneeded_scans[node]
            self.removed.append(node)
        else:
            eventually(lambda: self._is_recorded(node), "the retries of the attempt are recorded")
            pool.taint(node, CANDIDATE)

    def _is_recorded(self, node):
        """The real attempt lasts for two minutes, in which the gate sees the hard taint."""
        holds = self._pool.holds()
        pods = self._pool.pods_on(node)
        unrecorded = [pod for pod in pods if not holds.get(pod, {}).get("autoscaler")]
        if unrecorded and self._pool.annotated().isdisjoint([node]):
            for pod in unrecorded:
                self._pool.evict(pod)
            return False
        return True
