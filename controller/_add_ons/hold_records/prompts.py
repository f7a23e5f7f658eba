"""Makes the controller of a ReplicaSet or StatefulSet try again to create a pod that was denied.

Those controllers do not watch quotas or admission rules. They double their delay after each denial,
up to 1,000 seconds, so the backoff can outlast ``atMost`` although the cause has been repaired.
They retry at once when one of their pods changes. So a prompt annotates a pod, and undoes that.
"""

import shlex
from collections.abc import Collection
from dataclasses import dataclass, field
from itertools import islice
from time import monotonic
from typing import Final

import structlog

from cluster.client import Cluster
from cluster.failures import ClusterFailure, NotFound
from cluster.key import Key
from cluster.resources import PODS
from rules._drain.disruption.workload_protection import is_deployment
from rules._text.texts import printable
from rules.api import OwnerReference, PodReference

_INTERVAL_SECONDS: Final = 29.0
"""The second prompt comes just before surge stops waiting for a denied pod, after a minute."""
_MAX_PODS: Final = 3
"""Each costs two writes, and a tenant can give every pod another template."""
_ANNOTATION: Final = "usher.dev/retry"
_MANAGER: Final = "usher-retry"
_PROMPTED_KINDS: Final = ("Deployment", "ReplicaSet", "Rollout", "StatefulSet")

_log = structlog.get_logger()


@dataclass
class _Schedule:
    due: float
    has_failed: bool = False
    annotated: set[PodReference] = field(default_factory=set)
    """The pods that may still have the annotation."""


class Prompts:
    def __init__(self, cluster: Cluster, *, is_permitted: bool) -> None:
        """The permission to patch ``pods/status`` comes with surge."""
        self._cluster = cluster
        self._is_permitted = is_permitted
        self._schedules: dict[Key, _Schedule] = {}

    async def repeat(self, workload: Key, pods: Collection[PodReference]) -> None:
        """Prompt the controllers of these pods if that is due. Without pods, stop.

        The first call only starts the timer.
        """
        if not (pods and self._is_permitted and workload.name.partition("/")[0] in _PROMPTED_KINDS):
            await self.stop(workload)
            return
        next_time = monotonic() + _INTERVAL_SECONDS
        schedule = self._schedules.setdefault(workload, _Schedule(next_time))
        if monotonic() >= schedule.due:
            schedule.due, schedule.has_failed = next_time, False
            for pod in islice(pods, _MAX_PODS):
                schedule.annotated.add(pod)
                if not await self._apply(workload.namespace, pod, {_ANNOTATION: "true"}):
                    schedule.has_failed = True
            await self._remove_annotations(workload, schedule)

    def seconds_until_due(self, workload: Key) -> float | None:
        schedule = self._schedules.get(workload)
        return max(schedule.due - monotonic(), 0) if schedule else None

    async def stop(self, workload: Key) -> None:
        if schedule := self._schedules.pop(workload, None):
            await self._remove_annotations(workload, schedule)

    def clear(self) -> None:
        self._schedules.clear()

    def with_advice(self, denial: str, workload: Key, owner: OwnerReference) -> str:
        """Add the command for after the repair, unless Usher prompts the owner itself."""
        schedule = self._schedules.get(workload)
        is_prompted = self._is_permitted and not (schedule and schedule.has_failed)
        if is_prompted or owner.kind not in _PROMPTED_KINDS:
            return denial
        command = _command(workload.namespace, f"{owner.kind}/{owner.name}")
        return f"{denial}; once that is repaired, make Kubernetes retry with: {command}"

    async def _remove_annotations(self, workload: Key, schedule: _Schedule) -> None:
        for pod in list(schedule.annotated):
            if await self._apply(workload.namespace, pod, {}):
                schedule.annotated.remove(pod)

    async def _apply(self, namespace: str, pod: PodReference, annotations: dict[str, str]) -> bool:
        """Return whether the pod has these annotations of Usher's now, or is gone."""
        key = Key(namespace, pod.name)
        metadata: dict[str, object] = {**key._asdict(), "uid": pod.uid}
        if annotations:  # an empty map would leave the field manager in the pod's managedFields
            metadata["annotations"] = annotations
        document = {"apiVersion": "v1", "kind": "Pod", "metadata": metadata}
        try:
            await self._cluster.apply(PODS, key, document, subresource="status", manager=_MANAGER)
        except NotFound:
            pass
        except ClusterFailure as failure:
            _log.debug("cannot prompt a pod's controller", **key._asdict(), error=str(failure))
            return False
        return True


def advice_for_new_replica_set(workload: Key) -> str:
    """A ReplicaSet without pods cannot be prompted, but it copies its Deployment's annotations."""
    if not is_deployment(workload.name):
        return ""
    return (
        "a new ReplicaSet may have been denied its pods; once that is repaired, make Kubernetes "
        f"retry with: {_command(workload.namespace, workload.name)}"
    )


def _command(namespace: str, owner: str) -> str:
    """A pod's author chooses the name of its owner, so the shell must not interpret that."""
    target = shlex.quote(printable(owner))
    return f"kubectl annotate --overwrite -n {namespace} {target} {_ANNOTATION}=$(date +%s)"
