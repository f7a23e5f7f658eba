"""Describe a drain, and build its EvictionRequests. No I/O."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final

from controller.eviction.planning.expired_requests import has_missed_deadline
from drain.hold.requests import is_open
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.api import API_VERSION, EvictionRequest, Intent, PodReference
from rules.model.lifecycle.request_metadata import (
    CORDONED_NODE_ANNOTATION,
    DEADLINE_ANNOTATION,
    DELETE_OPTIONS_ANNOTATION,
    DRAIN_LABEL,
    DRAIN_REQUESTER,
    SKIP_REPLACEMENT_CHECK,
    deadline_of,
    drain_label,
    drain_request_name,
    evict_request_name,
    is_done,
    node_cordoned_by_command,
    wants_eviction,
)
from rules.text.times import format_time

_OPTION_ANNOTATIONS: Final = (DEADLINE_ANNOTATION, DELETE_OPTIONS_ANNOTATION)


@dataclass(frozen=True, slots=True)
class DrainSpec:
    """Which pods to evict, as which requester, and with which limits."""

    nodes: tuple[str, ...]
    """The nodes in drain order, or the nodes of ``pods``."""
    pods: frozenset[str] | None = None
    """The pods' UIDs; None when whole nodes are drained."""
    requester: str = DRAIN_REQUESTER
    deadline: datetime | None = None
    """When the evictions fail if they have not finished."""
    then_evict: bool = False
    """Whether to evict the remaining pods without their responders after the deadline."""
    parallel_nodes: int = 1
    pod_selector: str = ""
    grace_period: int | None = None
    """Seconds; None uses each pod's terminationGracePeriodSeconds."""
    skip_wait: timedelta | None = None
    """Skip pods whose deletionTimestamp is older than this."""
    keeps_requests: bool = False
    """Whether the requests stay active after the command stops, and after an uncordon."""
    evicts_without_replacement: bool = False
    """Whether to evict the pods whose replacements Usher would deny."""
    corrected_pods: frozenset[Key] = frozenset()
    """The pods that the gate would hold, although Usher admits the pods of their new templates."""

    @property
    def delete_options(self) -> dict[str, int]:
        return {} if self.grace_period is None else {"gracePeriodSeconds": self.grace_period}

    @property
    def flags_that_upstream_ignores(self) -> list[str]:
        """The flags in use that only Usher's own controller and evictor honor."""
        used = {
            "--deadline": self.deadline is not None,
            "--then-evict": self.then_evict,
            "--grace-period": self.grace_period is not None,
        }
        return [flag for flag, is_used in used.items() if is_used]

    def is_past_deadline(self, now: datetime) -> bool:
        return self.deadline is not None and now >= self.deadline

    @property
    def is_node_drain(self) -> bool:
        """True for ``usher drain``, False for ``usher evict``, which cordons nothing."""
        return self.pods is None

    @property
    def whole_nodes(self) -> tuple[str, ...]:
        """The nodes that are empty when the drain has finished."""
        return self.nodes if self.is_node_drain and not self.pod_selector else ()

    def includes_pod(self, pod: Pod) -> bool:
        """Whether the drain targets ``pod``, ignoring the pod selector and preflight checks."""
        is_on_node = pod.spec.node_name in self.nodes
        return is_on_node and (self.pods is None or pod.metadata.uid in self.pods)

    def request_key(self, pod: Pod) -> Key:
        """Return the key of the pod's EvictionRequest, which is the same on every run."""
        metadata = pod.metadata
        if not self.is_node_drain:
            return Key(metadata.namespace, evict_request_name(metadata.uid))
        return Key(metadata.namespace, drain_request_name(pod.spec.node_name, metadata.uid))

    def request_document(self, pod: Pod, stored: EvictionRequest | None = None) -> dict[str, Any]:
        """Build the pod's EvictionRequest for server-side apply, to replace ``stored``."""
        key, metadata = self.request_key(pod), pod.metadata
        labels = {DRAIN_LABEL: drain_label(pod.spec.node_name)} if self.is_node_drain else {}
        annotations = self._option_annotations()
        if stored is not None and self._accepts_options(pod, stored):
            found = stored.metadata.annotations
            annotations = {name: found[name] for name in _OPTION_ANNOTATIONS if name in found}
        if node := self._cordoned_node(pod):
            annotations[CORDONED_NODE_ANNOTATION] = node
        return {
            "apiVersion": API_VERSION,
            "kind": "EvictionRequest",
            "metadata": {
                **key._asdict(),
                "labels": labels,
                "annotations": annotations | self.call_annotations(pod),
            },
            "spec": {
                "target": {"pod": {"name": metadata.name, "uid": metadata.uid}},
                "requester": self.requester,
                "intent": str(Intent.EVICTION),
            },
        }

    def is_requested(self, pod: Pod, requests: Mapping[Key, EvictionRequest]) -> bool:
        """Whether the pod has an active request that this drain need not change."""
        stored = requests.get(self.request_key(pod))
        if stored is None or not self._accepts_options(pod, stored):
            return False
        wanted = self.call_annotations(pod).get(SKIP_REPLACEMENT_CHECK)
        if stored.metadata.annotations.get(SKIP_REPLACEMENT_CHECK) != wanted:
            return False
        return node_cordoned_by_command(stored) == self._cordoned_node(pod)

    def has_open_request(self, pod: Pod, requests: Mapping[Key, EvictionRequest]) -> bool:
        """Whether this or an earlier run has an active or queued request for the pod."""
        stored = requests.get(self.request_key(pod))
        if stored is None or stored.spec.requester != self.requester:
            return False
        return is_open(stored) and not is_done(stored)

    def _cordoned_node(self, pod: Pod) -> str:
        """Return the node whose uncordon should withdraw the pod's request, or ""."""
        return pod.spec.node_name if self.is_node_drain and not self.keeps_requests else ""

    def _accepts_options(self, pod: Pod, stored: EvictionRequest) -> bool:
        """Whether the request is active, with this drain's deadline and grace period.

        A run without options accepts the stored ones, unless that deadline has been missed.
        """
        if not wants_eviction(stored):
            return False
        if stored.spec.target.pod != PodReference(name=pod.metadata.name, uid=pod.metadata.uid):
            return False  # another's request has the name, and the write will report that
        if has_missed_deadline(stored) and deadline_of(stored) != self.deadline:
            return False
        return self._option_annotations().items() <= stored.metadata.annotations.items()

    def call_annotations(self, pod: Pod) -> dict[str, str]:
        """Return the annotations that the gate must see on the pod's ``pods/eviction`` call."""
        skips_check = self.evicts_without_replacement or pod.key in self.corrected_pods
        return {SKIP_REPLACEMENT_CHECK: "true"} if skips_check else {}

    def _option_annotations(self) -> dict[str, str]:
        annotations = {DEADLINE_ANNOTATION: format_time(self.deadline)} if self.deadline else {}
        if self.delete_options:
            annotations[DELETE_OPTIONS_ANNOTATION] = json.dumps(self.delete_options)
        return annotations
