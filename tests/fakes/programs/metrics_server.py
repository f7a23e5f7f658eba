"""A HorizontalPodAutoscaler, and a stand-in for metrics-server whose values the tests set."""

from datetime import UTC, datetime
from typing import Final

from tests.controller.add_ons.surge.bed import Shop
from tests.e2e.api import Object
from tests.e2e.cluster import Cluster
from tests.e2e.waiting import eventually

_GROUP: Final = "metrics.k8s.io"
_METRICS: Final = f"/apis/{_GROUP}/v1beta1"
_DEFINITION: Final = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {
        "name": f"pods.{_GROUP}",
        "annotations": {"api-approved.kubernetes.io": "unapproved, a stand-in for tests"},
    },
    "spec": {
        "group": _GROUP,
        "scope": "Namespaced",
        "names": {"plural": "pods", "kind": "PodMetrics"},
        "versions": [
            {
                "name": "v1beta1",
                "served": True,
                "storage": True,
                "schema": {
                    "openAPIV3Schema": {
                        "type": "object",
                        "x-kubernetes-preserve-unknown-fields": True,
                    }
                },
            }
        ],
    },
}
"""The resource metrics API as a CRD. A real metrics server would compute the stored values."""
QUICK_SCALE_DOWN: Final = {"scaleDown": {"stabilizationWindowSeconds": 1}}
"""An HPA's ``behavior`` with which only its minimum keeps it from deleting a replacement."""


def serve_metrics(cluster: Cluster) -> None:
    """Install the metrics API, and wait until it accepts values."""
    definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    answer = cluster.api("POST", definitions, _DEFINITION)
    assert answer.ok, answer.message
    eventually(lambda: cluster.api("GET", f"{_METRICS}/pods").ok, "metrics are served")


def autoscale(
    shop: Shop, name: str = "web", maximum: int = 3, behavior: Object | None = QUICK_SCALE_DOWN
) -> None:
    """Create an HPA that wants one pod as long as each pod is at half of its target usage."""
    spec = autoscaler_spec(name, 1, maximum) | {"behavior": behavior}
    document = {"metadata": {"name": name}, "spec": spec}
    shop.call("POST", shop.path("horizontalpodautoscalers"), document)


def autoscaler_spec(name: str, minimum: int, maximum: int) -> Object:
    target = {"type": "AverageValue", "averageValue": "100Mi"}
    return {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name},
        "minReplicas": minimum,
        "maxReplicas": maximum,
        "metrics": [{"type": "Resource", "resource": {"name": "memory", "target": target}}],
    }


def use_half(shop: Shop, pod: Object) -> None:
    """Report ``pod`` at half of its target usage."""
    report_memory(shop, pod, "50Mi")


def report_memory(shop: Shop, pod: Object, usage: str) -> None:
    metadata = {key: pod["metadata"][key] for key in ("name", "labels")}
    document = {
        "apiVersion": f"{_GROUP}/v1beta1",
        "kind": "PodMetrics",
        "metadata": metadata,
        "timestamp": datetime.now(UTC).isoformat(),
        "window": "30s",
        "containers": [{"name": "c", "usage": {"memory": usage}}],
    }
    shop.call("POST", f"{_METRICS}/namespaces/{shop.namespace}/pods", document)
