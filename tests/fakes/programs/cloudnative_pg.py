"""A stand-in for a CloudNativePG Cluster, in the order of the operator's steps.

It runs no PostgreSQL: a test calls ``promote`` where the standby would finish its promotion.
Source: ``reconcile`` in internal/controller/cluster_controller.go, internal/controller/replicas.go
and pkg/reconciler/instance/metadata.go of CloudNativePG 1.30.
"""

from tests.cli.check.pools import is_healthy, is_ready
from tests.e2e import rbac
from tests.e2e.api import MERGE_PATCH
from tests.e2e.waiting import eventually
from tests.fakes.programs.operators import StandIn, name_of, node_of, owner

OPERATOR = "system:serviceaccount:databases:operator"
PATCH_PODS = {"apiGroups": [""], "resources": ["pods", "pods/status"], "verbs": ["patch"]}
ROLE = "cnpg.io/instanceRole"
_CLUSTER = "cnpg.io/cluster"


class Database(StandIn):
    """Has an instance on each of ``nodes``, by default two new ones. The first is the primary."""

    def __init__(self, pool, identity=OPERATOR, *, name="db", nodes=None, pod=None):
        super().__init__(pool)
        nodes = nodes or [pool.add_node(), pool.add_node()]
        self._name, self._identity, self._pod, self._pdbs = name, identity, pod or {}, set()
        self._owner = owner("postgresql.cnpg.io/v1", "Cluster", name)
        self.instances, self.enable_pdb, self.inherited_annotations = len(nodes), True, {}
        self.current_primary = self.target_primary = self._names()[0]
        rbac.grant(pool.cluster, pool.namespace, identity, PATCH_PODS)
        for instance, node in zip(self._names(), nodes, strict=True):
            self._create(instance, nodeName=node)
        eventually(lambda: len(self.ready_pods()) == len(nodes), "the instances are ready")
        self._update_pdbs()
        for pdb in self._pdbs:
            pool.wait_for_pdb(pdb)

    def ready_pods(self):
        return {name_of(pod): pod for pod in self.pool.pods(self._name) if is_healthy(pod)}

    def reconcile(self):
        self._update_pdbs()
        pods = {name_of(pod): pod for pod in self.pool.pods(self._name)}
        if self.current_primary != self.target_primary:
            if self.current_primary in pods:
                self._patch(self.current_primary, {"labels": {ROLE: "unhealthy"}})
            return
        if not all(map(self._update_metadata, filter(is_ready, pods.values()))):
            return  # a failed patch ends the pass
        if candidates := self._candidates(pods):
            self.target_primary = candidates[0]
            return
        for name in set(self._names()) - pods.keys():
            self._create(name)

    def promote(self):
        self.current_primary = self.target_primary

    def reconcile_and_promote(self):
        """A promotion ends after the pass that labels the old primary as unhealthy."""
        is_switching = self.current_primary != self.target_primary
        self.reconcile()
        if is_switching:
            self.promote()

    def _names(self):
        return [f"{self._name}-{number + 1}" for number in range(self.instances)]

    def _role(self, name):
        return "primary" if name == self.current_primary else "replica"

    def _create(self, name, **spec):
        labels = {"app": self._name, _CLUSTER: self._name, "cnpg.io/podRole": "instance"}
        self.create_pod(name, labels | {ROLE: self._role(name)}, self._owner, **self._pod, **spec)

    def _update_pdbs(self):
        wanted = {f"{self._name}-primary": ("primary", 1)} if self.enable_pdb else {}
        if self.enable_pdb and self.instances >= 3:
            wanted[self._name] = ("replica", self.instances - 2)
        for name in wanted.keys() - self._pdbs:
            role, minimum = wanted[name]
            selected = {_CLUSTER: self._name, ROLE: role}
            self.create_pdb(name, selected, self._owner, minAvailable=minimum)
        for name in self._pdbs - wanted.keys():
            self.delete("poddisruptionbudgets", name)
        self._pdbs = set(wanted)

    def _update_metadata(self, pod):
        """Write the role and the inherited annotations in one patch, if the pod lacks any."""
        labels, annotations = {ROLE: self._role(name_of(pod))}, self.inherited_annotations
        wanted = {"labels": labels, "annotations": annotations}
        if all(wanted[key].items() <= pod["metadata"].get(key, {}).items() for key in wanted):
            return True
        return self._patch(name_of(pod), wanted)

    def _candidates(self, pods):
        """Return the standbys that could take over, if a failover or a switchover is due."""
        ready = {name: pod for name, pod in pods.items() if is_healthy(pod)}
        primary = ready.pop(self.current_primary, None)
        if primary is None:
            return list(ready)
        if not self.pool.is_cordoned(node_of(primary)):
            return []
        elsewhere = [name for name, pod in ready.items() if node_of(pod) != node_of(primary)]
        # The operator counts a Pending instance as failed, and then waits for no other one.
        has_failed_pod = any(pod["status"]["phase"] == "Pending" for pod in pods.values())
        if len(elsewhere) < self.instances - 1 and not has_failed_pod:
            return []
        return [name for name in elsewhere if not self.pool.is_cordoned(node_of(ready[name]))]

    def _patch(self, name, metadata):
        path, body = self.pool.path("pods", name), {"metadata": metadata}
        how = {"identity": self._identity, "content_type": MERGE_PATCH}
        return self.pool.cluster.api("PATCH", path, body, **how).ok
