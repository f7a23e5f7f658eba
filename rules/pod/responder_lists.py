"""Reads a pod's responders from its spec field and from its annotation.

The annotation :data:`rules.model.api.RESPONDERS_ANNOTATION` holds the same list as JSON, for
clusters without ``spec.evictionResponders``. The pod rules validate both alike.
"""

from dataclasses import dataclass
from typing import Final

from rules.field import Path
from rules.model.api import MAX_POD_RESPONDERS, RESPONDERS_ANNOTATION, EvictionResponder, Pod
from rules.model.decode import DecodeError, decode_responders

OWN_RESPONDERS: Final = "usher.dev/own-responders"
"""The annotation with the length of a pod's list before policies extended it."""

_NATIVE = "spec.evictionResponders"
_COUNTS: Final = frozenset(map(str, range(MAX_POD_RESPONDERS)))


@dataclass(frozen=True, slots=True)
class DeclaredResponders:
    """A pod's list of responders, with its field path."""

    path: Path
    responders: tuple[EvictionResponder, ...]
    problem: str | None = None
    """Why the annotation could not be read as a list of responders; None for a readable one."""


def annotation_path(root: Path) -> Path:
    return root.child("metadata").child("annotations").key(RESPONDERS_ANNOTATION)


def responder_lists(pod: Pod | None, root: Path) -> tuple[DeclaredResponders, DeclaredResponders]:
    """Return the pod's responders from its spec field and from its annotation."""
    native = DeclaredResponders(root.child(_NATIVE), pod.spec.eviction_responders if pod else ())
    path = annotation_path(root)
    text = pod.metadata.annotations.get(RESPONDERS_ANNOTATION) if pod else None
    if text is None:
        return native, DeclaredResponders(path, ())
    try:
        return native, DeclaredResponders(path, decode_responders(text))
    except DecodeError as error:
        return native, DeclaredResponders(path, (), str(error))


def lists_for_new_pods(new: Pod, old: Pod | None, root: Path) -> list[DeclaredResponders]:
    """Return the lists that a guard judges: those of a new object, and a template's changed ones.

    If a guard admitted such a change, the rollout would remove pods whose replacements it denies.
    """
    if old is not None and not root:
        return []  # a running pod's responders cannot change
    pairs = zip(responder_lists(new, root), responder_lists(old, root), strict=True)
    return [declared for declared, stored in pairs if declared.responders != stored.responders]


def own_responder_count(pod: Pod) -> int | None:
    """Return how many responders the pod had before policies added theirs, if it says so."""
    text = pod.metadata.annotations.get(OWN_RESPONDERS, "")
    return int(text) if text in _COUNTS else None
