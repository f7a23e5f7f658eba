"""The availability model's API objects, extended to any resource and to a scene's policies."""

import json
import random
from collections import defaultdict

from tests.builders import served_objects
from tests.fakes.gate_cluster import FAILOVER
from tests.fakes.hold_cluster import instant
from tests.gate.model.availability_api import ClusterApi

_RESPONDERS = {"usher.dev/eviction-responders": json.dumps([{"name": FAILOVER, "priority": 9000}])}


class Storage(ClusterApi):
    def __init__(self, cluster, waits):
        """``waits`` has the ``wait`` of each workload's policy, by the workload's name."""
        self._waits = waits
        super().__init__(random.Random(0), cluster)
        self._known = defaultdict(dict, self._known)
        self._events = defaultdict(list, self._events)
        self.store.stored = defaultdict(dict, self.store.stored)
        self.watches = []
        self.changed = self._wake_watches
        labels = {"kubernetes.io/metadata.name": served_objects.NAMESPACE}
        self.save("namespaces", {"metadata": {"name": served_objects.NAMESPACE, "labels": labels}})

    def add_policies(self, app, _waits):
        super().add_policies(app, [self._waits[app]] if app in self._waits else [])

    def add_node(self, name):
        super().add_node(name)
        with self.change("nodes", name) as store:
            ready = {"type": "Ready", "status": "True"}
            store.stored["nodes"][name]["status"] = {"conditions": [ready]}

    def put(self, resource, name, **parts):
        identity = {
            "name": name,
            "namespace": served_objects.NAMESPACE,
            "uid": f"{resource}-{name}",
        }
        super().put(resource, name, **parts | {"metadata": identity | parts.get("metadata", {})})

    def _annotations_of(self, uid):
        declared = _RESPONDERS if self.model_pod(uid).spec.has_responder else {}
        return declared | super()._annotations_of(uid)

    def listed(self, resource):
        return [document for _, document in self._known[resource].values()]

    def lookup(self, resource, namespace, name):
        if resource in ("persistentvolumeclaims", "persistentvolumes"):
            return {"metadata": {"name": name}} | self.find(resource, name)
        _, document = self._known[resource].get(name, (b"", None))
        if document and document["metadata"].get("namespace", "") == namespace:
            return document
        return None

    def model_pod(self, uid):
        return self._pods[uid]

    def with_system_fields(self, new, old):
        """Return ``new`` with the metadata that only the API server sets."""
        if old is None:
            created = f"{instant(self.seconds):%Y-%m-%dT%H:%M:%SZ}"
            fields = {"uid": served_objects.uid(self.version), "creationTimestamp": created}
            generation = 1
        else:
            kept = ("uid", "creationTimestamp", "resourceVersion")
            fields = {key: value for key, value in old["metadata"].items() if key in kept}
            generation = old["metadata"].get("generation", 1)
            if new.get("spec") != old.get("spec"):
                generation += 1
        return new | {"metadata": new["metadata"] | fields | {"generation": generation}}

    def save(self, resource, document):
        metadata = {"uid": served_objects.uid(self.version)} | document["metadata"]
        metadata.pop("resourceVersion", None)
        name = metadata["name"]
        with self.change(resource, name) as store:
            store.stored[resource][name] = document | {"metadata": metadata}
        return self.lookup(resource, metadata.get("namespace", ""), name)

    def remove(self, resource, name):
        with self.change(resource, name) as store:
            del store.stored[resource][name]

    def _wake_watches(self, resource, _before, _after):
        for watch in self.watches:
            if watch.request.resource == resource:
                watch.wake()
