"""A dump for ``usher nodes``: sixty nodes in three zones, some of them failed, and their pods."""

import json
from typing import Any, Final

NOW: Final = ("--now", "2026-07-01T12:00:00Z")
FAILED: Final = {"a": 12, "b": 1, "c": 0}
EXISTS: Final = {"operator": "Exists", "tolerationSeconds": 300}


def node(zone: str, number: int) -> dict[str, Any]:
    status = "Unknown" if number < FAILED[zone] else "True"
    ready = {"type": "Ready", "status": status, "lastTransitionTime": "2026-07-01T11:50:00Z"}
    labels = {"topology.kubernetes.io/region": "eu-1", "topology.kubernetes.io/zone": zone}
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": f"{zone}-{number:02}", "labels": labels},
        "status": {"conditions": [ready]},
    }


def pods(of: dict[str, Any]) -> list[dict[str, Any]]:
    """Two that leave after 300 seconds, and one that stays."""
    name = of["metadata"]["name"]
    return [
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {
                "name": f"{name}-{number}",
                "namespace": "default",
                "uid": f"{name}-{number}",
            },
            "spec": {"nodeName": name, "tolerations": [tolerates]},
            "status": {"phase": "Running"},
        }
        for number, tolerates in enumerate([EXISTS, EXISTS, {"operator": "Exists"}])
    ]


NODES: Final = [node(zone, number) for zone in FAILED for number in range(20)]
PODS: Final = [item for of in NODES for item in pods(of)]


def dump(items: list[dict[str, Any]], kind: str = "List") -> str:
    return json.dumps({"apiVersion": "v1", "kind": kind, "items": items})
