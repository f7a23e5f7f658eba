"""The field descriptions in the CRDs, shown by ``kubectl explain``."""

from collections.abc import Mapping
from typing import Final

from cli.crd.hold import HOLD_DESCRIPTIONS
from rules.constraints import RESERVED_PRIORITY_END
from rules.model.api import (
    EVICTOR,
    EVICTOR_PRIORITY,
    GROUP,
    MANAGING_PRIORITY,
    MAX_CONDITIONS,
    MAX_MESSAGE,
    MAX_POD_RESPONDERS,
    MAX_PRIORITY,
    VERSION,
    ApiType,
    Condition,
    Eviction,
    EvictionRequest,
    EvictionRequestSpec,
    EvictionRequestStatus,
    EvictionResponder,
    EvictionSpec,
    EvictionStatus,
    PodReference,
    Requester,
    ResponderStatus,
    Target,
    TargetResponder,
)
from rules.model.policies import (
    POLICY_API_VERSION,
    ClusterResponderPolicy,
    ClusterResponderPolicySpec,
    HttpGet,
    LabelRequirement,
    LabelSelector,
    MaintenanceWindow,
    PolicyStatus,
    ResponderPolicy,
    ResponderPolicySpec,
    WaitSpec,
    WaitUntil,
)
from rules.policy.conditions.table import CONDITIONS

_API_VERSION: Final = f"The version of the API: {GROUP}/{VERSION}."
_TARGET: Final = "The object to evict. Required and immutable."
_CONDITIONS: Final = (
    "TargetEvicted is True when the target is gone. Failed is True when the eviction ended "
    "without that. At most {limit} entries."
)
_OBSERVED_GENERATION: Final = (
    "The metadata.generation that this status describes. At least 1; never decreases and is never "
    "removed."
)
_INTENT: Final = (
    "Eviction requests the eviction; Withdrawn withdraws the request. When every requester of a "
    "target has withdrawn, the eviction is canceled."
)
_POLICY_SPEC: Final = {
    "": "The pods to select, and how to protect them.",
    "podSelector": "Selects pods by label; {} selects every pod. Required.",
    "responders": f"Responders to add to new pods, up to {MAX_POD_RESPONDERS} per pod. An entry "
    f"with the same name in the pod or in an earlier policy takes precedence.",
    "wait": "Delays the eviction of the selected pods, including those that already run.",
}
_KEY_FORM: Final = "of the form <domain>/<name>, such as db.acme.io/failover"


def _wait_conditions(parent: str) -> dict[str, str]:
    fields = ((each.field.rpartition("."), each.description) for each in CONDITIONS)
    return {name: description for (above, _, name), description in fields if above == parent}


DESCRIPTIONS: Final[Mapping[type[ApiType], Mapping[str, str]]] = {
    **HOLD_DESCRIPTIONS,
    EvictionRequest: {
        "": "Requests the graceful eviction of a pod. All requests for the same target share one "
        "Eviction; deleting a request withdraws it.",
        "apiVersion": _API_VERSION,
        "kind": "The kind of this object: EvictionRequest.",
    },
    EvictionRequestSpec: {
        "": "The target, the requester and its intent.",
        "target": _TARGET,
        "requester": f"The requester's name, {_KEY_FORM}. Domains below k8s.io and kubernetes.io "
        f"are reserved. Required and immutable.",
        "intent": f"{_INTENT} Required.",
    },
    EvictionRequestStatus: {
        "": "The observed state of the request. Written by the controller.",
        "conditions": f"{_CONDITIONS.format(limit=MAX_CONDITIONS)} They can revert when the "
        f"target is requested again.",
        "observedGeneration": _OBSERVED_GENERATION,
    },
    Eviction: {
        "": "Tracks the eviction of one target. The controller creates it for the "
        "EvictionRequests of a target. Responders act one after another, highest priority first; "
        "each reports in its own entry of status.responders while its state is Active, and one "
        "that sends no heartbeat for 20 minutes is interrupted.",
        "apiVersion": _API_VERSION,
        "kind": "The kind of this object: Eviction.",
    },
    EvictionSpec: {"": "The target of the eviction.", "target": _TARGET},
    EvictionStatus: {
        "": "The progress of the eviction. Written by the controller, except for the entries of "
        "responders.",
        "conditions": f"{_CONDITIONS.format(limit=MAX_CONDITIONS)} Either of them is final once "
        f"it is True.",
        "observedGeneration": _OBSERVED_GENERATION,
        "requesters": "All requesters, including withdrawn ones. A full list drops withdrawn "
        "requesters first.",
        "targetResponders": "The responders, with priority and state. At most one is Active. The "
        "names are fixed once they are set.",
        "responders": "The responders' reports: as many entries as targetResponders, with the "
        "same names. An entry changes only while its responder is Active.",
    },
    Target: {
        "": "Exactly one object to evict.",
        "pod": "A pod in the same namespace. Pods of a PodGroup cannot be evicted this way.",
    },
    PodReference: {
        "": "Identifies a pod by name and UID.",
        "name": "Name of the pod.",
        "uid": "metadata.uid of the pod, in lower case.",
    },
    Requester: {
        "": "A requester of the eviction.",
        "name": f"The requester's name, {_KEY_FORM}. Unique in the list.",
        "intent": _INTENT,
    },
    TargetResponder: {
        "": "A responder's priority and state.",
        "name": f"The responder's name, {_KEY_FORM}. Unique in the list.",
        "priority": f"Higher priorities act first; ties sort by domain, from right to left. From "
        f"{RESERVED_PRIORITY_END} to {MAX_PRIORITY}; the pod's own controller takes "
        f"{MANAGING_PRIORITY}, {EVICTOR} has {EVICTOR_PRIORITY}. Required and immutable.",
        "state": "Inactive: waiting for its turn. Active: working. Interrupted: its heartbeat "
        "timed out. Canceled: all requesters withdrew. Completed: it reported a completionTime.",
    },
    ResponderStatus: {
        "": "One responder's progress report.",
        "name": f"The responder's name, {_KEY_FORM}. Unique in the list.",
        "startTime": "When the responder became Active. Set by the controller, once.",
        "heartbeatTime": "The responder's last heartbeat. Must be the current time when set; "
        "leave at least 20 seconds between heartbeats.",
        "expectedCompletionTime": "When the responder expects to complete; not in the past when "
        "set.",
        "completionTime": "When the responder stopped working on the eviction, whether or not the "
        "target is gone. Must be the current time when set; set once.",
        "message": f"A human-readable progress message. At most {MAX_MESSAGE} characters.",
    },
    Condition: {
        "": "A standard Kubernetes condition.",
        "type": "The condition's type, such as TargetEvicted. Unique in the list.",
        "status": "True, False or Unknown.",
        "observedGeneration": "The metadata.generation that the condition describes.",
        "lastTransitionTime": "When status changed last.",
        "reason": "A machine-readable reason in CamelCase.",
        "message": "A human-readable explanation. May be empty.",
    },
    ResponderPolicy: {
        "": "Delays evictions in its namespace, and adds responders to new pods. Its responders "
        "come before those of ClusterResponderPolicies; policies of one kind apply in name order.",
        "apiVersion": f"The version of the API: {POLICY_API_VERSION}.",
        "kind": "The kind of this object: ResponderPolicy.",
    },
    ResponderPolicySpec: _POLICY_SPEC,
    ClusterResponderPolicy: {
        "": "Delays evictions in many namespaces, and adds responders to new pods. Its responders "
        "come after those of ResponderPolicies; policies of one kind apply in name order.",
        "apiVersion": f"The version of the API: {POLICY_API_VERSION}.",
        "kind": "The kind of this object: ClusterResponderPolicy.",
    },
    ClusterResponderPolicySpec: {
        **_POLICY_SPEC,
        "namespaceSelector": "Selects namespaces by label. Defaults to all namespaces.",
    },
    WaitSpec: {
        "": "A pod is held while any condition holds it. Without conditions, it is held until it "
        "ends.",
        "atMost": "Longest wait, such as 4h or 7d, counted from the first attempt to evict the "
        "pod. The cluster's administrator can set a lower limit. Required.",
        "until": "Hold the pod until it answers that it is safe to evict.",
        **_wait_conditions(parent=""),
    },
    WaitUntil: {
        "": "A question to the pod. It may be asked at any time, and repeatedly.",
        **_wait_conditions(parent="until"),
    },
    HttpGet: {
        "": "A plain HTTP GET to the pod's own IP. Redirects are not followed.",
        "port": "Name or number of a port that a container of the pod declares. Required.",
        "path": "The path, such as /safe-to-evict, with an optional query. Defaults to /.",
    },
    MaintenanceWindow: {
        "": "A recurring period in which pods may be evicted.",
        "days": "Days on which the window opens: Mon, Tue, Wed, Thu, Fri, Sat or Sun. Defaults to "
        "every day.",
        "from": "Local time at which the window opens, such as 02:00. Required.",
        "for": "Elapsed time for which the window stays open, such as 3h; at most 168h. Required.",
        "timeZone": "IANA time zone, such as Europe/Berlin. Defaults to UTC.",
    },
    PolicyStatus: {
        "": "The observed state of the policy. Written by the controller.",
        "observedGeneration": _OBSERVED_GENERATION,
        "matchedPods": "The number of pods that the policy selects.",
        "podsWithoutResponders": "The number of selected pods that lack one of the policy's "
        "responders, usually because they are older than the policy. Finished and "
        "terminating pods do not count.",
        "conditions": "Effective is False if the policy does not protect every selected pod as it "
        "says. The message gives each cause and its remedy.",
    },
    EvictionResponder: {
        "": "A responder as a pod registers it.",
        "name": f"The responder's name, {_KEY_FORM}. Domains below k8s.io and kubernetes.io are "
        f"reserved. Unique in the list.",
        "priority": f"The priority, from {RESERVED_PRIORITY_END} to {MAX_PRIORITY}; higher ones "
        f"act first, the pod's own controller has {MANAGING_PRIORITY}. Required.",
    },
    LabelSelector: {
        "": "Conditions on labels, all of which must hold.",
        "matchLabels": "Labels that must have exactly these values.",
        "matchExpressions": "Set-based label requirements.",
    },
    LabelRequirement: {
        "": "One condition on one label.",
        "key": "The label key.",
        "operator": "In and NotIn compare with values, Exists and DoesNotExist test for the key. "
        "NotIn also matches a missing label.",
        "values": "The values for In and NotIn; empty for Exists and DoesNotExist.",
    },
}
