"""The pods that count on surge, and will or may get no replacement from it."""

import re
from collections.abc import Iterator
from typing import Final

from cli.forecast.finding import Findings, Occurrence
from cli.forecast.prediction.forecast import Forecast
from cli.forecast.prediction.platforms import KARPENTER
from cli.forecast.preflight.workloads import can_add_replica
from drain.disruption.surge import ObstacleReason, SurgeFacts, find_surge_obstacle
from drain.disruption.workload_protection import can_surge
from rules.model.policies import SURGE_LABEL, SURGE_RESPONDER
from rules.text.hazards import IF_IT_CAN_RUN_TWICE, RESTARTS

ALLOW_SHARED_WRITES: Final = (
    f"if two pods can safely write to its volume at once, add the label {SURGE_LABEL}=true to the "
    f"pod template {RESTARTS}"
)
_REMEDIES: Final = {
    ObstacleReason.VOLUME_WITHOUT_CLAIM: ALLOW_SHARED_WRITES,
    ObstacleReason.SHARED_VOLUME: (
        "if the storage supports it, add ReadWriteMany to the claim's PersistentVolume, and do not "
        "recreate the claim. Otherwise, let its pods go down together"
    ),
    ObstacleReason.QUOTA: f"{IF_IT_CAN_RUN_TWICE}, raise the quota before the drain",
    ObstacleReason.PLACEMENT: f"{IF_IT_CAN_RUN_TWICE}, add a node that fits a second pod",
    ObstacleReason.OWNER: f"{IF_IT_CAN_RUN_TWICE}, ask for a second replica in its owner's spec",
}
"""The verdict covers the other reasons."""
_KARPENTER_WITH_MARK: Final = (1, 12)
FINDINGS: Final = Findings()


@FINDINGS.problem("owned-autoscaler")
def _owned_autoscalers(forecast: Forecast) -> Iterator[Occurrence]:
    """Surge starts no replacement, because a controller other than KEDA owns the HPA.

    Remedy: If the Deployment can run twice, use a HorizontalPodAutoscaler that KEDA or no
    controller owns, or run at least two replicas without surge.
    """
    autoscalers = forecast.state.workload_objects.autoscalers_by_workload()
    for each in forecast.gated:
        pod, autoscaler = each.pod, autoscalers.get(each.pod.workload_key)
        if not (autoscaler and can_surge(pod.workload)):
            continue
        obstacle = find_surge_obstacle(SurgeFacts(autoscaler=autoscaler.metadata))
        if obstacle and (each.has_surge or SURGE_RESPONDER in pod.responders):
            remedy = f"{IF_IT_CAN_RUN_TWICE}, use an HPA that KEDA or no controller owns"
            if can_add_replica(pod, forecast.state.context):
                remedy += ", or run 2 or more replicas without surge"
            message = f"gets no replacement from surge, because {obstacle.message}"
            yield Occurrence(each.subject, message, remedy)


@FINDINGS.note("surge-obstacle", is_abridged=True, explains_hang=True)
def _missing_replacements(forecast: Forecast) -> Iterator[Occurrence]:
    """A quota, a scheduling constraint, a volume or an owner can keep a second pod from starting.

    Remedy: If the Deployment can run twice, raise the quota, add a node that fits a second pod, or
    ask for a second replica in its owner's spec. Replicas that share a volume need one that two
    nodes can mount: if the storage supports that, add `ReadWriteMany` to the PersistentVolume. Do
    not recreate the claim, which can delete its data. If two pods can safely write to a volume
    without a claim, such as a `hostPath` for logs, add the label `usher.dev/surge: "true"` to the
    pod template (restarts the pods).
    See docs/surge.md#when-surge-gives-up.
    """
    obstacles = forecast.surge_obstacles
    pods = [
        each for each in forecast.gated if each.has_surge and each.pod.workload_key in obstacles
    ]
    for each in sorted(pods, key=lambda each: not obstacles[each.pod.workload_key].is_certain):
        obstacle = obstacles[each.pod.workload_key]
        if remedy := _REMEDIES.get(obstacle.reason):
            verb = "gets" if obstacle.is_certain else "may get"
            message = f"{verb} no replacement from surge, because {obstacle.message}"
            yield Occurrence(each.subject, message, remedy)


def _old_karpenter_version(forecast: Forecast) -> str:
    """Read the labels that Karpenter's chart sets. Return "" for a new or an unknown version."""
    for deployment in forecast.state.deployments:
        labels = deployment.metadata.labels
        version = re.match(r"v?(\d+)\.(\d+)", labels.get("app.kubernetes.io/version", ""))
        is_karpenter = labels.get("app.kubernetes.io/name") == "karpenter"
        if is_karpenter and version and (int(version[1]), int(version[2])) < _KARPENTER_WITH_MARK:
            return version[0]
    return ""


@FINDINGS.note("old-karpenter")
def _ignored_marks(forecast: Forecast) -> Iterator[Occurrence]:
    """A Karpenter older than 1.12 launches extra nodes during a surge.

    The command reads the version label of Karpenter's Deployment.

    Remedy: Upgrade Karpenter to 1.12 or newer.
    See docs/drain-tools.md#karpenter.
    """
    if not (version := _old_karpenter_version(forecast)):
        return
    message = (
        f"may cost an extra node, because Karpenter {version} plans room for both its pod and "
        "surge's replacement. Karpenter then moves pods again to consolidate"
    )
    remedy = "upgrade Karpenter to {}.{} or newer".format(*_KARPENTER_WITH_MARK)
    for each in forecast.gated:
        if each.has_surge and KARPENTER in forecast.platforms.get(each.pod.spec.node_name, ()):
            yield Occurrence(each.subject, message, remedy)


@FINDINGS.note("lost-surge")
def _lost_surges(forecast: Forecast) -> Iterator[Occurrence]:
    """Surge has scaled a Deployment, and has lost its record, so an extra replica may stay.

    The record is lost if Usher's namespace is deleted during a surge.

    Remedy: Compare the replicas and the autoscaler's minimum with your manifests, and restore them.
    Scaling down deletes a pod despite its policies and PDB.
    See docs/surge.md#undo-a-surge-by-hand.
    """
    for namespace, name in forecast.state.lost_surges:
        yield Occurrence(
            f"{namespace}/Deployment/{name}",
            "may keep an extra replica, because surge has scaled it, and has lost its record",
            "compare its replicas and its autoscaler's minimum with your manifests. Scaling down "
            "deletes a pod despite its policies and PDB, so restore them only when all pods are "
            "ready (docs/surge.md#undo-a-surge-by-hand)",
        )
