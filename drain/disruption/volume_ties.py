"""Whether a pod's volumes fit only its node, by a label that does not name the node.

The controller may get nodes, but not list them. So it compares the nodes that it knows from their
pods. The forecast applies the same limits, and reports the ties that they hide.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from drain.objects.tolerations import compare_integers
from rules.model.policies import LabelRequirement, LabelSelector, selector_matches

MAX_COMPARED_NODES: Final = 100
"""Each node costs the controller one request."""
_SHARED_LABELS: Final = ("/zone", "/region")

type Terms = Sequence[Mapping[str, Any]]
"""The ``nodeSelectorTerms`` of one volume. A node must meet all requirements of any one term."""


class KnownNodes(NamedTuple):
    names: Sequence[str] = ()
    """Empty if there are too many to compare."""
    has_daemon_set: bool = False
    """Whether even a new node can be expected to run a pod."""


def known_nodes(pods: Iterable[tuple[str, str]]) -> KnownNodes:
    """Return the nodes that run a pod. ``pods`` has each pod's node and workload."""
    names, has_daemon_set = set(), False
    for node, workload in pods:
        if node:
            names.add(node)
            has_daemon_set |= workload.startswith("DaemonSet/")
        if len(names) > MAX_COMPARED_NODES:
            return KnownNodes()
    return KnownNodes(sorted(names), has_daemon_set)


def volume_affinities(volumes: Iterable[Mapping[str, Any]]) -> list[Terms]:
    """Return the required node affinity of each PersistentVolume spec that has one."""
    required = (volume.get("nodeAffinity", {}).get("required") for volume in volumes)
    return [each["nodeSelectorTerms"] for each in required if each]


def nodes_to_compare(node: str, affinities: Sequence[Terms], known: KnownNodes) -> list[str]:
    """Return the other nodes. The pod is tied if there are some, and its volumes fit none."""
    is_zonal = all(key.endswith(_SHARED_LABELS) for key in _label_keys(affinities))
    if not affinities or (is_zonal and not known.has_daemon_set):  # an empty node may share it
        return []
    return [name for name in known.names if name != node]


def volumes_fit(affinities: Iterable[Terms], labels: Mapping[str, str]) -> bool:
    """Whether a node may mount all volumes. In doubt, ``matchFields`` count as met."""
    return all(any(_meets_term(term, labels) for term in terms) for terms in affinities)


def _label_keys(affinities: Iterable[Terms]) -> Iterator[str]:
    for terms in affinities:
        for term in terms:
            yield from (each["key"] for each in term.get("matchExpressions", ()))


def _meets_term(term: Mapping[str, Any], labels: Mapping[str, str]) -> bool:
    return bool(term) and all(_meets(each, labels) for each in term.get("matchExpressions", ()))


def _meets(requirement: Mapping[str, Any], labels: Mapping[str, str]) -> bool:
    key, operator = requirement["key"], requirement["operator"]
    values = tuple(requirement.get("values", ()))
    if operator in ("Gt", "Lt"):
        return compare_integers(labels.get(key, ""), operator, "".join(values))
    expression = LabelRequirement(key=key, operator=operator, values=values)
    return selector_matches(LabelSelector(match_expressions=(expression,)), labels)
