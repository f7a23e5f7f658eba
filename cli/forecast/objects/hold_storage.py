"""Find out whether Usher can store a pod's EvictionHold. Without one, no limit runs. No I/O."""

from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from cli.forecast.objects.quotas import ResourceQuota
from cluster.resources import Resource

QUOTAS: Final = Resource("", "v1", "resourcequotas")
APPLY_CRDS: Final = "apply the chart with crds.enabled=true, or the output of 'usher crds'"
SCHEMA_PATH: Final = "/openapi/v3/apis/usher.dev/v1alpha1"
"""Every user may read it by default, unlike the CRD."""
HOLD_COUNT: Final = "count/evictionholds.usher.dev"
REQUEST_COUNT: Final = "count/evictionrequests.lifecycle.k8s.io"


class StorageFault(NamedTuple):
    cause: str
    remedy: str


class HoldStorage(NamedTuple):
    is_served: bool = True
    full_quotas: Mapping[str, str] = {}
    """By namespace, the name of a ResourceQuota that admits no further EvictionHold."""
    is_outdated: bool = False
    """Whether the API server would drop the field that lets a pod go last."""

    def fault_in(self, namespace: str) -> StorageFault | None:
        """Return why a new EvictionHold in ``namespace`` would be rejected, or None."""
        if not self.is_served:
            return StorageFault("the CRD evictionholds.usher.dev is not installed", APPLY_CRDS)
        if quota := self.full_quotas.get(namespace):
            cause = f"the ResourceQuota {quota} admits no further EvictionHold"
            return StorageFault(cause, f"raise or remove its {HOLD_COUNT}")
        return None


def is_schema_outdated(openapi: Mapping[str, Any]) -> bool:
    """Whether the EvictionHold is published without ``status.workload.last``."""
    schema = openapi.get("components", {}).get("schemas", {}).get("dev.usher.v1alpha1.EvictionHold")
    if schema is None:
        return False
    for name in ("status", "workload", "last"):
        schema = schema.get("properties", {}).get(name, {})
    return not schema


def find_full_quotas(quotas: Iterable[ResourceQuota], entry: str = HOLD_COUNT) -> dict[str, str]:
    """Return, by namespace, the name of a quota whose ``entry`` is used up."""
    full = (each for each in quotas if entry in each.status.hard and each.room(entry) <= 0)
    return {each.metadata.namespace: each.metadata.name for each in full}
