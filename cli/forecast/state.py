"""What ``usher check`` reads from a cluster. None stands for something that it may not read."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from cli.connection.leadership import Leadership
from cli.connection.unreadable import UnreadableObject
from cli.forecast.objects.autoscalers import NodeAutoscalers
from cli.forecast.objects.hold_storage import HoldStorage
from cli.forecast.objects.quotas import ResourceQuota
from cli.forecast.objects.services import Service
from cli.forecast.objects.storage import PersistentVolume, Storage
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.templates import Templates
from cli.forecast.preflight.workloads import WorkloadObjects
from cluster.installation.patch_limits import MissingPolicy
from cluster.installation.registration.faults import Fault
from cluster.installation.registration.outage_policies import OutagePolicy
from cluster.installation.registration.policy_faults import Gate
from cluster.installation.registration.probe import GateAnswer, Probe
from cluster.installation.registration.webhooks import (
    CLOSED_WEBHOOKS,
    GATE_WEBHOOKS,
    LAST_TRY,
    ConfigurationKey,
    Webhook,
)
from controller.add_ons.surge.deployments import AutoscalerObject
from drain.objects.key import Key
from drain.objects.node import Node
from drain.objects.pod import Pod
from drain.objects.workload import Workload
from rules.admission.prediction import PodDenial
from rules.field import Path
from rules.guards.allowed_responders import EndingGrant
from rules.model.api import EvictionRequest, ObjectMeta
from rules.model.policies import selector_matches
from rules.policy.coverage import is_lifted
from rules.rule_parts.installation import SYSTEM_NAMESPACES

POD_WEBHOOKS: Final = ("pods.mutate.usher.dev",)


def is_part_of_usher(metadata: ObjectMeta) -> bool:
    return metadata.labels.get("app.kubernetes.io/part-of") == "usher"


def _selects_by_responders(webhook: Webhook) -> bool:
    """Whether the webhook gets only the evictions of pods that list responders."""
    return webhook.name in CLOSED_WEBHOOKS and bool(webhook.object_selector.match_labels)


@dataclass(frozen=True, slots=True)
class ClusterState:
    context: PreflightContext
    """The PDBs, policies, namespaces and controller settings."""
    pods: Sequence[Pod] = ()
    webhooks: Sequence[Webhook] | None = None
    gate: GateAnswer = field(default_factory=GateAnswer)
    leadership: Leadership | None = None
    """Without a holder if there is no Lease."""
    held_leases: Sequence[Key] = ()
    """The Lease of each running controller, without those that a tenant could have written."""
    is_api_served: bool = True
    missing_permissions: Mapping[str, str] = field(default_factory=dict)
    """Each with its resource."""
    unchecked: Mapping[str, str] = field(default_factory=dict)
    """The missing permissions that only refine the report."""
    namespace: str = ""
    """The one to report, or "" for all. The pods of others can take a replacement's place."""
    nodes: Sequence[Node] = ()
    empty_fields: Mapping[str, frozenset[Path]] = field(default_factory=dict)
    """The fields that each policy's author left empty, by the policy's UID."""
    volumes: Mapping[tuple[str, str], PersistentVolume] = field(default_factory=dict)
    """The PersistentVolume of each claim, by the claim's namespace and name."""
    deployments: Sequence[Workload] = ()
    autoscalers: Sequence[AutoscalerObject] | None = None
    ordered_sets: frozenset[Key] = frozenset()
    """The StatefulSets with ``OrderedReady``, by workload. Read only if they can matter."""
    services: Sequence[Service] = ()
    """Read only if Usher protects pods, or a webhook may have to admit its own."""
    hold_storage: HoldStorage = field(default_factory=HoldStorage)
    missing_policies: Sequence[MissingPolicy] = ()
    """The admission policies that should limit Usher's own permissions."""
    upstream_doubt: str = ""
    """Why it is unknown whether the upstream controller runs, in a cluster where it can."""
    requests: Sequence[EvictionRequest] = ()
    """Read only if an Eviction has missed a deadline."""
    active_revisions: Mapping[Key, str] = field(default_factory=dict)
    """The revision that serves each blue-green workload. Read only during a release."""
    quotas: Sequence[ResourceQuota] = ()
    registration_faults: Mapping[ConfigurationKey, Fault] = field(default_factory=dict)
    node_autoscalers: NodeAutoscalers = field(default_factory=NodeAutoscalers)
    templates: Templates = field(default_factory=Templates)
    storage: Storage = field(default_factory=Storage)
    room_doubt: str = ""
    """The missing permission without which the nodes' free room is unknown."""
    are_protections_known: bool = True
    """Whether all PDBs and policies could be listed, and the labels that policies select."""
    unreadable: Sequence[UnreadableObject] = ()
    """The listed objects that no other field has, because they cannot be decoded."""
    denied_cron_jobs: Mapping[str, PodDenial] = field(default_factory=dict)
    """Why Usher would deny a CronJob's pods, by its subject."""
    unchecked_cron_jobs: Sequence[str] = ()
    """Those for which that depends on settings that are unknown."""
    ending_grants: Mapping[str, Sequence[EndingGrant]] = field(default_factory=dict)
    """The webhook's warnings about the grants that a workload needs, by its subject."""
    outage_policies: Sequence[OutagePolicy] | None = None
    policy_faults: Mapping[str, Fault] = field(default_factory=dict)
    """Of ``outage_policies``, by subject."""
    lost_surges: Sequence[Key] = ()
    """The Deployments that surge has scaled, and of which it has no record."""

    @property
    def workload_objects(self) -> WorkloadObjects:
        return WorkloadObjects(self.deployments, self.autoscalers, self.volumes)

    @property
    def is_installed(self) -> bool:
        has_webhook = any(each.belongs_to_usher for each in self.webhooks or ())
        may_be_hidden = self.webhooks is None and self.is_api_served
        return has_webhook or may_be_hidden or bool(self.leadership and self.leadership.leader)

    def is_reported(self, namespace: str) -> bool:
        return self.namespace in ("", namespace)

    def is_registered(self, names: Sequence[str]) -> bool:
        """Whether a webhook has one of ``names``; True if that is unknown."""
        return self.webhooks is None or any(each.name in names for each in self.webhooks)

    def is_called_for(
        self, names: Sequence[str], namespace: str, *, has_responders: bool = False
    ) -> bool:
        """Whether a webhook with one of ``names`` selects a pod in ``namespace``."""
        if self.webhooks is None:  # assume the chart's defaults
            return namespace not in (*SYSTEM_NAMESPACES, self.own_namespace)
        labels = self.context.labels_of(namespace)
        return any(
            selector_matches(each.namespace_selector, labels)
            for each in self.webhooks
            if each.name in names and (has_responders or not _selects_by_responders(each))
        )

    def is_admitted_in(self, namespace: str) -> bool:
        """Whether a webhook gets the namespace's evictions that can label them as admitted."""
        if self.webhooks is None:
            return self.is_called_for(GATE_WEBHOOKS, namespace)
        return Gate(self.webhooks).admits_in(self.context.labels_of(namespace))

    def is_excluded(self, namespace: str) -> bool:
        """Whether the gate skips ``namespace``, or would if it were registered."""
        if not self.is_registered(GATE_WEBHOOKS):
            return namespace in SYSTEM_NAMESPACES
        return not self.is_called_for(GATE_WEBHOOKS, namespace)

    @property
    def probed_namespace(self) -> str:
        """Where a dry run shows the most about the gate, or "" if that selects no namespace."""
        context = self.context
        candidates = filter(None, (self.namespace, "default", *context.namespace_labels))
        return min(
            (name for name in candidates if self.is_called_for(GATE_WEBHOOKS, name)),
            key=lambda name: (not self.is_admitted_in(name), is_lifted(context.labels_of(name))),
            default="",
        )

    @property
    def own_namespace(self) -> str:
        return self.leadership.lease.namespace if self.leadership else ""

    @property
    def leader_pod(self) -> Pod | None:
        """Usher's leader, if it is among the pods. Its identity is ``<pod>_<UUID>``."""
        if self.leadership is None:
            return None
        key = self.own_namespace, self.leadership.leader.partition("_")[0]
        return next((pod for pod in self.pods if pod.key == key), None)

    @property
    def may_gate_be_off(self) -> bool:
        """Without the webhook configurations, a gate that is off looks like an unreachable one."""
        return self.webhooks is None and self.gate.probe is Probe.FAILED_OPEN

    @property
    def does_gate_hold(self) -> bool:
        gate = self.gate
        return self.is_registered(GATE_WEBHOOKS) and not gate.has_failed and gate.mode == "hold"

    @property
    def does_gate_fail_closed(self) -> bool:
        """Whether it does so for all pods that it covers, not only for those of ``failClosed``."""
        webhooks = self.webhooks or ()
        return any(each.name == LAST_TRY and each.failure_policy == "Fail" for each in webhooks)

    @property
    def can_responders_start(self) -> bool:
        leader = self.leadership
        is_working = leader is None or (bool(leader.leader) and leader.pause is None)
        return is_working and self.gate.authentication != "wrong"
