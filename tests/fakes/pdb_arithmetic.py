"""Kubernetes' PDB arithmetic for the models. It uses none of Usher's code.

Source: pkg/controller/disruption and pkg/registry/core/pod/storage/eviction.go.
"""

import math


def budget_status(spec, *, replicas: int, selected: int, healthy: int):
    """``selected`` counts every pod that matches, finished and terminating ones too."""

    def scaled(value):
        return value if isinstance(value, int) else math.ceil(int(value[:-1]) * replicas / 100)

    expected = selected if isinstance(spec.get("minAvailable"), int) else replicas
    if "minAvailable" in spec:
        desired = scaled(spec["minAvailable"])
    else:
        desired = max(replicas - scaled(spec["maxUnavailable"]), 0)
    return {
        "currentHealthy": healthy,
        "desiredHealthy": desired,
        "disruptionsAllowed": max(healthy - desired, 0),
        "expectedPods": expected,
    }


def permits_eviction(spec, status, *, is_ready: bool) -> bool:
    if not is_ready and (
        spec.get("unhealthyPodEvictionPolicy") == "AlwaysAllow"
        or status["currentHealthy"] >= status["desiredHealthy"] > 0
    ):
        return True
    return status["disruptionsAllowed"] > 0
