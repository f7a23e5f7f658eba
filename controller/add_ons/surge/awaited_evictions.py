"""Decides for how long a pod keeps its replacement after surge has handed it over."""

from collections.abc import Collection, Iterator
from datetime import datetime, timedelta
from typing import Final

from cachetools import LRUCache

from cluster.event import Event, object_reference
from cluster.recorder import Record
from controller.add_ons.surge.model import ReplacementPhase, Surge
from controller.add_ons.surge.pod_states import PodStates
from controller.add_ons.surge.reader import ObservedDeployment
from drain.disruption.pdbs import find_pdb_denial, pdbs_for_pod
from drain.objects.key import Key
from rules.text.times import format_duration

_MAX_PODS: Final = 4096


class AwaitedEvictions:
    def __init__(self, states: PodStates, record: Record, timeout: timedelta) -> None:
        self._states = states
        self._record = record
        self._timeout = timeout
        self._since: LRUCache[str, datetime] = LRUCache(_MAX_PODS)
        """By UID, since when Usher would let the pod go. A new leader counts from zero."""

    def clear(self) -> None:
        self._since.clear()

    def find(
        self, surge: Surge, observed: ObservedDeployment, turns: Collection[str], now: datetime
    ) -> Iterator[str]:
        """Yield the UIDs of the pods that are being replaced, and whose eviction is expected."""
        replacing = surge.pod_uids(ReplacementPhase.ADDING, ReplacementPhase.LEAVING)
        for uid in replacing & observed.pods.keys():
            pod = observed.pods[uid].pdb_check_input
            if not self._states.is_requested(pod.namespace, uid):
                continue
            if uid in turns or self._states.is_waiting(pod.namespace, uid):
                self._since.pop(uid, None)
            elif now - self._since.setdefault(uid, now) >= self._timeout:
                self._warn(Key(pod.namespace, observed.pods[uid].metadata.name), uid)
                continue
            # A replacement that is still starting can make the PDB refuse the eviction.
            denial = find_pdb_denial(pod, pdbs_for_pod(pod, observed.pdbs))
            if denial is None or uid in surge.pods_left_to_eviction:
                yield uid

    def _warn(self, pod: Key, uid: str) -> None:
        message = (
            f"Removing the pod's replacement, because the pod was not evicted within "
            f"{format_duration(self._timeout)}. To get another, withdraw the eviction, for example "
            "by uncordoning the node, before you try again."
        )
        event = Event("ReplacementExpired", message, is_warning=True)
        self._record(event, [object_reference("v1", "Pod", pod, uid)])
