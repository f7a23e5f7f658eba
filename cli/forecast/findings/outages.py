"""The workloads that go down although a policy selects them."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.findings.surge import ALLOW_SHARED_WRITES
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.outages import OutageRemedy, find_outages
from cli.forecast.prediction.pods import PodForecast
from cli.forecast.preflight.predicted_protection import keeps_available
from cli.forecast.preflight.surge_remedies import is_capped_by_autoscaler
from drain.disruption.surge import ObstacleReason
from rules.text.hazards import BEFORE_SURGE, IF_IT_CAN_RUN_TWICE

_REMEDIES: Final = {
    OutageRemedy.REPLICA: f"{IF_IT_CAN_RUN_TWICE}, run a second ready replica",
    OutageRemedy.PDB: "give it a PDB that keeps one pod",
    OutageRemedy.NODE: "add a node that its replacements fit",
    OutageRemedy.EVICTION: "follow the note never-evicted",
    OutageRemedy.ROOM: f"{IF_IT_CAN_RUN_TWICE}, raise the quota or add a node for a second pod",
}
"""The finding replacement-denied covers the outages that need another pod template."""
_ENABLE_SURGE: Final = f"{BEFORE_SURGE} set the chart value surge.enabled=true"
_KEEP_AVAILABLE: Final = "select it with a policy that sets wait.keepAvailable"
FINDINGS: Final = Findings()


@FINDINGS.problem("preventable-outage")
def _preventable_outages(forecast: Forecast) -> Iterator[Occurrence]:
    """A workload that a policy selects will have no ready pod for a time, and a remedy exists.

    Remedy: Take the step that the report names, such as enabling surge or adding a replica if the
    workload can run twice. To accept the outage, pass `--ignore preventable-outage=SUBJECT`. That
    is the remedy for a StatefulSet with one replica, whose second pod would start without its data.
    See docs/check.md#the-verdict.
    """
    if not forecast.state.does_gate_hold:
        return  # No policy applies, which is a problem of its own.
    selected = defaultdict[str, list[PodForecast]](list)
    for each in forecast.gated:
        if each.policies:
            selected[each.subject].append(each)
    outages = [each for each in find_outages(forecast) if each.subject in selected]
    to_accept = [each.subject for each in outages if each.remedy is OutageRemedy.ACCEPT]
    flags = " ".join(f"--ignore preventable-outage={subject}" for subject in to_accept)
    for outage in outages:
        if outage.remedy is OutageRemedy.ACCEPT:
            remedy = f"pass {flags} to accept the outage"
        else:
            remedy = _remedy(outage.remedy, selected[outage.subject], forecast)
        if remedy:
            message = "will have no ready pod for a time, although a policy selects it"
            yield Occurrence(outage.subject, message, remedy)


def _remedy(kind: OutageRemedy, pods: Sequence[PodForecast], forecast: Forecast) -> str:
    """Return "" if nothing keeps the workload up, or if another problem has the remedy."""
    pod = pods[0].pod
    if kind is OutageRemedy.POLICY:
        return _policy_remedy(pods, forecast)
    if kind is OutageRemedy.NODE:
        is_pinned = forecast.strandings[pod.key].shortage.need.is_pinned
        if is_pinned or forecast.selection:  # no-remaining-node covers selected nodes
            return ""
    obstacle = forecast.surge_obstacles.get(pod.workload_key)
    if obstacle and obstacle.reason is ObstacleReason.VOLUME_WITHOUT_CLAIM and pods[0].has_surge:
        return ALLOW_SHARED_WRITES
    if kind is OutageRemedy.REPLICA and is_capped_by_autoscaler(pod, forecast.state.context):
        return f"{IF_IT_CAN_RUN_TWICE}, give its autoscaler a maximum of 2, and use surge"
    return _REMEDIES.get(kind, "")


def _policy_remedy(pods: Sequence[PodForecast], forecast: Forecast) -> str:
    """Name the steps that are left. A pod that has been released has none."""
    is_single = len(forecast.replicas[pods[0].pod.workload_key]) == 1
    lacks_surge = is_single and not forecast.state.context.settings.has_surge
    if all(any(map(keeps_available, each.policies)) for each in pods):
        return _ENABLE_SURGE if lacks_surge else ""
    if lacks_surge:
        return f"{_ENABLE_SURGE}, and {_KEEP_AVAILABLE}"
    return f"{IF_IT_CAN_RUN_TWICE}, {_KEEP_AVAILABLE}" if is_single else _KEEP_AVAILABLE
