"""Build the node health planner's input from Kubernetes objects."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any, Final

from cli.manifests.dumps import valid_manifests
from cli.manifests.objects import nested_value
from cli.manifests.sources import Source, find_sources
from cli.nodes.pdbs import PdbBlockedPod, find_blocked_pods
from cli.terminal.exits import InputError
from cli.terminal.progress import with_progress_bar
from cluster.files.content import MAX_DUMP_BYTES
from controller.add_ons.node_health.planning.plan import NodeHealthSnapshot, request_name
from controller.add_ons.node_health.planning.pods import NodeHealthRequest, NodePod, PodIndex
from controller.add_ons.node_health.planning.token_bucket import StoredBuckets, from_lease_state
from controller.add_ons.node_health.planning.zones import HEALTH_TAINTS, Node
from drain.objects.key import Key
from drain.objects.node import Node as NodeObject
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod, PodForPdbCheck
from rules.model.api import GROUP, EvictionRequest
from rules.model.decode import DecodeError, decode_model
from rules.text.texts import printable

DEFAULT_TOLERATION: Final = timedelta(seconds=300)
"""The toleration that the DefaultTolerationSeconds admission plugin gives to pods."""
_DUMP_HELP: Final = "create a dump with 'kubectl get nodes,pods -A -o json'"


@dataclass(frozen=True, slots=True)
class ClusterState:
    snapshot: NodeHealthSnapshot
    knows_pods: bool
    """If false, each node is assumed to run one pod with the default tolerations."""
    knows_budgets: bool = False
    """Whether the snapshot has the controller's rate limit state."""
    refusals: tuple[PdbBlockedPod, ...] | None = None
    """The pods on failed nodes that PDBs block, or None if the PDBs are unknown."""
    is_paused: bool = False


class ClusterStateBuilder:
    """Decodes nodes, pods, PDBs and EvictionRequests into a ClusterState. Raises DecodeError."""

    def __init__(self, requester: str) -> None:
        """Create a builder that keeps only the EvictionRequests of ``requester``."""
        self.nodes: dict[str, Node] = {}
        self._without_taints: set[str] = set()
        self._requester = requester
        self._pods: list[tuple[NodePod, PodForPdbCheck]] = []
        self._pdbs: list[Pdb] | None = None
        self._requests: list[NodeHealthRequest] = []

    def add_node(self, value: Any) -> None:
        decoded = decode_model(NodeObject, value)
        node = Node.from_api_object(decoded)
        self.nodes[node.name] = node
        if not any(taint.key in HEALTH_TAINTS for taint in decoded.spec.taints):
            self._without_taints.add(node.name)

    def add_pod(self, value: Any) -> None:
        pod = decode_model(Pod, value)
        self._pods.append((NodePod.from_pod(pod), pod.pdb_check_input))

    def add_pdb(self, value: Any) -> None:
        self.mark_pdbs_listed().append(decode_model(Pdb, value))

    def mark_pdbs_listed(self) -> list[Pdb]:
        """Record that PDBs were listed, even if none exist, and return those collected so far."""
        if self._pdbs is None:
            self._pdbs = []
        return self._pdbs

    def add_request(self, value: Any) -> None:
        """Add an EvictionRequest if the controller created it for a failed node."""
        request = decode_model(EvictionRequest, value)
        own = NodeHealthRequest.from_request(request)
        is_ours = request.spec.requester == self._requester
        if is_ours and own.key.name == request_name(own.pod_uid):
            self._requests.append(own)

    def build_from_dump(self) -> ClusterState:
        """Return the cluster state of a dump. If it has no pods, assume one pod per node.

        Kubernetes gives each failed node a NoSchedule taint at once. A node that lacks even that
        was written by hand, and counts as tainted since it failed.
        """
        for name in self._without_taints:
            self.nodes[name] = replace(self.nodes[name], awaits_taint=False)
        pods = [pod for pod, _ in self._pods] or map(_placeholder_pod, self.nodes.values())
        return self._build(pods, None, knows_pods=bool(self._pods))

    def build_from_cluster(self, state: StoredBuckets | None) -> ClusterState:
        """Return the state of a live cluster, with the rate limit ``state`` if known."""
        return self._build((pod for pod, _ in self._pods), state, knows_pods=True)

    def _build(
        self, pods: Iterable[NodePod], buckets: StoredBuckets | None, *, knows_pods: bool
    ) -> ClusterState:
        stored, index = buckets or StoredBuckets(), PodIndex.from_pods(pods)
        snapshot = NodeHealthSnapshot(
            self.nodes,
            index,
            index.requests_by_uid(self._requests),
            from_lease_state(stored),
            outage=stored.outage,
        )
        refusals = None
        if self._pdbs is not None:
            refusals = tuple(sorted(find_blocked_pods(self.nodes, self._pods, self._pdbs)))
        return ClusterState(snapshot, knows_pods, buckets is not None, refusals)


def read_dump(paths: Iterable[str], requester: str) -> ClusterState:
    """Read nodes, pods, PDBs and the requests of ``requester`` from files. Raises InputError."""
    builder = ClusterStateBuilder(requester)
    for source in find_sources(paths):
        for value in with_progress_bar(_read_objects(source), f"reading {source.name}"):
            try:
                _add_by_kind(value, builder)
            except DecodeError as error:
                name = nested_value(value, "metadata", "name")
                label = f"{value.get('kind')} '{'' if name is None else name}'"
                raise InputError(printable(f"{source.name}: {label}: {error}")) from None
    if not builder.nodes:
        raise InputError(f"the input must contain nodes; {_DUMP_HELP}")
    return builder.build_from_dump()


def _add_by_kind(value: Any, builder: ClusterStateBuilder) -> None:
    group, _, _ = str(value.get("apiVersion", "")).rpartition("/")
    match group, value.get("kind"):
        case "", "Node":
            builder.add_node(value)
        case "", "Pod":
            builder.add_pod(value)
        case "policy", "PodDisruptionBudget":
            builder.add_pdb(value)
        case group, "EvictionRequest" if group == GROUP:
            builder.add_request(value)


def _read_objects(source: Source) -> Iterator[dict[str, Any]]:
    with source.raise_as_input_error():
        for manifest in valid_manifests(source.name, source.read(MAX_DUMP_BYTES)):
            if isinstance(manifest.value, dict):
                yield manifest.value


def _placeholder_pod(node: Node) -> NodePod:
    return NodePod(Key("", node.name), node.name, node.name, DEFAULT_TOLERATION, DEFAULT_TOLERATION)
