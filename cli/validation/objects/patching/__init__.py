"""Apply patches to stored objects as an API server would."""

from enum import StrEnum


class PatchType(StrEnum):
    """How a patch is written (``kubectl patch --type``, and ``kubectl apply --server-side``)."""

    APPLY = "apply"
    MERGE = "merge"
    JSON = "json"


class PatchError(ValueError):
    """The patch cannot be applied; the text says which part, and why."""
