"""The objects of several namespaces, and their history. No workload controller runs."""

from bisect import bisect_right
from collections import defaultdict
from typing import NamedTuple

import msgspec

from tests.builders.served_objects import uid
from tests.fakes.hold_cluster import BEGIN, instant


def encode(document):
    """Encode JSON as Go does, which needs six bytes for each of three characters."""
    text = msgspec.json.encode(document)
    return text.replace(b"<", rb"\u003c").replace(b">", rb"\u003e").replace(b"&", rb"\u0026")


def timestamp(seconds=BEGIN):
    return f"{instant(seconds):%Y-%m-%dT%H:%M:%SZ}"


class Change(NamedTuple):
    version: int
    before: dict | None
    after: dict | None


class Storage:
    def __init__(self, clock):
        self.version = 1
        self.watches = defaultdict(list)
        self.history = defaultdict(list)
        self._clock = clock
        self._objects = defaultdict(lambda: defaultdict(dict))

    def listed(self, resource, namespace=""):
        by_namespace = self._objects[resource]
        namespaces = [namespace] if namespace else sorted(by_namespace)
        return [each for name in namespaces for each in by_namespace[name].values()]

    def lookup(self, resource, namespace, name):
        return self._objects[resource][namespace].get(name)

    def is_backstopped(self, _uid):
        """A held pod must stay without the help of the chart's admission policy."""
        return False

    def with_system_fields(self, new, old):
        """Return ``new`` with the metadata that only the API server sets."""
        if old is None:
            created = timestamp(self._clock())
            fields = {"uid": uid(self.version), "creationTimestamp": created, "generation": 1}
        else:
            kept = ("uid", "creationTimestamp", "resourceVersion", "generation")
            fields = {key: old["metadata"][key] for key in kept}
            if new.get("spec") != old.get("spec"):
                fields["generation"] += 1
        return new | {"metadata": new["metadata"] | fields}

    def save(self, resource, document):
        metadata = document["metadata"]
        objects = self._objects[resource][metadata.get("namespace", "")]
        before = objects.get(metadata["name"])
        if before == document:
            return before
        after = objects[metadata["name"]] = self._with_next_version(document)
        self._record(resource, before, after)
        return after

    def remove(self, resource, namespace, name):
        before = self._objects[resource][namespace].pop(name)
        self._record(resource, self._with_next_version(before), None)

    def changes_after(self, resource, version):
        changes = self.history[resource]
        return changes[bisect_right(changes, version, key=lambda each: each.version) :]

    def _with_next_version(self, document):
        self.version += 1
        metadata = document["metadata"] | {"resourceVersion": str(self.version)}
        return document | {"metadata": metadata}

    def _record(self, resource, before, after):
        self.history[resource].append(Change(self.version, before, after))
        for watch in self.watches[resource]:
            watch.wake()
