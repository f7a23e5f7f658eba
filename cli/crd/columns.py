"""The printer columns for ``kubectl get``."""

from typing import Final

from cli.crd.type_hints import Schema
from rules.model.api import ConditionType, Intent, ResponderState
from rules.model.policies import EFFECTIVE

_FAILED: Final = f'.status.conditions[?(@.type=="{ConditionType.FAILED}")]'
_REPORT: Final = ".status.responders[0]"
"""The Active responder's entry, which the controller puts first."""


def column(
    name: str, path: str, description: str, *, type_: str = "string", wide: bool = False
) -> Schema:
    return {
        "name": name,
        "type": type_,
        "description": description,
        **({"priority": 1} if wide else {}),
        "jsonPath": path,
    }


AGE_COLUMN: Final = column(
    "Age", ".metadata.creationTimestamp", "Time since the object was created.", type_="date"
)


_TARGET_COLUMN: Final = column("Target", ".spec.target.pod.name", "The pod to evict.")
_STATUS_COLUMN: Final = column(
    "Status",
    f"{_FAILED}.reason",
    "AwaitingEviction, Succeeded, or the reason for the failure.",
)
# These approximate the native columns: JSONPath takes the first match and cannot count or join.
REQUEST_COLUMNS: Final = (
    _TARGET_COLUMN,
    _STATUS_COLUMN,
    column("Requester", ".spec.requester", "The name of the requester."),
    column("Intent", ".spec.intent", "Eviction or Withdrawn."),
    AGE_COLUMN,
)
EVICTION_COLUMNS: Final = (
    _TARGET_COLUMN,
    _STATUS_COLUMN,
    column("Active Responder", f"{_REPORT}.name", "The current or last responder."),
    column(
        "Next Responder",
        f'.status.targetResponders[?(@.state=="{ResponderState.INACTIVE}")].name',
        "The next responder to become Active.",
    ),
    column(
        "Responder Finish",
        f"{_REPORT}['completionTime','expectedCompletionTime']",
        "When the responder has finished, or expects to.",
    ),
    column(
        "Requesters",
        f'.status.requesters[?(@.intent=="{Intent.EVICTION}")].name',
        "The first requester with intent Eviction.",
    ),
    AGE_COLUMN,
    column(
        "Responder Heartbeat",
        f"{_REPORT}.heartbeatTime",
        "Time since the responder last reported.",
        type_="date",
        wide=True,
    ),
    column("Responder Status Message", f"{_REPORT}.message", "The latest message.", wide=True),
)
POLICY_COLUMNS: Final = (
    column("Responder", ".spec.responders[0].name", "The first responder."),
    column(
        "Priority",
        ".spec.responders[0].priority",
        "The priority of the first responder.",
        type_="integer",
    ),
    column(
        "Matched Pods",
        ".status.matchedPods",
        "The number of pods that the policy selects.",
        type_="integer",
    ),
    column(
        "Without Responders",
        ".status.podsWithoutResponders",
        "The number of selected pods that lack one of the policy's responders.",
        type_="integer",
    ),
    column(
        "Status",
        f'.status.conditions[?(@.type=="{EFFECTIVE}")].reason',
        "Effective, or the first reason why the policy is not.",
    ),
    AGE_COLUMN,
)
