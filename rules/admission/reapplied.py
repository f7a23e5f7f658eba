"""Restores what Usher added to an object at its creation, when its manifest is written again.

The manifest lacks those values. They are immutable, so validation would deny the unchanged
manifest. A write that differs in any other way is left to validation.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from msgspec import to_builtins

from rules.admission.responders import responders_of
from rules.field import Path
from rules.model.api import (
    RESPONDERS_ANNOTATION,
    EvictionRequest,
    EvictionResponder,
    Pod,
    PodReference,
)
from rules.model.facts import CLUSTER_POLICIES, Facts, Lookup, NamespaceLabels, PoliciesLookup
from rules.model.lifecycle.request_metadata import FILLED_UID_ANNOTATION
from rules.model.policies import policy_selects_pod, registered_responders
from rules.model.request import Operation, Request
from rules.mutate import UNCHANGED, AppliedMutation, MutationPolicy, MutationResult
from rules.mutations import fill_target_uid, register_responders
from rules.pod.responder_lists import OWN_RESPONDERS, own_responder_count, responder_lists
from rules.rule_parts.patch import Document, PatchOperation, set_field
from rules.text.formats import is_dns_label

_REGISTER: Final = register_responders.MUTATION.name
_FILL_UID: Final = fill_target_uid.MUTATION.name
_ANNOTATIONS: Final = ("metadata", "annotations")


class _ShortenedList(NamedTuple):
    """A written list of responders that lacks only the end of the stored one."""

    stored_pod: Pod
    length: int
    missing: Sequence[EvictionResponder]
    field: tuple[str, ...]
    stored_value: Any


def with_own_count(request: Request, document: Document, result: MutationResult) -> MutationResult:
    """If ``result`` adds responders to a new pod, also record how many the pod has itself."""
    pod = request.object
    if not isinstance(pod, Pod) or not result.steps or OWN_RESPONDERS in pod.metadata.annotations:
        return result  # after a reinvocation, the first count is the manifest's
    count = str(len(responders_of(pod)))
    # Add the annotation to those that the pod has, or that the mutation has just created.
    is_native = result.steps[-1].path.startswith("/spec")
    patched = document if is_native else {"metadata": {"annotations": {}}}
    _, step = set_field(patched, (*_ANNOTATIONS, OWN_RESPONDERS), count)
    return MutationResult((*result.steps, step), result.made, result.unanswered)


class Reapplication:
    """Restores one update in two steps: list the cluster lookups it needs, then build the patch.

    ``document`` is the request's object as parsed JSON.
    """

    def __init__(self, request: Request, document: Document, policy: MutationPolicy) -> None:
        self._request = request
        self._document = document
        self._enabled = policy.on
        self._is_object_update = (
            request.operation == Operation.UPDATE
            and not (request.subresource or request.root)
            and is_dns_label(request.namespace)  # lookups put it into URLs
        )
        new, old = request.object, request.old_object
        self._shortened = None
        if self._is_object_update and isinstance(new, Pod) and isinstance(old, Pod):
            self._shortened = _shortened_list(new, old)

    def needed_lookups(self) -> dict[Lookup, bool]:
        """A pod from an older release lacks the count, so today's policies stand in for it."""
        shortened, namespace = self._shortened, self._request.namespace
        if shortened is None or own_responder_count(shortened.stored_pod) is not None:
            return {}
        lookups = (PoliciesLookup(namespace), CLUSTER_POLICIES, NamespaceLabels(namespace))
        return dict.fromkeys(lookups, False) if _REGISTER in self._enabled else {}

    def build_patch(self, facts: Facts) -> MutationResult:
        if self._shortened is not None and self._lacks_only_additions(self._shortened, facts):
            return self._restore_responders(self._shortened)
        if self._is_object_update and _FILL_UID in self._enabled:
            return self._restore_target_uid()
        return UNCHANGED

    def _lacks_only_additions(self, shortened: _ShortenedList, facts: Facts) -> bool:
        own_count = own_responder_count(shortened.stored_pod)
        if own_count is not None:
            return shortened.length >= own_count
        lookups = self.needed_lookups().keys()
        if not lookups or not lookups <= facts.answers.keys():
            return False
        added = set(_policy_responders(shortened.stored_pod, self._request.namespace, facts))
        return added.issuperset(shortened.missing)

    def _restore_responders(self, shortened: _ShortenedList) -> MutationResult:
        document, step = set_field(self._document, shortened.field, shortened.stored_value)
        steps: list[PatchOperation] = [step]
        # ``kubectl replace`` removes the count too.
        if count := shortened.stored_pod.metadata.annotations.get(OWN_RESPONDERS):
            steps.append(set_field(document, (*_ANNOTATIONS, OWN_RESPONDERS), count)[1])
        names = ", ".join(each.name for each in shortened.missing)
        note = f"kept the responders that policies added to the pod: {names}"
        return MutationResult(tuple(steps), (AppliedMutation(_REGISTER, note),))

    def _restore_target_uid(self) -> MutationResult:
        new, old = self._request.object, self._request.old_object
        if not (isinstance(new, EvictionRequest) and isinstance(old, EvictionRequest)):
            return UNCHANGED
        stored = old.spec.target.pod
        if stored is None or not stored.uid or new.spec.target.pod != PodReference(stored.name):
            return UNCHANGED
        document, step = set_field(self._document, ("spec", "target", "pod", "uid"), stored.uid)
        steps = [step]
        # ``kubectl replace`` removes the annotation too.
        if value := old.metadata.annotations.get(FILLED_UID_ANNOTATION):
            steps.append(set_field(document, (*_ANNOTATIONS, FILLED_UID_ANNOTATION), value)[1])
        note = f"kept the stored spec.target.pod.uid: {stored.uid}"
        return MutationResult(tuple(steps), (AppliedMutation(_FILL_UID, note),))


def _shortened_list(new: Pod, old: Pod) -> _ShortenedList | None:
    """Compare the lists in the place that ``register-responders`` has extended."""
    native, annotated = responder_lists(new, Path())
    # In native mode, the mutation copies the annotation's entries to the field.
    written = native.responders or annotated.responders
    stored = responders_of(old)
    if annotated.problem or len(written) >= len(stored) or stored[: len(written)] != written:
        return None
    missing = stored[len(written) :]
    if old.spec.eviction_responders:
        field = ("spec", "evictionResponders")
        return _ShortenedList(old, len(written), missing, field, to_builtins(stored))
    text = old.metadata.annotations[RESPONDERS_ANNOTATION]
    return _ShortenedList(old, len(written), missing, (*_ANNOTATIONS, RESPONDERS_ANNOTATION), text)


def _policy_responders(pod: Pod, namespace: str, facts: Facts) -> Iterator[EvictionResponder]:
    namespace_labels = facts.labels(NamespaceLabels(namespace))
    for policy in facts.policies(PoliciesLookup(namespace)) + facts.policies(CLUSTER_POLICIES):
        if policy_selects_pod(policy, pod.metadata.labels, namespace_labels):
            yield from registered_responders(policy.spec)
