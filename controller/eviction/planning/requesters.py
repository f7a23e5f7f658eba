"""Build an Eviction's ``status.requesters`` from its requests.

Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0.
"""

from collections.abc import Iterable
from datetime import datetime

from rules.model.api import MAX_REQUESTERS, EvictionRequest, Intent, Requester
from rules.model.lifecycle.request_metadata import wants_eviction
from rules.text.times import ZERO


def planned_requesters(
    stored: Iterable[Requester], requests: Iterable[EvictionRequest]
) -> tuple[Requester, ...]:
    """List each past or present requester once, up to the API's limit.

    Active requests come first, then by age. Requesters whose request is gone come last, as
    withdrawn.
    """
    intents: dict[str, str] = {}
    for request in sorted(requests, key=_sort_key):
        deleting = request.metadata.deletion_timestamp is not None
        intent = Intent.WITHDRAWN if deleting else request.spec.intent
        intents.setdefault(request.spec.requester, intent)
    for name in sorted(requester.name for requester in stored):
        intents.setdefault(name, Intent.WITHDRAWN)
    listed = [Requester(name=name, intent=intent) for name, intent in intents.items()]
    return tuple(listed[:MAX_REQUESTERS])


def _sort_key(request: EvictionRequest) -> tuple[bool, bool, datetime, str]:
    return (
        request.metadata.deletion_timestamp is not None,
        not wants_eviction(request),
        request.metadata.creation_timestamp or ZERO,
        request.spec.requester,
    )
