"""Plan which exported objects ``usher restore`` recreates.

Unfinished EvictionRequests are recreated. Evictions cannot be: a status cannot be created, the
first status may not report for responders (the guard ``first-sync``), and only a responder may
report its completion. The controller creates new ones, and their responders start again.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from controller.eviction.planning.expired_requests import has_missed_deadline
from drain.objects.key import Key
from rules.model.api import API_VERSION, Eviction, EvictionRequest, Intent, ResponderState
from rules.model.decode import DecodeError, decode_model
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.request_metadata import is_done

_KEPT: Final = ("name", "namespace", "labels", "annotations", "ownerReferences", "finalizers")
"""The metadata that clients own. The API server sets the rest."""
_MODELS: Final[Mapping[str, type[EvictionRequest | Eviction]]] = {
    "EvictionRequest": EvictionRequest,
    "Eviction": Eviction,
}
type _Target = tuple[str, str]


class RestoreDecision(NamedTuple):
    """Whether ``usher restore`` recreates one exported object, or why it skips it."""

    kind: str
    key: Key
    create: Mapping[str, Any] | None
    """The EvictionRequest to create, or None to skip the object."""
    reason: str
    """Why it is skipped, or ""."""


def decode_backup_object(document: Any) -> EvictionRequest | Eviction:
    """Decode an exported EvictionRequest or Eviction. Raises DecodeError for anything else."""
    has_api_version = isinstance(document, dict) and document.get("apiVersion") == API_VERSION
    model = _MODELS.get(str(document.get("kind"))) if has_api_version else None
    if model is None:
        raise DecodeError(f"must be an EvictionRequest or an Eviction of {API_VERSION}")
    decoded = decode_model(model, document)
    if not (decoded.metadata.name and decoded.metadata.namespace):
        raise DecodeError("must have a name and a namespace")
    return decoded


def plan_restoration(documents: Sequence[Mapping[str, Any]]) -> Iterator[RestoreDecision]:
    """Decide for each exported object, in order, whether to recreate it. Raises DecodeError."""
    objects = [decode_backup_object(document) for document in documents]
    wanted = {
        target
        for each in objects
        if isinstance(each, EvictionRequest)
        and not _request_skip_reason(each)
        and each.spec.intent == Intent.EVICTION
        and (target := _target_pod_key(each)) is not None
    }
    for document, each in zip(documents, objects, strict=True):
        key = Key(each.metadata.namespace, each.metadata.name)
        if isinstance(each, Eviction):
            yield RestoreDecision("Eviction", key, None, _eviction_skip_reason(each, wanted))
        elif reason := _request_skip_reason(each):
            yield RestoreDecision("EvictionRequest", key, None, reason)
        else:
            yield RestoreDecision("EvictionRequest", key, _new_request(document), "")


def _request_skip_reason(request: EvictionRequest) -> str:
    """Return why a request need not be restored, or ""."""
    if request.metadata.deletion_timestamp is not None:
        return "was being deleted"
    if has_missed_deadline(request):  # without its status, it would evict the pod after all
        return "has missed its deadline"
    return "has ended" if is_done(request) else ""


def _eviction_skip_reason(eviction: Eviction, wanted: set[_Target]) -> str:
    if has_ended(eviction):
        return "has ended"
    if _target_pod_key(eviction) not in wanted:
        return "it has no active EvictionRequest"
    completed = [
        responder.name
        for responder in eviction.status.target_responders
        if responder.state == ResponderState.COMPLETED
    ]
    reason = "the controller makes a new one from its requests, and all responders begin again"
    return f"{reason}; completed before: {', '.join(completed)}" if completed else reason


def _target_pod_key(each: EvictionRequest | Eviction) -> _Target | None:
    pod = each.spec.target.pod
    return (each.metadata.namespace, pod.uid) if pod else None


def _new_request(document: Mapping[str, Any]) -> dict[str, Any]:
    metadata = {name: value for name, value in document["metadata"].items() if name in _KEPT}
    return {
        "apiVersion": API_VERSION,
        "kind": "EvictionRequest",
        "metadata": metadata,
        "spec": document["spec"],
    }
