"""A preflight check, which the CLI's output calls a "reason", with its input and its result."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import NamedTuple

from cli.connection.controller_settings import ControllerSettings
from drain.disruption.pdbs import pdbs_for_pod
from drain.disruption.surge import SurgeFacts
from drain.hold.node import NodeState
from drain.objects.key import Key
from drain.objects.pdb import Pdb
from drain.objects.pod import Pod
from rules.model.hold_record import EvictionHold
from rules.model.policies import AnyPolicy
from rules.rule_parts.mutation import ApiMode


class DrainEffect(StrEnum):
    """How the result of a check affects the drain."""

    LEAVE = "leave"
    """The drain skips the pod."""
    WARN = "warn"
    """The drain evicts the pod and prints a warning."""
    BLOCK = "block"
    """The eviction would be blocked or would skip responders. A dry run exits with 1. A real drain
    warns and continues, because the cause can be fixed while it waits.
    """
    REFUSE = "refuse"
    """The drain stops before it writes anything: the pod cannot be evicted, or a flag is needed."""


@dataclass(frozen=True, slots=True)
class AcceptedRisks:
    """The risks that the user accepts, with the same flags as in kubectl drain."""

    ignore_daemonsets: bool = False
    delete_emptydir_data: bool = False
    force: bool = False


class DeniedReplacement(NamedTuple):
    problem: str
    """Worded to follow the pod's name."""
    remedy: str
    is_certain: bool


@dataclass(frozen=True, slots=True)
class PreflightContext:
    """The flags and cluster state that the checks read."""

    now: datetime
    permits: AcceptedRisks = field(default_factory=AcceptedRisks)
    budgets: tuple[Pdb, ...] = ()
    """All PDBs of the pods' namespaces."""
    mode: ApiMode = ApiMode.AUTO
    """Whether the API is native or served by CRDs; AUTO if unknown."""
    heard: frozenset[str] | None = None
    """The responders that have reported in any stored Eviction; None if unknown."""
    policies: tuple[AnyPolicy, ...] | None = None
    """The policies of the cluster and of the pods' namespaces; None if unknown."""
    namespace_labels: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    settings: ControllerSettings = field(default_factory=ControllerSettings)
    primaries: frozenset[Key] = frozenset()
    """The pods that are alone under a PDB, in a workload that has a pod to switch over to."""
    queued: frozenset[Key] = frozenset()
    """The pods of the PDBs that select a pod whose responders may take it out of service."""
    unschedulable: Mapping[Key, str] = field(default_factory=dict)
    """For each PDB that allows 0, the scheduler's reason for not placing one of its pods."""
    surge_obstacles: Mapping[Key, str] = field(default_factory=dict)
    """Why surge cannot replace a workload's pods, by namespace and ``Kind/name``, if known."""
    holds: Mapping[str, EvictionHold] = field(default_factory=dict)
    """By pod UID."""
    node_states: Mapping[str, NodeState] = field(default_factory=dict)
    lone_pods: frozenset[Key] = frozenset()
    """The pods that are alone under a PDB that allows 0, and have no pod to switch over to."""
    autoscalers: Mapping[Key, str] | None = None
    """The ``Kind/name`` that sets a workload's replica count, by workload; None if unknown."""
    is_requested: bool = False
    """Whether the drain creates EvictionRequests, like ``usher drain``, or calls the gate."""
    keeps_denied_pods: bool = False
    """Whether the drain requests nothing for a pod whose replacement Usher would deny."""
    ungated: frozenset[str] = frozenset()
    """The namespaces in which the gate does not hold the upstream evictor, as far as is known."""
    unready_members: Mapping[Key, Pod] = field(default_factory=dict)
    """One pod of each workload that is neither ready nor finished, a Pending one if possible."""
    workload_sizes: Mapping[Key, int] = field(default_factory=dict)
    """The replicas of each workload whose pods have been listed."""
    scalable: Mapping[Key, bool] = field(default_factory=dict)
    """Whether a Deployment can safely run one more replica, by workload, if known."""
    max_replicas: Mapping[Key, int] = field(default_factory=dict)
    """The maximum of each workload's autoscaler."""
    behind_recent_evictions: frozenset[Key] = frozenset()
    """The pods whose PDB allows 0 only because it counts a ready pod as evicted."""
    ready_counts: Mapping[Key, int] = field(default_factory=dict)
    """The ready replicas of each workload whose pods have been listed."""
    surge_facts: Mapping[Key, SurgeFacts] = field(default_factory=dict)
    """Of each Deployment with a ready pod, by workload, if its pods have been listed."""
    owners: Mapping[Key, str] = field(default_factory=dict)
    """The ``Kind/name`` that may revert changes to a workload, by workload, if known."""
    denied_replacements: Mapping[Key, DeniedReplacement] = field(default_factory=dict)
    """Why Usher's pod webhook would deny a pod's replacement, by pod."""
    gate_denials: Mapping[Key, str] = field(default_factory=dict)
    """Why it would deny a copy of a pod, which makes the gate hold that pod."""
    unchecked_replacements: frozenset[Key] = frozenset()
    """The pods for which a denial depends on settings of the webhook that are unknown."""
    has_hidden_policies: bool = False
    """Whether ``policies`` lacks those of a kind that the user may not list."""
    unscheduled_pods: Mapping[Key, Pod] = field(default_factory=dict)
    """The pod that each entry of ``unschedulable`` is about."""
    tied: frozenset[Key] = frozenset()
    """The pods that can return only to their own node, as far as their volumes are known."""
    desired_replicas: Mapping[Key, int] = field(default_factory=dict)
    """The ``spec.replicas`` of each Deployment that has been read, by workload."""
    shared_pdbs: frozenset[Key] = frozenset()
    """The PDBs that select the pods of several workloads."""
    may_be_single: frozenset[Key] = frozenset()
    """The workloads in a rollout that have one pod of each template."""
    awaiting_nodes: frozenset[Key] = frozenset()
    """The workloads of ``surge_obstacles`` for which surge waits for a node until its limit."""
    coverage_policies: tuple[AnyPolicy, ...] = ()
    """The leader's list of the namespaces whose pods have responders. ``policies`` lacks it."""

    def surge_gives_up_early(self, workload: Key) -> bool:
        return workload in self.surge_obstacles and workload not in self.awaiting_nodes

    def labels_of(self, namespace: str) -> Mapping[str, str]:
        """Return a namespace's labels. If they are unknown, return the one that all have."""
        return self.namespace_labels.get(namespace) or {"kubernetes.io/metadata.name": namespace}

    def pdbs_of(self, pod: Pod) -> tuple[Pdb, ...]:
        """Return the PDBs that apply to the pod's eviction."""
        return pdbs_for_pod(pod.pdb_check_input, self.budgets)


class CheckFinding(NamedTuple):
    effect: DrainEffect
    text: str
    """The problem, worded to follow the pod's name."""
    remedy: str = ""
    """``usher check`` reports only the results that have one."""
    summary: str = ""
    """What ``usher check`` prints in place of ``text``, so that several workloads share a line."""
    keeps_pod: bool = False
    """With ``BLOCK``: the drain requests nothing for the pod, and does not wait for it."""


@dataclass(frozen=True, slots=True)
class PreflightCheck:
    """What one pod decides. ``usher check`` reports its results as a finding of the same name."""

    name: str
    doc: str
    """The text for ``usher explain``: a docstring like a rule's."""
    effects: tuple[DrainEffect, ...]
    """Every effect that ``look`` can report."""
    look: Callable[[Pod, PreflightContext], CheckFinding | None]
    skips_later_checks: bool = False
    """Whether a result skips all later checks. Only these checks run on terminating pods."""
    is_note: bool = False
    """Whether it leaves the exit code of ``usher check`` at 0."""
    flag: str = ""
    """The flag that accepts the risk, in ``usher drain`` and in ``kubectl drain``."""
    explains_hang: bool = False
    """Whether its result can be why the forecast expects the pod to stay."""
