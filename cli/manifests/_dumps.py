"""Read ``kubectl get -o yaml|json`` output as a controller snapshot."""

import re
from typing import Any, Final, NamedTuple

from cli._terminal.exits import InputError
from cli.manifests.objects import valid_manifests
from cluster.files.content import BOM, encoding_of
from controller.eviction.plan import EVICTOR, ReconcileKind
from controller.eviction.planning.snapshot import Snapshot
from rules._text.texts import printable
from rules.api import GROUP
from rules.decode import DecodeError, decode_model
from rules.policies import POLICY_GROUP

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


_begins_an_object = re.compile(
    r'\s*(\{\s*"(apiVersion|kind|items|metadata|spec|status)"|[^{\[\s])'
).match


def is_dump(beginning: bytes) -> bool:
    """Whether a file's first bytes look like ``kubectl get`` output rather than JSON Lines."""
    text = beginning.decode(encoding_of(beginning), "replace").removeprefix(BOM)
    return _begins_an_object(text) is not None


class Dump(NamedTuple):
    """The pods, Evictions, EvictionRequests and PDBs in a kubectl dump."""

    value: dict[str, Any]
    """The lists of a snapshot, as JSON."""
    due: tuple[tuple[str, str], ...]
    """Each sync to plan, with the ``namespace/name`` of its object."""


def read_dump(name: str, data: bytes) -> Dump:
    """Parse a dump, ignoring unrelated kinds. Raises InputError."""
    value: dict[str, Any] = {}
    due: list[tuple[str, str]] = []
    for manifest in valid_manifests(name, data):
        kind = _LISTS.get((manifest.group_version[0], manifest.name.kind))
        if kind is None:
            continue
        value.setdefault(kind, []).append(manifest.value)
        key = f"{manifest.name.namespace}/{manifest.name.name}"
        due += ((sync, key) for sync in _RECONCILE_KINDS.get(kind, ()))
    try:
        decode_model(Snapshot, value)
    except DecodeError as error:
        raise InputError(printable(f"{name}: {error}")) from None
    return Dump(value, tuple(due))
