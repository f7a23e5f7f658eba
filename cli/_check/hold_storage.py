"""Find out whether Usher can store a pod's EvictionHold. Without one, no limit runs. No I/O."""

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from cluster.resources import Resource
from rules.api import ApiType, ObjectMeta

QUOTAS: Final = Resource("", "v1", "resourcequotas")
APPLY_CRDS: Final = "apply the chart with crds.enabled=true, or the output of 'usher crds'"
SCHEMA_PATH: Final = "/openapi/v3/apis/usher.dev/v1alpha1"
"""Every user may read it by default, unlike the CRD."""
_HOLD_COUNT: Final = "count/evictionholds.usher.dev"
_MULTIPLES: Final = {"": 1, "k": 1000, "M": 1_000_000, "Ki": 1024}
_match_count: Final = re.compile(r"(\d+)(|k|M|Ki)").fullmatch


class _QuotaStatus(ApiType):
    hard: dict[str, str] = {}
    used: dict[str, str] = {}


class ResourceQuota(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    status: _QuotaStatus = _QuotaStatus()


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
            cause = "the CRD evictionholds.usher.dev is not installed"
            remedy = APPLY_CRDS
        elif quota := self.full_quotas.get(namespace):
            cause = f"the ResourceQuota {quota} admits no further EvictionHold"
            remedy = f"raise or remove its {_HOLD_COUNT}"
        else:
            return None
        return StorageFault(cause, remedy)


def is_schema_outdated(openapi: Mapping[str, Any]) -> bool:
    """Whether the EvictionHold is published without ``status.workload.last``."""
    schema = openapi.get("components", {}).get("schemas", {}).get("dev.usher.v1alpha1.EvictionHold")
    if schema is None:
        return False
    for name in ("status", "workload", "last"):
        schema = schema.get("properties", {}).get(name, {})
    return not schema


def find_full_quotas(quotas: Iterable[ResourceQuota]) -> dict[str, str]:
    return {each.metadata.namespace: each.metadata.name for each in quotas if _is_full(each)}


def _is_full(quota: ResourceQuota) -> bool:
    hard = _parse_count(quota.status.hard.get(_HOLD_COUNT, ""))
    used = _parse_count(quota.status.used.get(_HOLD_COUNT, ""))
    # The API server also rejects writes until the quota controller has counted.
    return hard is not None and (used is None or used >= hard)


def _parse_count(quantity: str) -> int | None:
    """Parse a quantity such as ``1k``. Return None for one that is too large to be reached."""
    match = _match_count(quantity)
    return int(match[1]) * _MULTIPLES[match[2]] if match else None
