"""Says who changes an EvictionRequest, for a log line and for audit annotations.

An audit log at the level Metadata has no bodies, so nothing else there joins a user to the pod.
"""

from enum import IntEnum, StrEnum
from typing import Final, NamedTuple

from rules.model.api import EvictionRequest, Intent, PodReference
from rules.model.lifecycle.request_metadata import is_marked_as_queued
from rules.model.request import Operation
from rules.text.texts import printable, truncate
from webhook.review import Review

_MAX_ANNOTATION: Final = 1024
"""Characters in each value. With ``--audit-only``, nothing else limits them."""


class Action(StrEnum):
    CREATED = "created"
    WITHDRAWN = "withdrawn"
    RENEWED = "renewed"
    DELETED = "deleted"


class _Stage(IntEnum):
    """How close a request is to evicting its pod. A queued one has the intent Withdrawn too."""

    WITHDRAWN = 0
    QUEUED = 1
    ACTIVE = 2


class RequestChange(NamedTuple):
    action: Action
    user: str
    namespace: str
    request: str
    requester: str
    pod: PodReference
    key_suffix: str = ""
    """Distinguishes the requests of a deleted collection, which share one audit event."""

    def audit_annotations(self) -> dict[str, str]:
        of_request = {
            "request": self.request,
            "requester": self.requester,
            "pod": self.pod.name,
            "pod-uid": self.pod.uid,
        }
        annotations = {"action": str(self.action), "user": self.user}
        annotations |= {key + self.key_suffix: value for key, value in of_request.items()}
        return {
            key: printable(truncate(text, _MAX_ANNOTATION)) for key, text in annotations.items()
        }

    def log_fields(self) -> dict[str, str]:
        return {
            "event": f"request {self.action}",
            "user": self.user,
            "namespace": self.namespace,
            "name": self.request,
            "requester": self.requester,
            "pod": self.pod.name,
            "pod_uid": self.pod.uid,
        }


def request_change(review: Review) -> RequestChange | None:
    """Return what a review does to an EvictionRequest if it is admitted, or None if nothing."""
    if review.subresource or review.dry_run or review.request is None:
        return None
    new, old = review.request.object, review.request.old_object
    request = new or old
    if not isinstance(request, EvictionRequest):
        return None
    if not isinstance(old, EvictionRequest):
        action = Action.CREATED
    elif review.operation is Operation.DELETE:
        action = Action.DELETED
    elif _stage(request) == _stage(old):
        return None
    else:
        action = Action.RENEWED if _stage(request) > _stage(old) else Action.WITHDRAWN
    is_in_collection = action is Action.DELETED and not review.name
    return RequestChange(
        action,
        review.user.name,
        review.namespace,
        request.metadata.name,
        request.spec.requester,
        request.spec.target.pod or PodReference(),
        f".{request.metadata.uid}" if is_in_collection else "",
    )


def _stage(request: EvictionRequest) -> _Stage:
    if request.spec.intent == Intent.EVICTION:
        return _Stage.ACTIVE
    return _Stage.QUEUED if is_marked_as_queued(request) else _Stage.WITHDRAWN
