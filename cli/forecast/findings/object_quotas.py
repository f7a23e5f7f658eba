"""The ResourceQuotas that reject the objects that Usher creates in a drain."""

from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.objects.hold_storage import HOLD_COUNT
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.object_quotas import (
    EVICTION_COUNTS,
    find_shortages,
    gate_shortages,
    shortages_by_pod,
)
from cli.forecast.prediction.pods import PodForecast

_CONFIG_MAP_COUNTS: Final = ("configmaps", "count/configmaps")
FINDINGS: Final = Findings()


@FINDINGS.problem("eviction-quota", explains_hang=True)
def _rejected_evictions(forecast: Forecast) -> Iterator[Occurrence]:
    """A ResourceQuota has too little room for the EvictionRequests or Evictions of a drain.

    Remedy: Raise or remove the quota's entry that the report names.
    """
    shortages = gate_shortages(forecast.state, forecast.evictions)
    for each in forecast.evictions:
        for shortage in shortages.get(each.pod.key, ()):
            message = f"may block the drain, because {shortage.cause}"
            yield Occurrence(each.subject, message, shortage.remedy)


@FINDINGS.note("object-quota")
def _rejected_objects(forecast: Forecast) -> Iterator[Occurrence]:
    """A ResourceQuota may stop `usher drain`, the `atMost` timeout of a hold, or surge.

    It leaves too little room for EvictionRequests, Evictions, EvictionHolds or surge's ConfigMap.

    Remedy: Raise or remove the quota's entry that the report names.
    """
    state, evictions = forecast.state, forecast.evictions

    def needs_hold(each: PodForecast) -> bool:
        is_new = each.pod.metadata.uid not in state.context.holds
        return bool(each.result.wait.limit) and is_new and not each.storage_fault

    reported = {key.namespace for key in gate_shortages(state, evictions)}
    others = [each for each in evictions if each.pod.metadata.namespace not in reported]
    requests = shortages_by_pod(state, others, EVICTION_COUNTS, lambda _: True)
    holds = shortages_by_pod(state, evictions, (HOLD_COUNT,), needs_hold)
    own = (each for each in state.quotas if each.metadata.namespace == state.own_namespace)
    config_maps = list(find_shortages(own, _CONFIG_MAP_COUNTS, 1))
    for each in evictions:
        effects = {
            "may block 'usher drain'": requests.get(each.pod.key, []),
            "may be held before its limit starts to run": holds.get(each.pod.key, []),
            f"cannot surge unless surge already has its ConfigMap in {state.own_namespace}": (
                config_maps if each.has_surge else []
            ),
        }
        for effect, shortages in effects.items():
            for shortage in shortages:
                message = f"{effect}, because {shortage.cause}"
                yield Occurrence(each.subject, message, shortage.remedy)
