"""The Mutation type, and the inputs and result of a mutation function."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, NamedTuple, Protocol

from rules.model.facts import NO_FACTS, Facts, Lookup
from rules.model.request import Operation
from rules.rule_parts.patch import Document


class ApiMode(StrEnum):
    """How the eviction API is served, which decides where pods list their responders."""

    NATIVE = "native"
    """Built into Kubernetes; pods use ``spec.evictionResponders``."""
    CRD = "crd"
    """Through Usher's CRDs; pods use :data:`rules.model.api.RESPONDERS_ANNOTATION`."""
    AUTO = "auto"
    """Detect the mode at runtime."""


class MutationContext(NamedTuple):
    """The namespace, API mode and cluster state that a mutation function receives."""

    namespace: str
    mode: ApiMode
    facts: Facts = NO_FACTS  # empty while the mutation lists its lookups


class FieldChange(NamedTuple):
    """A mutation's result: a field path (``way``), its new value and a note for the audit log."""

    way: tuple[str, ...]
    value: Any
    note: str


class Mutator[ModelT](Protocol):
    """A function that decides which field of an admitted object to set, and to what.

    ``new`` is the decoded ``document``. Copy values from the document, because models omit unknown
    fields. The function must be idempotent: API servers can reinvoke the webhook.
    """

    def __call__(
        self, new: ModelT, document: Document, *, old: Any, setting: MutationContext
    ) -> FieldChange | None:
        """Return the field to set in ``new``, if any. ``old`` is None on CREATE."""


class MutationLookups[ModelT](Protocol):
    def __call__(self, new: ModelT, *, setting: MutationContext) -> Iterator[Lookup]: ...


@dataclass(frozen=True, slots=True, kw_only=True)
class Mutation[ModelT]:
    name: str
    doc: str
    """The text for ``usher explain``."""
    kind: type[ModelT]
    operation: Operation
    subresource: str = ""
    amend: Mutator[ModelT]
    asks: MutationLookups[ModelT] | None = None
    """Lists the lookups that must succeed before the mutation runs."""
    follow_up: Mutator[ModelT] | None = None
    """Sets a second field, in the result of ``amend``."""
