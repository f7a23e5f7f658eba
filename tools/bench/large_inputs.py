"""Generate inputs that are too large to commit."""

import json

from rules.model.api import API_VERSION


def pod(number, padding=0):
    uid = f"{number:08x}-0000-4000-8000-000000000000"
    metadata = {"name": f"db-{number}", "namespace": "shop", "uid": uid}
    spec = {"containers": [{"name": "db", "image": "db", "args": ["x" * padding]}]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def dump(evictions, pods=0, padding=0):
    """A List of pods, of which the first ``evictions`` have a request and an Eviction."""
    items = [pod(number, padding) for number in range(pods or evictions)]
    for each in items[:evictions]:
        name, uid = each["metadata"]["name"], each["metadata"]["uid"]
        for kind, prefix, spec in (
            ("EvictionRequest", "drain", {"requester": "acme.io/drain", "intent": "Eviction"}),
            ("Eviction", "pod-1", {}),
        ):
            metadata = {"name": f"{prefix}-{name}", "namespace": "shop", "uid": f"{prefix}-{uid}"}
            target = {"target": {"pod": {"name": name, "uid": uid}}}
            items.append(
                {
                    "apiVersion": API_VERSION,
                    "kind": kind,
                    "metadata": metadata,
                    "spec": spec | target,
                }
            )
    return json.dumps({"apiVersion": "v1", "kind": "List", "items": items})
