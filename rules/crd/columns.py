"""The printer columns for ``kubectl get``."""

from typing import Final

from rules._warnings.policy_status import EFFECTIVE
from rules.api import ConditionType, Intent, ResponderState
from rules.crd.type_hints import Schema


def _column(
    name: str, path: str, description: str, *, type_: str = "string", wide: bool = False
) -> Schema:
    return {
        "name": name,
        "type": type_,
        "description": description,
        **({"priority": 1} if wide else {}),
        "jsonPath": path,
    }


_FAILED: Final = f'.status.conditions[?(@.type=="{ConditionType.FAILED}")]'
_REPORT: Final = ".status.responders[0]"
"""The Active responder's entry, which the controller puts first."""
_TARGET_COLUMN: Final = _column("Target", ".spec.target.pod.name", "The pod to evict.")
_STATUS_COLUMN: Final = _column(
    "Status",
    f"{_FAILED}.reason",
    "AwaitingEviction, Succeeded, or the reason for the failure.",
)
_AGE_COLUMN: Final = _column(
    "Age", ".metadata.creationTimestamp", "Time since the object was created.", type_="date"
)
# These approximate the native columns: JSONPath takes the first match and cannot count or join.
REQUEST_COLUMNS: Final = (
    _TARGET_COLUMN,
    _STATUS_COLUMN,
    _column("Requester", ".spec.requester", "The name of the requester."),
    _column("Intent", ".spec.intent", "Eviction or Withdrawn."),
    _AGE_COLUMN,
)
EVICTION_COLUMNS: Final = (
    _TARGET_COLUMN,
    _STATUS_COLUMN,
    _column("Active Responder", f"{_REPORT}.name", "The current or last responder."),
    _column(
        "Next Responder",
        f'.status.targetResponders[?(@.state=="{ResponderState.INACTIVE}")].name',
        "The next responder to become Active.",
    ),
    _column(
        "Responder Finish",
        f"{_REPORT}['completionTime','expectedCompletionTime']",
        "When the responder has finished, or expects to.",
    ),
    _column(
        "Requesters",
        f'.status.requesters[?(@.intent=="{Intent.EVICTION}")].name',
        "The first requester with intent Eviction.",
    ),
    _AGE_COLUMN,
    _column(
        "Responder Heartbeat",
        f"{_REPORT}.heartbeatTime",
        "Time since the responder last reported.",
        type_="date",
        wide=True,
    ),
    _column("Responder Status Message", f"{_REPORT}.message", "The latest message.", wide=True),
)
_HOLD_COLUMNS: Final = (
    _column("Pod", ".spec.pod.name", "The held pod."),
    _column("Node", ".spec.node", "Its node."),
    _column("Phase", ".status.phase", "Waiting, Responding, Released, Abandoned or Gone."),
    # A column of the type date shows a time in the future as invalid.
    _column("Limit", ".status.limitTime", "When the policies stop holding the pod at the latest."),
    _column("Reason", ".status.reason", "Why the hold is in this phase."),
    _AGE_COLUMN,
)
POLICY_COLUMNS: Final = (
    _column("Responder", ".spec.responders[0].name", "The first responder."),
    _column(
        "Priority",
        ".spec.responders[0].priority",
        "The priority of the first responder.",
        type_="integer",
    ),
    _column(
        "Matched Pods",
        ".status.matchedPods",
        "The number of pods that the policy selects.",
        type_="integer",
    ),
    _column(
        "Without Responders",
        ".status.podsWithoutResponders",
        "The number of selected pods that lack one of the policy's responders.",
        type_="integer",
    ),
    _column(
        "Status",
        f'.status.conditions[?(@.type=="{EFFECTIVE}")].reason',
        "Effective, or the first reason why the policy is not.",
    ),
    _AGE_COLUMN,
)
