"""Runs the mutations for an admission request and collects their JSON patch."""

from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

from rules.model.decode import decode_model
from rules.model.facts import NO_FACTS, Facts, Lookup
from rules.model.request import Request
from rules.mutations import fill_target_uid, register_responders, trim_requesters
from rules.rule_parts.mutation import ApiMode, Mutation, MutationContext
from rules.rule_parts.patch import Document, PatchOperation, set_field
from rules.text import formats

_IN_ORDER: Final[tuple[Mutation[Any], ...]] = (
    fill_target_uid.MUTATION,
    trim_requesters.MUTATION,
    register_responders.MUTATION,
)
MUTATIONS: Final[dict[str, Mutation[Any]]] = {mutation.name: mutation for mutation in _IN_ORDER}
"""All mutations by id, in the order in which they run."""


@dataclass(frozen=True, slots=True)
class MutationPolicy:
    on: AbstractSet[str] = frozenset(MUTATIONS)
    """The ids of the enabled mutations."""
    mode: ApiMode = ApiMode.AUTO


class AppliedMutation(NamedTuple):
    mutation: str
    note: str
    """A description of the change, for the audit log."""


@dataclass(frozen=True, slots=True)
class MutationResult:
    """The patch operations for a request, and the mutations that produced them."""

    steps: tuple[PatchOperation, ...] = ()
    made: tuple[AppliedMutation, ...] = ()
    unanswered: tuple[str, ...] = ()
    """The mutations that were skipped because the cluster state they need is unavailable."""


UNCHANGED: Final = MutationResult()


class MutationRun:
    """Mutates one request in two steps: list the cluster lookups it needs, then build the patch.

    ``document`` is the request's object as parsed JSON.
    """

    def __init__(self, request: Request, document: Document, policy: MutationPolicy) -> None:
        self._request = request
        self._document = document
        self._context = context = MutationContext(request.namespace, policy.mode)
        self._applicable = [
            (each, list(each.asks(request.object, setting=context)) if each.asks else [])
            for each in _IN_ORDER
            if each.name in policy.on and _mutation_applies(each, request)
        ]
        """The mutations to run, each with its lookups."""

    def needed_lookups(self) -> dict[Lookup, bool]:
        """Map each needed cluster lookup to True (mandatory), so that no patch is partial."""
        return {lookup: True for _, lookups in self._applicable for lookup in lookups}

    def build_patch(self, facts: Facts = NO_FACTS) -> MutationResult:
        """Run the mutations in order, each on the result of the previous one."""
        new, document = self._request.object, self._document
        context = self._context._replace(facts=facts)
        steps: list[PatchOperation] = []
        applied: list[AppliedMutation] = []
        unanswered: list[str] = []
        for mutation, lookups in self._applicable:
            if not facts.answers.keys() >= set(lookups):
                unanswered.append(mutation.name)
                continue
            notes = []
            for amend in filter(None, (mutation.amend, mutation.follow_up)):
                change = amend(new, document, old=self._request.old_object, setting=context)
                if change is not None:
                    document, step = set_field(document, change.way, change.value)
                    new = decode_model(mutation.kind, document)
                    steps.append(step)
                    notes.append(change.note)
            if notes:
                applied.append(AppliedMutation(mutation.name, "; ".join(notes)))
        return MutationResult(tuple(steps), tuple(applied), tuple(unanswered))


def _mutation_applies(mutation: Mutation[Any], request: Request) -> bool:
    return (
        type(request.object) is mutation.kind
        and not request.root
        and formats.is_dns_label(request.namespace)  # lookups put it into URLs
        and (request.operation, request.subresource) == (mutation.operation, mutation.subresource)
    )
