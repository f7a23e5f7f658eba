"""Which pods can return only to their own node. The controller and the forecast share this."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

_HOSTNAME: Final = "kubernetes.io/hostname"
_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"


def is_tied(
    node: str,
    node_selector: Mapping[str, str],
    affinity: Mapping[str, Any],
    volumes: Iterable[Mapping[str, Any]],
) -> bool:
    """Whether a pod's spec, or that of one of its PersistentVolumes, names the pod's ``node``."""
    if any(_named_node(key, [value], node) for key, value in node_selector.items()):
        return True
    required = [
        affinity.get("nodeAffinity", {}).get(_REQUIRED),
        *(volume.get("nodeAffinity", {}).get("required") for volume in volumes),
    ]
    return any(_allows_one_node(each["nodeSelectorTerms"], node) for each in required if each)


def _allows_one_node(terms: Iterable[Mapping[str, Any]], node: str) -> bool:
    """A node must meet all requirements of any one term."""
    named = set()
    for term in terms:
        requirements = (*term.get("matchExpressions", ()), *term.get("matchFields", ()))
        listing = (each for each in requirements if each["operator"] == "In")
        named.add(max((_named_node(e["key"], e["values"], node) for e in listing), default=""))
    return len(named) == 1 and "" not in named


def _named_node(key: str, values: list[str], node: str) -> str:
    """A hostname need not be the node's name. Drivers of local volumes have labels of their own."""
    return values[0] if values == [node] or (key == _HOSTNAME and len(values) == 1) else ""
