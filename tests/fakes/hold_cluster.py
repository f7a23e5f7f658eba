"""A simulated cluster for holds: nodes, pods and their policies, in virtual time."""

from datetime import timedelta

from cluster.failures import Conflict
from cluster.resources import NODES
from rules.text.times import format_time, parse_time
from tests.builders.served_objects import NAMESPACE
from tests.fakes.api_server import PODS
from tests.fakes.api_store import START
from tests.fakes.gate_cluster import merged
from tests.fakes.lagging_watch import CONTROLLER
from tests.fakes.stateful_set_cluster import HOLDS, POLICIES, GateLink, StatefulWorld, is_running

BEGIN = 1080
"""When the models' drains begin, in virtual seconds. It is a full minute, as windows need."""
TO_BE_DELETED = {"key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"}
CANDIDATE = {"key": "DeletionCandidateOfClusterAutoscaler", "effect": "PreferNoSchedule"}
PAUSE_TAINT = {"key": "usher.dev/scale-down-paused", "effect": "PreferNoSchedule"}
DISABLED = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
OWNER = "usher.dev/scale-down-disabled"


def instant(seconds):
    return START + timedelta(seconds=seconds)


def seconds_of(text):
    return (parse_time(text) - START).total_seconds()


class HoldWorld(StatefulWorld):
    def __init__(self, chance):
        super().__init__(chance, 0, None)
        self._known[NODES.name], self._events[NODES.name] = {}, []
        self.store.stored[NODES.name] = {}

    def find(self, resource, name):
        return super(StatefulWorld, self).find(resource, name)

    def add_pod(self, name, waits, **metadata):
        """Run a busy pod on a node of its name, with a policy for each wait. Return its UID."""
        self.add_node(name)
        self.add_policies(name, waits)
        return self.run_pod(name, name, name, **metadata)

    def add_node(self, name):
        with self.change(NODES.name, name) as store:
            node = {"metadata": {"name": name, "uid": f"node-{name}", "generation": 1}, "spec": {}}
            store.stored[NODES.name][name] = node

    def has_node(self, name):
        return name in self.store.stored[NODES.name]

    def remove_node(self, name):
        with self.change(NODES.name, name) as store:
            del store.stored[NODES.name][name]

    def add_policies(self, app, waits):
        for number, wait in enumerate(waits):
            spec = {"podSelector": {"matchLabels": {"app": app}}, "wait": wait}
            self.put(POLICIES, f"{app}-{number}", spec=spec)

    def run_pod(self, name, node, app, responders=(), *, is_ready=True, **metadata):
        """Run a busy pod, and return its UID."""
        with self.change(PODS, name) as store:
            ports = [{"name": "c", "ports": [{"containerPort": 80}]}]
            store.create_pod(name, responders, nodeName=node, containers=ports)
            pod = store.pods[name]
            pod["metadata"] |= {"labels": {"app": app}, "creationTimestamp": format_time(START)}
            pod["metadata"] |= metadata
            ready = [{"type": "Ready", "status": str(is_ready)}]
            pod["status"] = {"phase": "Running", "conditions": ready, "podIP": name}
            self.set_busy(name, is_busy=True)
        return pod["metadata"]["uid"]

    def pods_on(self, node):
        pods = self.store.pods.items()
        return [name for name, pod in pods if pod["spec"]["nodeName"] == node and is_running(pod)]

    def put(self, resource, name, **parts):
        metadata = {"name": name, "namespace": NAMESPACE, "uid": f"{resource}-{name}"}
        with self.change(resource, name) as store:
            store.stored[resource][name] = {"metadata": metadata, **parts}

    def set_busy(self, name, *, is_busy):
        value = str(is_busy).lower()
        with self.change(PODS, name) as store:
            if pod := store.pods.get(name):
                pod["metadata"]["labels"]["busy"] = value
                pod["metadata"]["annotations"] = {"karpenter.sh/do-not-disrupt": value}

    def hold_status(self, uid):
        return self.store.stored[HOLDS].get(uid, {}).get("status", {})

    def override(self, uid):
        """Annotate the pod's record, and return whether it has one."""
        with self.change(HOLDS, uid) as store:
            if hold := store.stored[HOLDS].get(uid):
                hold["metadata"]["annotations"] = {"usher.dev/release": "true"}
        return hold is not None

    def patch_node(self, name, patch):
        metadata = dict(patch.get("metadata", {}))
        version = self.find(NODES.name, name)["metadata"]["resourceVersion"]
        if metadata.pop("resourceVersion", version) != version:
            raise Conflict("the object has been modified")
        with self.change(NODES.name, name) as store:
            nodes = store.stored[NODES.name]
            nodes[name] = merged(nodes[name], patch | {"metadata": metadata})
        return self.find(NODES.name, name)

    def cordon(self, name, *, is_cordoned=True):
        self.patch_node(name, {"spec": {"unschedulable": is_cordoned}})

    def taints(self, name):
        return self.find(NODES.name, name)["spec"].get("taints", [])

    def set_taint(self, name, taint, *, is_set):
        taints = self.taints(name)
        if (taint in taints) != is_set:
            changed = [*taints, taint] if is_set else [each for each in taints if each != taint]
            self.patch_node(name, {"spec": {"taints": changed}})

    def mark_for_deletion(self, name, *, is_marked=True):
        self.set_taint(name, TO_BE_DELETED, is_set=is_marked)

    def annotations(self, name):
        return self.find(NODES.name, name)["metadata"].get("annotations", {})

    def is_disabled(self, name):
        """Whether cluster-autoscaler skips the node."""
        return self.annotations(name).get(DISABLED) == "true"

    def is_schedulable(self, name):
        """Whether the node is neither cordoned nor tainted, not even with PreferNoSchedule."""
        spec = self.find(NODES.name, name)["spec"]
        return not (spec.get("unschedulable") or spec.get("taints"))


class NodeLink(GateLink):
    """Also patches nodes. Their annotations have no field managers, as after a restore."""

    process = CONTROLLER

    async def merge(self, resource, key, patch, **options):
        if resource == NODES:
            return await self._call(lambda: self._world.patch_node(key.name, patch))
        return await super().merge(resource, key, patch, **options)

    async def apply(self, resource, key, document, **options):
        if resource == NODES:
            return await self.merge(resource, key, {"metadata": document["metadata"]})
        return await super().apply(resource, key, document, **options)
