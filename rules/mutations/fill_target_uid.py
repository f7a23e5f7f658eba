"""An EvictionRequest without a target UID gets the UID of the named pod.

If the pod does not exist, the UID stays empty and validation rejects the request. If an update
leaves out the UID again, as ``kubectl replace`` does, the webhook restores the stored one.

The request also gets the annotation ``usher.dev/filled-uid``, and the controller's cleanup keeps
it. Otherwise, the next apply of the same manifest would evict the next pod with that name. A
request with ``generateName`` needs no annotation, because it cannot be applied again.

Why: the UID protects a pod recreated under the same name, but users usually know only the name.
Source: Usher's own mutation.
Before: {target: {pod: {name: web-0}}}
After: {target: {pod: {name: web-0, uid: 9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11}}}
"""

from collections.abc import Iterator
from typing import Final

from rules.model.api import EvictionRequest
from rules.model.facts import LivePod, Lookup, PodLookup
from rules.model.lifecycle.request_metadata import FILLED_UID_ANNOTATION
from rules.model.request import Operation
from rules.rule_parts.mutation import FieldChange, Mutation, MutationContext
from rules.rule_parts.patch import Document
from rules.text import formats

_PATH: Final = ("spec", "target", "pod", "uid")


def _lookups(new: EvictionRequest, *, setting: MutationContext) -> Iterator[Lookup]:
    if (lookup := _target_pod_lookup(new, setting)) is not None:
        yield lookup


def _annotate(
    new: EvictionRequest, document: Document, *, old: None, setting: MutationContext
) -> FieldChange | None:
    if _named_pod(new, setting) is None or new.metadata.generate_name:
        return None
    path = ("metadata", "annotations", FILLED_UID_ANNOTATION)
    return FieldChange(path, "true", f"{FILLED_UID_ANNOTATION}: true")


def _fill_in(
    new: EvictionRequest, document: Document, *, old: None, setting: MutationContext
) -> FieldChange | None:
    if (live := _named_pod(new, setting)) is None:
        return None
    return FieldChange(_PATH, live.uid, f"{'.'.join(_PATH)}: {live.uid}")


def _named_pod(new: EvictionRequest, context: MutationContext) -> LivePod | None:
    """The pod whose UID the request lacks, if that pod exists."""
    lookup = _target_pod_lookup(new, context)
    return context.facts.pod(lookup) if lookup is not None else None


def _target_pod_lookup(new: EvictionRequest, context: MutationContext) -> PodLookup | None:
    """The lookup for the target pod; None if the UID is set or the name is invalid."""
    pod = new.spec.target.pod
    if pod is None or pod.uid or not formats.is_dns_subdomain(pod.name):
        return None
    return PodLookup(context.namespace, pod.name)


MUTATION: Mutation[EvictionRequest] = Mutation(
    name="fill-target-uid",
    doc=__doc__,
    kind=EvictionRequest,
    operation=Operation.CREATE,
    amend=_annotate,
    follow_up=_fill_in,
    asks=_lookups,
)
