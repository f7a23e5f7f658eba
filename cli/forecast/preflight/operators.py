"""Recognize the PDBs that an operator manages, and say what it does when a node is cordoned."""

from collections.abc import Callable
from typing import Final, NamedTuple

from cli.forecast.preflight.check import PreflightContext
from drain.objects.owners import main_owner
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.model.api import OwnerReference
from rules.text.hazards import IF_IT_MAY_GO_DOWN

_BUILT_IN_VERSIONS: Final = ("v1", "apps/v1", "batch/v1")
"""The API versions of Kubernetes' own controllers."""
CNPG_ROLE: Final = "cnpg.io/instanceRole"
"""The pod label that CloudNativePG's PDBs select."""


class Operator(NamedTuple):
    runs: Callable[[Pod, Pdb], bool]
    releases: Callable[[Pod, Pdb], bool]
    """Whether it gets the pod past this PDB. It does nothing about most PDBs that users add."""
    behavior: str
    """What the pod waits for, worded to follow its name."""
    remedy: str
    without_standby: str = ""
    """The remedy for a primary without a standby, if the operator never releases one."""
    needs_all_ready: bool = False
    """Whether it waits for an unready pod of the workload, unless one is Pending."""
    leaves_standbys: bool = False
    """Whether a standby on a cordoned node is of no use until a drain evicts it."""
    swaps_open_pdb: bool = False
    """Whether the drain also depends on it while the PDB allows a disruption."""
    for_pinned_pods: str = ""
    """The remedy for pods whose data is on a node that is to be removed."""


def _is_in_group(owner: OwnerReference | None, group: str) -> bool:
    return owner is not None and owner.api_version.partition("/")[0] == group


def _is_kind(owner: OwnerReference | None, group: str, kind: str) -> bool:
    return owner is not None and owner.kind == kind and _is_in_group(owner, group)


def _selects_one_pod(_: Pod, budget: Pdb) -> bool:
    return budget.status.expected_pods == 1


def _selects_cnpg_primary(pod: Pod, budget: Pdb) -> bool:
    return _selects_one_pod(pod, budget) and pod.metadata.labels.get(CNPG_ROLE) != "replica"


_KNOWN_OPERATORS: Final = (
    # CloudNativePG: internal/controller/replicas.go, ListStatusPods in api/v1/base_funcs.go, and
    # pkg/specs/poddisruptionbudget.go.
    Operator(
        lambda pod, _: _is_in_group(pod.controller, "postgresql.cnpg.io"),
        _selects_cnpg_primary,
        "waits until CloudNativePG promotes a standby",
        "keep all instances ready, and let one standby move to a schedulable node",
        without_standby="set spec.instances: 2 or more on the Cluster. Or, "
        f"{IF_IT_MAY_GO_DOWN}, set spec.enablePDB: false",
        needs_all_ready=True,
        leaves_standbys=True,
    ),
    # Zalando's Postgres operator: pkg/controller/node.go and pkg/cluster/pod.go.
    Operator(
        lambda pod, _: pod.metadata.labels.get("application") == "spilo",
        _selects_one_pod,
        "waits until Zalando's operator moves the primary off the cordoned node",
        "if the operator has a node_readiness_label, also remove that label from the node",
    ),
    # Longhorn: controller/instance_manager_controller.go of longhorn-manager.
    Operator(
        lambda pod, _: _is_kind(pod.controller, "longhorn.io", "InstanceManager"),
        _selects_one_pod,
        "waits until Longhorn has detached the node's volumes",
        "give each volume a healthy replica on another node",
    ),
    # Rook: pkg/operator/ceph/disruption/clusterdisruption/osd.go.
    Operator(
        lambda _, pdb: _is_kind(pdb_owner(pdb), "ceph.rook.io", "CephCluster"),
        lambda *_: True,
        "waits until Rook swaps its PDBs",
        "drain one failure domain at a time, and let Ceph recover in between",
        swaps_open_pdb=True,
        for_pinned_pods="add OSDs on other nodes and remove each drained OSD once Ceph has "
        "recovered without it, or keep the node",
    ),
)
UNKNOWN_PRIMARY: Final = Operator(
    lambda *_: True,
    _selects_one_pod,
    "waits for a switchover, because its PDB selects only the primary",
    "switch over yourself, unless an operator does so on a cordon",
)
UNKNOWN_OPERATOR: Final = Operator(
    lambda pod, pdb: is_custom_resource(pod.controller) and is_custom_resource(pdb_owner(pdb)),
    lambda *_: True,
    "waits until its operator moves it or lifts its PDB, which not every operator does",
    "look up what that operator does on a cordon",
)


def is_node_agent(pod: Pod) -> bool:
    """Whether a known operator runs one such pod on each node that needs it."""
    # Rook: pkg/operator/ceph/cluster/nodedaemon.
    if pod.metadata.labels.get("app") in ("rook-ceph-crashcollector", "rook-ceph-exporter"):
        return True
    return _is_kind(pod.controller, "longhorn.io", "InstanceManager")


def pdb_owner(budget: Pdb) -> OwnerReference | None:
    """Return the PDB's controller, or else any owner. Either may revert changes to the PDB."""
    owners = budget.metadata.owner_references
    return main_owner(owners)


def is_custom_resource(owner: OwnerReference | None) -> bool:
    return owner is not None and owner.api_version not in _BUILT_IN_VERSIONS


def known_operator(pod: Pod, budget: Pdb) -> Operator | None:
    return next((each for each in _KNOWN_OPERATORS if each.runs(pod, budget)), None)


def find_operator(pod: Pod, budget: Pdb, context: PreflightContext) -> Operator | None:
    """Return who may release a pod that its PDB would otherwise keep for good.

    An installer that only owns the PDB moves no pod, and no operator lifts a user's own PDB.
    """
    unknown = UNKNOWN_PRIMARY if pod.key in context.primaries else UNKNOWN_OPERATOR
    operator = known_operator(pod, budget) or unknown
    is_needed = budget.never_allows_disruption or operator.swaps_open_pdb
    is_able = operator.runs(pod, budget) and operator.releases(pod, budget)
    return operator if is_needed and is_able and pod.pdb_check_input.is_ready else None


def remedy_for_pdb(budget: Pdb, edit: str, condition: str = "") -> str:
    """Return ``edit`` under its ``condition``, unless the PDB has an owner that would revert it."""
    prefix = f"{condition}, " if condition else ""
    if (owner := pdb_owner(budget)) is None:
        return prefix + edit
    if owner.kind in ("Pod", "Job") and not is_custom_resource(owner):
        return f"wait until {owner.kind}/{owner.name} ends. Or, {IF_IT_MAY_GO_DOWN}, delete the PDB"
    return f"{prefix}look for a setting in {owner.kind}/{owner.name}, which owns the PDB"
