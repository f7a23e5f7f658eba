"""An imitation of KEDA's operator, without its scalers.

Source: controllers/keda/hpa.go, controllers/keda/scaledobject_controller.go and
pkg/scaling/executor/scale_scaledobjects.go of KEDA 2.20.
"""

from copy import deepcopy

from tests.fakes.programs.metrics_server import autoscaler_spec

API_VERSION = "keda.sh/v1alpha1"
PAUSED = "autoscaling.keda.sh/paused"
PAUSED_REPLICAS = "autoscaling.keda.sh/paused-replicas"
PAUSED_SCALE_IN = "autoscaling.keda.sh/paused-scale-in"
PAUSED_SCALE_OUT = "autoscaling.keda.sh/paused-scale-out"
HPA_NAME = "keda-hpa-web"

_SPEC_SCHEMA = {
    "type": "object",
    "x-kubernetes-preserve-unknown-fields": True,
    "properties": {
        "minReplicaCount": {"type": "integer", "minimum": 0},
        "maxReplicaCount": {"type": "integer", "minimum": 1, "default": 100},
    },
    "x-kubernetes-validations": [
        {"rule": "!has(self.minReplicaCount) || self.minReplicaCount <= self.maxReplicaCount"}
    ],
}
DEFINITION = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "scaledobjects.keda.sh"},
    "spec": {
        "group": "keda.sh",
        "scope": "Namespaced",
        "names": {"plural": "scaledobjects", "kind": "ScaledObject"},
        "versions": [
            {
                "name": "v1alpha1",
                "served": True,
                "storage": True,
                "schema": {
                    "openAPIV3Schema": {"type": "object", "properties": {"spec": _SPEC_SCHEMA}}
                },
            }
        ],
    },
}


def scaled_object(annotations=None, **spec):
    """A ScaledObject for the Deployment ``web``."""
    return {
        "apiVersion": API_VERSION,
        "kind": "ScaledObject",
        "metadata": {"name": "web", "annotations": annotations or {}},
        "spec": {"scaleTargetRef": {"name": "web"}, **spec},
    }


def _is_paused(annotations):
    return PAUSED_REPLICAS in annotations or annotations.get(PAUSED) == "true"


def desired_autoscaler(scaled):
    """Return the HPA that KEDA maintains, or None while the ScaledObject is paused."""
    metadata, counts = scaled["metadata"], scaled["spec"]
    annotations = metadata.get("annotations", {})
    if _is_paused(annotations):
        return None
    minimum, maximum = counts.get("minReplicaCount") or 1, counts.get("maxReplicaCount", 100)
    spec = autoscaler_spec("web", minimum, maximum)
    spec |= deepcopy(counts.get("advanced", {}).get("horizontalPodAutoscalerConfig", {}))
    for annotation, direction in ((PAUSED_SCALE_IN, "scaleDown"), (PAUSED_SCALE_OUT, "scaleUp")):
        if annotations.get(annotation) == "true":
            spec.setdefault("behavior", {}).setdefault(direction, {})["selectPolicy"] = "Disabled"
    owner = {"apiVersion": API_VERSION, "kind": "ScaledObject", "controller": True}
    owner |= {"name": metadata["name"], "uid": metadata["uid"]}
    return {"metadata": {"name": HPA_NAME, "ownerReferences": [owner]}, "spec": spec}


def replicas_while_inactive(scaled, replicas):
    """Return the replica count that KEDA sets once no trigger has been active for the cooldown."""
    counts = scaled["spec"]
    if _is_paused(scaled["metadata"].get("annotations", {})):
        return replicas
    if "idleReplicaCount" in counts:
        return min(replicas, counts["idleReplicaCount"])
    minimum = counts.get("minReplicaCount", 0)
    return max(replicas, minimum) if minimum else 0
