"""Read ``kubectl get -o yaml|json`` output as a controller snapshot."""

from collections import defaultdict
from typing import Final, NamedTuple

import msgspec

from cli.manifests.dumps import valid_manifests
from cli.terminal.exits import InputError
from controller.eviction.plan import EVICTOR, ReconcileKind
from rules.model.api import GROUP
from rules.model.decode import DecodeError, read
from rules.model.policies import POLICY_GROUP
from rules.text.texts import printable

COMMAND: Final = "kubectl get pods,evictions,evictionrequests,evictionholds -o yaml"
"""The command that produces a dump."""
_LISTS: Final = {
    ("", "Pod"): "pods",
    (GROUP, "Eviction"): "evictions",
    (GROUP, "EvictionRequest"): "evictionRequests",
    (POLICY_GROUP, "EvictionHold"): "evictionHolds",
    ("policy", "PodDisruptionBudget"): "podDisruptionBudgets",
}
"""(group, kind) → the list of a snapshot that holds them."""
_RECONCILE_KINDS: Final = {
    "evictionRequests": (ReconcileKind.REQUEST,),
    "evictions": (ReconcileKind.EVICTION, ReconcileKind.METADATA, EVICTOR),
}


class DumpedSnapshot(NamedTuple):
    """The pods, Evictions, EvictionRequests, EvictionHolds and PDBs in a kubectl dump."""

    file: str
    lists: dict[str, list[msgspec.Raw]]
    """The lists of a snapshot. Encoded objects take a fifth of the memory of parsed ones."""
    due: tuple[tuple[str, str], ...]
    """Each sync to plan, with the ``namespace/name`` of its object."""

    def decode[ModelT](self, model: type[ModelT]) -> ModelT:
        """Decode the lists into the fields of ``model``. Raises InputError."""
        try:
            return read(model, msgspec.json.encode(self.lists))
        except DecodeError as error:
            raise InputError(printable(f"{self.file}: {error}")) from None


def read_snapshot(name: str, data: bytes) -> DumpedSnapshot:
    """Parse a dump, ignoring unrelated kinds. Raises InputError."""
    lists = defaultdict[str, list[msgspec.Raw]](list)
    due: list[tuple[str, str]] = []
    for manifest in valid_manifests(name, data):
        kind = _LISTS.get((manifest.group_version[0], manifest.name.kind))
        if kind is None:
            continue
        lists[kind].append(msgspec.Raw(msgspec.json.encode(manifest.value)))
        key = f"{manifest.name.namespace}/{manifest.name.name}"
        due += ((sync, key) for sync in _RECONCILE_KINDS.get(kind, ()))
    return DumpedSnapshot(name, dict(lists), tuple(due))
