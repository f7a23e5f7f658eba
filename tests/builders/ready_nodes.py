"""Ready nodes in zones, for the outages of ``usher nodes --simulate``."""

from typing import Any


def node(zone: str, name: str, **labels: str) -> dict[str, Any]:
    ready = {"type": "Ready", "status": "True", "lastTransitionTime": "2026-07-01T10:00:00Z"}
    known = {"topology.kubernetes.io/region": "eu-1", "topology.kubernetes.io/zone": zone}
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": f"{zone}-{name}", "labels": known | labels},
        "status": {"conditions": [ready]},
    }
