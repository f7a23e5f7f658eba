"""Detects changes to owner references and finalizers, for the guards that protect them.

Both control an object's lifetime. The garbage collector deletes an object whose owners are gone
(pkg/controller/garbagecollector, ``attemptToDeleteItem``), and a finalizer blocks a deletion.
"""

from collections.abc import Iterator
from typing import Final

from rules.field import Path
from rules.model.api import ObjectMeta

_OWNERS: Final = Path("metadata.ownerReferences")
_FINALIZERS: Final = Path("metadata.finalizers")


def changed_ownership(new: ObjectMeta, old: ObjectMeta) -> Iterator[Path]:
    """Yield the paths of the owner references and finalizers, if the update changes them.

    Removing finalizers from a terminating object does not count: their owners must be able to.
    """
    if new.owner_references != old.owner_references:
        yield _OWNERS
    is_finalizing = old.deletion_timestamp is not None and set(new.finalizers) < set(old.finalizers)
    if set(new.finalizers) != set(old.finalizers) and not is_finalizing:
        yield _FINALIZERS
