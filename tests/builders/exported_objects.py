"""EvictionRequests and Evictions for ``usher export`` and ``usher restore``."""

from collections.abc import Mapping
from typing import Any, Final

UID: Final = "11111111-2222-3333-4444-555555555555"
API_VERSION: Final = "lifecycle.k8s.io/v1alpha1"
TIMESTAMP: Final = "2026-07-01T12:00:00Z"


def request(
    name: str, *conditions: Mapping[str, str], intent: str = "Eviction", **metadata: Any
) -> dict[str, Any]:
    return {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": {
            "name": name,
            "namespace": "db",
            "uid": f"uid-of-{name}",
            "generation": 2,
            "creationTimestamp": TIMESTAMP,
            **metadata,
        },
        "spec": {
            "target": {"pod": {"name": "web-0", "uid": UID}},
            "requester": "drain.acme.io/nodes",
            "intent": intent,
        },
        "status": {"observedGeneration": 2, "conditions": list(conditions)},
    }


def eviction(
    *conditions: Mapping[str, str], uid: str = UID, states: Mapping[str, str] | None = None
) -> dict[str, Any]:
    responders = [{"name": n, "priority": 9, "state": s} for n, s in (states or {}).items()]
    return {
        "apiVersion": API_VERSION,
        "kind": "Eviction",
        "metadata": {"name": "pod-3-web-0", "namespace": "db"},
        "spec": {"target": {"pod": {"name": "web-0", "uid": uid}}},
        "status": {"conditions": list(conditions), "targetResponders": responders},
    }
