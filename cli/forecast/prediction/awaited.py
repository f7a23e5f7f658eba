"""Find the pods whose replacements a drain waits for. No I/O."""

from collections import defaultdict

from cli.forecast.objects.pdb_index import pdb_key
from cli.forecast.prediction.delays import delayed_pods
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.pods import PodForecast, is_kept_by_pdb
from cluster.key import Key


def awaited_pods(forecast: Forecast) -> dict[Key, PodForecast]:
    """Return the pods for whose replacements a PDB, ``keepAvailable`` or surge holds the drain."""
    context, is_pool = forecast.state.context, bool(forecast.selection)
    found = list(delayed_pods(forecast.evictions, forecast.state, is_pool=is_pool))
    sharing_pdb = defaultdict[tuple[Key, str], list[PodForecast]](list)
    for each in forecast.evictions:
        if each.has_surge and not context.surge_gives_up_early(each.pod.workload_key):
            found.append(each)
        if each.waits_for_replacements and not each.pod.is_unready:
            drain = "" if is_pool else each.pod.spec.node_name
            for pdb in each.result.budgets:
                sharing_pdb[pdb_key(pdb), drain].append(each)
    for pods in filter(is_kept_by_pdb, sharing_pdb.values()):
        found += pods
    return {each.pod.key: each for each in found}
