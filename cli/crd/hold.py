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
        "phase": "Waiting: a policy holds the pod, or Usher would deny its replacement. "
        "Responding: the pod waits for its responders, or for its PDB before they start. It also "
        "has the EvictionRequest gate-POD_UID, whose intent is Withdrawn while it waits for the "
        "PDB. Released: Usher no longer delays the eviction, but if a PDB refuses it, a policy can "
        "hold the pod again. Abandoned: the drain has stopped, and atMost keeps counting. Gone: "
        "the pod is terminating, has finished or has been deleted.",
        "reason": "Why the hold is in this phase.",
        "limitTime": "When the policies stop holding the pod at the latest.",
        "expired": "Whether that limit has released the pod.",
        "clocks": "The times from which the limits count.",
        "lastCallTime": "The last recorded eviction attempt. An open request and a disabled "
        "scale-down count as attempts. They are recorded at least every 5 minutes.",
        "lastCaller": "The user who made the last recorded eviction attempt.",
        "callers": "The last recorded attempt of each user, by a digest of the name. The key pause "
        "has the time until which the node's scale-down was disabled.",
        "requested": "Whether an EvictionRequest stands for the caller, who need not retry.",
        "cordoned": "Whether the node was cordoned at an attempt of this drain.",
        "autoscaler": "Whether cluster-autoscaler was draining the node at that attempt.",
        "deferred": "Whether Usher has disabled cluster-autoscaler's scale-down for this pod.",
        "nodeNotReadyTime": "Since when the pod's node has not been ready.",
        "probePassedTime": "When until.httpGet last answered 200 while the pod was the next of its "
        "workload to go.",
        "probeProblem": "Why until.httpGet is not met.",
        "workload": "What the controller has decided for keepAvailable.",
    },
    WorkloadStatus: {
        "": "How keepAvailable protects the pod's workload.",
        "name": "The workload's kind and name.",
        "protection": "Turns, Surge, PodDisruptionBudget or None. It is GoesLast while a pod that "
        "can return only to its node waits for the other pods there.",
        "turnTime": "When the workload could last spare this pod. That is valid for 10 seconds.",
        "size": "The workload's pods at turnTime. After the eviction, the pod counts as "
        "unavailable until there are this many again, or as many as their owner wants.",
        "problem": "Why the workload cannot spare the pod. While this is set, turnTime allows no "
        "eviction.",
        "ready": "The workload's ready pods at turnTime, or else the most during this wait. After "
        "turnTime, the pod counts as unavailable until there are this many again.",
        "last": "Set if the pod is evicted last, because its eviction can take its workload down, "
        "or because it can return only to its node.",
    },
    LastPlace: {
        "": "What a pod that is evicted last on its node waits for.",
        "after": "The namespace and name of the held pod with the latest limit, or only its UID "
        "if it is in another namespace. It is empty while the drain's first evictions arrive.",
        "limitTime": "When that wait ends at the latest.",
    },
    Clocks: {
        "": "The pod's timeouts. They all restart after two hours without an eviction attempt.",
        "startTime": "When the first timeout started. controller.waitLimit counts from here.",
        "attemptTime": "When the current drain began. For until.httpGet and keepAvailable, "
        "controller.waitLimit counts from here.",
        "startedBy": "The user or requester that started the first timeout.",
        "policies": "When each policy's atMost starts, for each kind of condition that it has.",
    },
    PolicyClock: {
        "": "One policy's atMost timeout.",
        "policy": "The policy's kind and name.",
        "condition": "Time, Work, Probe or Availability.",
        "startTime": "It is in the future while another policy holds the pod by an earlier kind.",
        "startedBy": "The user or requester that started it.",
        "metTime": "Since when the condition has been met. until.httpGet counts as met until it "
        "fails.",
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
