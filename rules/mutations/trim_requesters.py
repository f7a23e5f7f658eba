"""A status with more than 100 requesters loses its first Withdrawn ones.

If too many active requesters remain, validation rejects the write. An unchanged list is kept.

Why: the API expects clients to trim the list, and would otherwise reject their whole update.
Source: ``requesters`` in v1alpha1/types.go, which asks for it.
Before: 101 requesters, 2 of them Withdrawn
After: 100 requesters, the later one of the 2 among them
"""

from typing import Final

from rules.model.api import MAX_REQUESTERS, Eviction, Intent
from rules.model.request import STATUS, Operation
from rules.rule_parts.mutation import FieldChange, Mutation, MutationContext
from rules.rule_parts.patch import Document

_PATH: Final = ("status", "requesters")


def _mutate(
    new: Eviction, document: Document, *, old: Eviction, setting: MutationContext
) -> FieldChange | None:
    requesters = new.status.requesters
    excess = len(requesters) - MAX_REQUESTERS
    if excess <= 0 or requesters == old.status.requesters:
        return None
    withdrawn = [index for index, each in enumerate(requesters) if each.intent == Intent.WITHDRAWN]
    dropped = {index: requesters[index].name for index in withdrawn[:excess]}
    if not dropped:
        return None
    written = document["status"]["requesters"]
    kept = [entry for index, entry in enumerate(written) if index not in dropped]
    names = ", ".join(dropped.values())
    return FieldChange(_PATH, kept, f"{'.'.join(_PATH)}: dropped {names}")


MUTATION: Mutation[Eviction] = Mutation(
    name="trim-requesters",
    doc=__doc__,
    kind=Eviction,
    operation=Operation.UPDATE,
    subresource=STATUS,
    amend=_mutate,
)
