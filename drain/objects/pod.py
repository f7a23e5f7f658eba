"""A pod, with every field that the gate, the add-ons and the commands read.

Only admission and the caches of all pods have narrower models, for speed and memory. A new field
must accept every value that an API server stores, or that value would hide the pod from the gate.
"""

from collections.abc import Mapping
from typing import NamedTuple

from drain.objects.gap import Gap
from drain.objects.key import Key
from drain.objects.owners import controller_of, workload_of
from drain.objects.pod_spec import PodSpec
from drain.objects.pod_status import PodStatus, is_ready
from rules.admission.responders import effective_responders_pod, responders_of
from rules.model import api
from rules.model.api import MIRROR_ANNOTATION, TERMINAL_PHASES, OwnerReference
from rules.model.decode import Encoded
from rules.model.lifecycle.states import condition_of
from rules.model.partial_decoding import decode_partially


class PodForPdbCheck(NamedTuple):
    """The fields of a pod that the API server checks against PDBs."""

    namespace: str
    labels: Mapping[str, str]
    phase: str
    is_ready: bool
    is_deleted: bool = False


class Pod(api.Pod):
    spec: PodSpec = PodSpec()
    status: PodStatus = PodStatus()
    gaps: tuple[Gap, ...] = ()
    """The fields of its spec that the forecast does not evaluate. Only ``decode_pod`` sets it."""

    @property
    def key(self) -> Key:
        return Key(self.metadata.namespace, self.metadata.name)

    @property
    def has_ended(self) -> bool:
        """Whether the phase is Succeeded or Failed."""
        return self.status.phase in TERMINAL_PHASES

    @property
    def is_terminating(self) -> bool:
        return self.metadata.deletion_timestamp is not None

    @property
    def is_active(self) -> bool:
        """Whether it is neither finished nor terminating."""
        return not (self.has_ended or self.is_terminating)

    @property
    def is_ready(self) -> bool:
        return is_ready(self.status.conditions)

    @property
    def controller(self) -> OwnerReference | None:
        """The pod's controlling owner reference, or None for a bare pod."""
        return controller_of(self.metadata.owner_references)

    @property
    def is_daemon(self) -> bool:
        """Whether a DaemonSet of ``apps/v1`` controls the pod. kubectl skips no other kind."""
        owner = self.controller
        return owner is not None and (owner.kind, owner.api_version) == ("DaemonSet", "apps/v1")

    @property
    def is_static(self) -> bool:
        return MIRROR_ANNOTATION in self.metadata.annotations

    @property
    def workload(self) -> str:
        """The pod's workload as ``Kind/name``, or "" for a bare pod."""
        metadata = self.metadata
        return workload_of(metadata.owner_references, metadata.labels, metadata.annotations)

    @property
    def has_started(self) -> bool:
        """Whether it runs, or has started an init container that is not a native sidecar."""
        status = self.status
        return status.phase == "Running" or status.is_initializing(self.spec.init_containers)

    @property
    def stays_on_node(self) -> bool:
        """Whether a drain skips it, whatever its phase."""
        return self.is_daemon or self.is_static

    @property
    def workload_key(self) -> Key:
        return Key(self.metadata.namespace, self.workload)

    @property
    def is_unready(self) -> bool:
        """Whether it should be ready and is not."""
        return self.is_active and not self.is_ready

    @property
    def scheduling_error(self) -> str:
        """The scheduler's reason for not placing it, without the part on preemption, or ""."""
        found = condition_of(self.status.conditions, "PodScheduled")
        if found is None or found.reason != "Unschedulable":
            return ""
        return found.message.partition(" preemption: ")[0].rstrip("., ")

    @property
    def responders(self) -> tuple[str, ...]:
        """The names of the pod's responders, in the order of their declaration."""
        return tuple(each.name for each in responders_of(effective_responders_pod(self)))

    @property
    def claims(self) -> list[str]:
        return self.spec.claims

    @property
    def pdb_check_input(self) -> PodForPdbCheck:
        return PodForPdbCheck(
            self.metadata.namespace,
            self.metadata.labels,
            self.status.phase,
            self.is_ready,
            self.is_terminating,
        )


def decode_leniently(document: Encoded) -> Pod:
    """Decode a pod without the fields that are unreadable, for a caller that needs none of them."""
    return decode_partially(Pod, document)[0]
