"""The field descriptions and printer columns of the EvictionHold CRD."""

from collections.abc import Mapping
from typing import Final

from cli.crd.columns import AGE_COLUMN, column
from rules.model.api import ApiType
from rules.model.hold_record import (
    RELEASE_ANNOTATION,
    Clocks,
    EvictionHold,
    HoldSpec,
    HoldStatus,
    LastPlace,
    PolicyClock,
    WorkloadStatus,
)

HOLD_DESCRIPTIONS: Final[Mapping[type[ApiType], Mapping[str, str]]] = {
    EvictionHold: {
        "": "Usher's record of a pod whose eviction it delays, named after the pod's UID. Only "
        f"Usher writes it. The annotation {RELEASE_ANNOTATION}=true overrides the hold.",
        "apiVersion": "The API group and version, usher.dev/v1alpha1.",
        "kind": "Always EvictionHold.",
    },
    HoldSpec: {"": "The held pod.", "pod": "Its name and UID.", "node": "The name of its node."},
    HoldStatus: {
        "": "The state of the hold.",
        "phase": "Waiting for a policy, Responding, Released, Abandoned or Gone.",
        "reason": "Why the hold is in this phase.",
        "limitTime": "When the policies stop holding the pod at the latest.",
        "expired": "Whether that limit has released the pod.",
        "clocks": "The times from which the limits count.",
        "lastCallTime": "The last recorded call. An open request and a paused scale-down count as "
        "calls. They are recorded at least every 5 minutes.",
        "lastCaller": "The user who made the last recorded pods/eviction call.",
        "callers": "The last recorded call of each user, by a digest of the name. The key pause "
        "has the end of a paused scale-down.",
        "requested": "Whether an EvictionRequest stands for the caller, who need not retry.",
        "cordoned": "Whether the node was cordoned at a call of this drain.",
        "autoscaler": "Whether cluster-autoscaler was draining the node at that call.",
        "deferred": "Whether Usher has paused cluster-autoscaler's scale-down for this pod.",
        "nodeNotReadyTime": "Since when the pod's node has not been ready.",
        "probePassedTime": "When the pod last answered 200 while it had its workload's turn.",
        "probeProblem": "Why until.httpGet is not met.",
        "workload": "What the controller has decided for keepAvailable.",
    },
    WorkloadStatus: {
        "": "How keepAvailable protects the pod's workload.",
        "name": "The workload's kind and name.",
        "protection": "Turns, Surge, PodDisruptionBudget or None. It is GoesLast while a pod that "
        "can return only to its node waits for the other pods there.",
        "turnTime": "When the workload could last spare this pod. A turn lasts 10 seconds.",
        "size": "The workload's pods at that turn. After the eviction, the pod counts as "
        "unavailable until there are this many again, or as many as their owner wants.",
        "problem": "Why the pod has no turn. While this is set, turnTime allows no eviction.",
        "ready": "The workload's ready pods at that turn, or else the most during this wait. "
        "After a turn, the pod's place stays taken until there are this many again.",
        "last": "Set if the pod goes last, because its eviction can take its workload down, or "
        "because it can return only to its node.",
    },
    LastPlace: {
        "": "What a pod that goes last on its node waits for.",
        "after": "The namespace and name of the held pod with the latest limit, or only its UID "
        "if it is in another namespace. It is empty while the drain's first calls arrive.",
        "limitTime": "When that wait ends at the latest.",
    },
    Clocks: {
        "": "The pod's clocks. They are all reset after two hours without a call.",
        "startTime": "When the first clock started. The administrator's cap counts from here.",
        "attemptTime": "When the current drain began. For probes and keepAvailable, the cap "
        "counts from here.",
        "startedBy": "The user or requester that started the first clock.",
        "policies": "When each policy's atMost starts, for each kind of condition that it has.",
    },
    PolicyClock: {
        "": "One policy's clock.",
        "policy": "The policy's kind and name.",
        "condition": "Time, Work, Probe or Availability.",
        "startTime": "It is in the future while another policy holds the pod by an earlier kind.",
        "startedBy": "The user or requester that started it.",
        "metTime": "Since when the condition has been met. A probe counts as met until it fails.",
    },
}


HOLD_COLUMNS: Final = (
    column("Pod", ".spec.pod.name", "The held pod."),
    column("Node", ".spec.node", "Its node."),
    column("Phase", ".status.phase", "Waiting, Responding, Released, Abandoned or Gone."),
    # A column of the type date shows a time in the future as invalid.
    column("Limit", ".status.limitTime", "When the policies stop holding the pod at the latest."),
    column("Reason", ".status.reason", "Why the hold is in this phase."),
    AGE_COLUMN,
)
