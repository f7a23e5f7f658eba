"""The state and the responders of an eviction's target pod.

Source: pkg/controller/evictionrequest of Kubernetes 1.38.0-beta.0, and ``getPodFinishTime`` there.
"""

from collections.abc import Iterable
from datetime import datetime
from typing import Final, NamedTuple

from controller.eviction.planning.snapshot import ContainerStatus, Snapshot, TargetPod
from rules.admission.responders import (
    effective_responders_pod,
    responder_list_error,
    responders_of,
)
from rules.model import api
from rules.model.api import (
    EVICTOR,
    EVICTOR_PRIORITY,
    TERMINAL_PHASES,
    EvictionResponder,
    PodReference,
)
from rules.text.times import ZERO

UNSUPPORTED: Final = "Unsupported target type."
POD_GROUP: Final = "Target pod references a SchedulingGroup. Eviction is currently not supported."
"""Condition messages for targets that cannot be evicted."""
_EVICTOR: Final = EvictionResponder(name=EVICTOR, priority=EVICTOR_PRIORITY)


class ResolvedTarget(NamedTuple):
    """A pod reference, and the pods that match its name and its UID."""

    reference: PodReference
    found: TargetPod | None
    """The pod of that name, whatever its UID."""
    holder: TargetPod | None = None
    """The pod of that UID, whatever its name."""

    @classmethod
    def find(cls, snapshot: Snapshot, namespace: str, reference: PodReference) -> ResolvedTarget:
        found = snapshot.pod(namespace, reference.name)
        return cls(reference, found, snapshot.pod_by_uid(namespace, reference.uid))

    @property
    def uid_mismatch(self) -> str | None:
        """An error message if the UID belongs to a pod with another name, or None."""
        if self.holder is None or self.holder.metadata.name == self.reference.name:
            return None
        uid, name = self.reference.uid, self.holder.metadata.name
        return f"Target pod name and UID do not belong together: UID {uid} is that of pod {name}."

    @property
    def pod(self) -> TargetPod | None:
        """The referenced pod, or None if it is gone or was recreated with another UID."""
        if self.found is None or self.found.metadata.uid != self.reference.uid:
            return None
        return self.found

    @property
    def is_terminal(self) -> bool:
        """Whether the pod exists and has succeeded or failed."""
        return self.pod is not None and self.pod.status.phase in TERMINAL_PHASES

    @property
    def is_evicted(self) -> bool:
        """Whether the pod is gone or terminal."""
        return self.pod is None or self.is_terminal

    @property
    def is_in_pod_group(self) -> bool:
        return self.pod is not None and self.pod.spec.scheduling_group is not None

    @property
    def pod_stop_time(self) -> datetime | None:
        """When the pod stopped or is due to stop, or None if the pod does not show it.

        This is the last container's finish time or, if later, the end of the deletion grace period.
        """
        if self.pod is None:
            return None
        finish = _pod_finish_time(self.pod) if self.is_terminal else None
        times = [time for time in (finish, self.pod.metadata.deletion_timestamp) if time]
        return max(times, default=None)

    @property
    def responders(self) -> tuple[EvictionResponder, ...]:
        """The pod's responders and then the evictor. Empty if the pod is gone."""
        if self.pod is None:
            return ()
        return (*responders_of(_responder_declaration(self.pod)), _EVICTOR)

    def responders_error(self, now: datetime) -> str | None:
        """Return why the pod's declared responders are invalid, or None."""
        problem = responder_list_error(_responder_declaration(self.pod), now)
        if problem is None:
            return None
        return f"Target pod declares eviction responders that are not valid: {problem}"


def _responder_declaration(pod: TargetPod | None) -> api.Pod:
    """Return a minimal Pod that holds only the pod's declared responders, for validation."""
    if pod is None:
        return api.Pod()
    metadata = api.ObjectMeta(annotations=pod.metadata.annotations)
    spec = api.PodSpec(eviction_responders=pod.spec.eviction_responders)
    return effective_responders_pod(api.Pod(metadata=metadata, spec=spec))


def _pod_finish_time(pod: TargetPod) -> datetime | None:
    """When the last container finished.

    Restartable init containers count, because they outlive the others.
    """
    finish = _latest_finish_time(pod.status.container_statuses)
    names = {c.name for c in pod.spec.init_containers if c.is_restartable}
    sidecars = [status for status in pod.status.init_container_statuses if status.name in names]
    if not sidecars:
        return finish
    last = _latest_finish_time(sidecars)
    return max(finish, last) if finish and last else last


def _latest_finish_time(statuses: Iterable[ContainerStatus]) -> datetime | None:
    """Return the latest container finish time, or None if there is none or any is unknown."""
    times = []
    for status in statuses:
        finish = status.state.terminated.finished_at if status.state.terminated else None
        if finish is None or finish == ZERO:
            return None
        times.append(finish)
    return max(times, default=None)
