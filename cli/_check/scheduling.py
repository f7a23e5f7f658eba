"""Find the nodes that a pod's hard constraints allow, as kube-scheduler's filters do. No I/O."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import tee
from typing import Any, Final, NamedTuple
from zlib import crc32

from cli._check.state import ClusterState
from cli.preflight.pods import DrainedPod
from rules._selector_index import SelectorIndex
from rules.decode import decode_model
from rules.policies import LabelRequirement, LabelSelector, selector_matches

_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"
_NAME: Final = "metadata.name"  # what matchFields selects; treated as one more label
CORDON: Final = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
Mark = tuple[str, str, str]
"""A topology key, a description and an identity. A pod marks its node's whole topology domain."""


class Constraints(NamedTuple):
    affinities: tuple[tuple[str, tuple[tuple[LabelRequirement, ...], ...]], ...]
    """Descriptions with their terms. A node must meet one term of each."""
    tolerations: tuple[tuple[str, str, str | None], ...]
    leaves: frozenset[Mark]
    avoids: frozenset[Mark]

    def tolerates(self, taint: Mapping[str, str]) -> bool:
        wanted = ("", taint["key"]), ("", taint["effect"]), (None, taint.get("value", ""))
        matches = (all(map(tuple.__contains__, wanted, each)) for each in self.tolerations)
        return taint["effect"] == "PreferNoSchedule" or any(matches)


class Scheduler:
    """Searches are lazy and shared by equal pods, so that the time is linear in a large cluster."""

    def __init__(self, state: ClusterState, pods: Sequence[DrainedPod]) -> None:
        self._state = state
        self._labels: dict[str, dict[str, str]] = {}
        self._taints: dict[str, list[Any]] = {}
        self._labeled: defaultdict[tuple[str, ...], list[str]] = defaultdict(list)
        # Mix the nodes: their names sort by zone and pool, which would make searches long.
        for node in sorted(state.nodes or (), key=lambda n: crc32(n.metadata.name.encode())):
            name, spec = node.metadata.name, node.spec
            self._labels[name] = node.metadata.labels | {_NAME: name}
            self._taints[name] = [CORDON] * spec.get("unschedulable", 0) + spec.get("taints", [])
            for label in self._labels[name].items():
                self._labeled[label].append(name)
        terms = {name: each for pod in pods for name, *each in _anti_affinity(pod)}
        self._terms = SelectorIndex((t[0], t[1], (name, *t)) for name, t in terms.items())
        self.constraints = {pod.key: self._read(pod) for pod in pods}
        self.marks = self.count_marks(pods)
        self._searches: dict[Constraints, Iterator[str]] = {}
        self.causes: defaultdict[Constraints, set[str]] = defaultdict(set)
        """The constraints that have ruled out a node so far."""

    def domain(self, node: str, mark: Mark) -> str | None:
        return self._labels.get(node, {}).get(mark[0])

    def count_marks(self, pods: Iterable[DrainedPod]) -> Counter[tuple[Mark, str | None]]:
        marks = ((m, p.spec.node_name) for p in pods for m in self.constraints[p.key].leaves)
        return Counter((mark, value) for mark, node in marks if (value := self.domain(node, mark)))

    def objection(self, pod: Constraints, node: str) -> str:
        """Name the constraint that rules out a node whatever runs there, or return ""."""
        labels, taints = self._labels.get(node, {}), self._taints.get(node, ())
        for text, terms in pod.affinities:
            if not any(term and all(_matches(each, labels) for each in term) for term in terms):
                return text
        keys = (each["key"] for each in taints if not pod.tolerates(each))
        return next(("a cordon" if k == CORDON["key"] else f"the taint {k}" for k in keys), "")

    def open_nodes(self, pod: Constraints) -> Iterator[str]:
        """Yield the nodes that fit, without regard to the pods on other nodes."""
        self._searches[pod], copy = tee(self._searches.get(pod) or self._search(pod))
        return copy

    def _search(self, pod: Constraints) -> Iterator[str]:
        nodes: Any = self._labels
        for text, (term, *others) in pod.affinities:
            for each in (each for each in term if each.operator == "In" and not others):
                if not each.values[1:] and len(self._labeled[each.key, *each.values]) < len(nodes):
                    nodes = self._labeled[each.key, *each.values]
                    self.causes[pod].add(text)
        marks = sorted(mark for mark in pod.avoids if mark[0] in (_NAME, "kubernetes.io/hostname"))
        for node in nodes:
            taken = (mark[1] for mark in marks if self.marks[mark, self.domain(node, mark)])
            if text := self.objection(pod, node) or next(taken, ""):
                self.causes[pod].add(text)
            else:
                yield node

    def _read(self, pod: DrainedPod) -> Constraints:
        spec, marks = pod.spec, list(self._marks(pod))
        volumes = (self._state.volumes.get((pod.metadata.namespace, c), {}) for c in pod.claims)
        required = [("its node affinity", spec.affinity.get("nodeAffinity", {}).get(_REQUIRED))]
        required += [("its volume's node affinity", each.get("required")) for each in volumes]
        affinities = [
            (text, tuple(map(_term, r["nodeSelectorTerms"]))) for text, r in required if r
        ]
        for key, value in spec.node_selector.items():
            term = (LabelRequirement(key, "In", (value,)),)
            affinities.append((f"its nodeSelector {key}={value}", (term,)))
        tolerations = tuple(
            (t.get("key", ""), t.get("effect", ""), None if is_any else t.get("value", ""))
            for t in spec.tolerations
            for is_any in [t.get("operator") == "Exists"]
        )
        leaves, avoids = (frozenset((m[0], m[1], m[side]) for m in marks) for side in (2, 3))
        return Constraints(tuple(affinities), tolerations, leaves, avoids)

    def _marks(self, pod: DrainedPod) -> Iterator[tuple[str, str, str, str]]:
        """Yield a key, a description, the identity that the pod leaves and the one it avoids."""
        for port in (p for each in pod.spec.containers for p in each.ports if p.get("hostPort")):
            text = f"host port {port['hostPort']}/{port.get('protocol', 'TCP')}"
            address = port.get("hostIP", "").replace("0.0.0.0", "")  # noqa: S104
            yield from ((_NAME, text, address, address or "used"), (_NAME, text, "used", ""))
        namespace, labels = pod.metadata.namespace, pod.metadata.labels
        sides = [(name, term, "has", "matches") for name, _, _, term in _anti_affinity(pod)]
        for name, scope, selector, term in self._terms.candidates(namespace, labels):
            is_in_scope = namespace in (scope, *term.get("namespaces", ()))
            if not is_in_scope and "namespaceSelector" in term:
                others = decode_model(LabelSelector, term["namespaceSelector"])
                is_in_scope = selector_matches(others, self._state.context.labels_of(namespace))
            if is_in_scope and selector_matches(selector, labels):
                sides.append((name, term, "matches", "has"))
        for name, term, own, other in sides:
            key = term["topologyKey"]
            yield key, f"required anti-affinity on {key}", own + name, other + name


def _anti_affinity(pod: DrainedPod) -> Iterator[tuple[str, Any, Any, Any]]:
    """Yield each term's identity, its namespace unless it names others, its selector and itself."""
    for term in pod.spec.affinity.get("podAntiAffinity", {}).get(_REQUIRED, ()):
        scope = "" if term.keys() & {"namespaces", "namespaceSelector"} else pod.metadata.namespace
        if "labelSelector" in term:
            yield f"{scope}{term}", scope, decode_model(LabelSelector, term["labelSelector"]), term


def _term(term: Mapping[str, Any]) -> tuple[LabelRequirement, ...]:
    return tuple(decode_model(LabelRequirement, each) for part in term.values() for each in part)


def _matches(each: LabelRequirement, labels: Mapping[str, str]) -> bool:
    if each.operator not in ("Gt", "Lt"):
        return selector_matches(LabelSelector(match_expressions=(each,)), labels)
    try:
        difference = int(labels[each.key]) - int(each.values[0])
    except (LookupError, ValueError):
        return False
    return difference > 0 if each.operator == "Gt" else difference < 0
