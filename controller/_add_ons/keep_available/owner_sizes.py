"""Asks a workload's owner how many pods it wants, while pods seem to be missing or extra.

Usher may only get the ``scale`` subresource, so it has to poll. A pod that is replaced in the usual
time causes no read. An answer only lowers the number of pods that Usher expects. A pod that a quota
denies would otherwise stall the drain, although no turn has cost the workload that pod.
"""

from dataclasses import dataclass
from enum import Enum, auto
from time import monotonic
from typing import Final, NamedTuple

import structlog

from cluster._reads import get_or_none
from cluster._responses.missing_permissions import is_refusal_final
from cluster.client import Cluster
from cluster.failures import ClusterFailure
from cluster.key import Key
from cluster.resources import DEPLOYMENTS, REPLICA_SETS, Resource

_OWNERS: Final = {
    "Deployment": DEPLOYMENTS,
    "ReplicaSet": REPLICA_SETS,
    "StatefulSet": Resource("apps", "v1", "statefulsets"),
}
_POLL_SECONDS: Final = 40.0
"""Longer than a default grace period, and short enough to give a turn within a minute."""
_RETRY_SECONDS: Final = 10.0
_UNEXPLAINED_SECONDS: Final = 30.0
"""An operator usually replaces a pod sooner, and each new message costs a write per waiting pod."""

_log = structlog.get_logger()


class _Mismatch(Enum):
    """Why a workload's pods may not be the ones that its owner wants."""

    ROLLOUT = auto()
    MISSING = auto()
    TERMINATING = auto()


_FIRST_READ_SECONDS: Final = {
    _Mismatch.ROLLOUT: 0.0,
    _Mismatch.MISSING: 3.0,
    _Mismatch.TERMINATING: _POLL_SECONDS,
}


class PodCount(NamedTuple):
    """What the pod cache and the records say about a workload's size."""

    existing: int
    expected: int
    """Its pods, and those that have left and may get a replacement."""
    has_terminating_pod: bool
    """Only an owner that replaces a pod after its end counts such a pod."""
    may_have_extra_pods: bool
    """Whether a rollout has unready pods."""


@dataclass
class _Inquiry:
    """What Usher has asked and learned since a workload's pods last matched its size."""

    mismatch: _Mismatch
    since: float
    next_read: float
    desired: int | None = None
    """None before the first read, and after one without an answer."""


class OwnerSizes:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._inquiries: dict[Key, _Inquiry] = {}

    async def follow(self, workload: Key, count: PodCount) -> int | None:
        """Ask the owner if that is due. Return its last answer, if Usher expects more pods."""
        if (mismatch := _find_mismatch(count)) is None:
            self.forget(workload)
            return None
        inquiry = self._note_mismatch(workload, mismatch)
        if monotonic() >= inquiry.next_read:
            await self.read(workload)
        desired = inquiry.desired
        return desired if desired is not None and desired < count.expected else None

    async def read(self, workload: Key) -> int | None:
        """Ask the owner of a followed workload now. Return None if it does not answer."""
        if (inquiry := self._inquiries.get(workload)) is None:
            return None
        inquiry.desired, inquiry.next_read = None, monotonic() + _POLL_SECONDS
        try:
            inquiry.desired = await _read_replicas(self._cluster, workload)
        except ClusterFailure as failure:
            _log.debug("cannot read a workload's size", **workload._asdict(), error=str(failure))
            if not is_refusal_final(failure):
                inquiry.next_read = monotonic() + _RETRY_SECONDS
        return inquiry.desired

    def may_be_scaled_down(self, workload: Key) -> bool:
        """Whether a pod has been missing for a while, and its owner cannot be asked."""
        inquiry = self._inquiries.get(workload)
        if inquiry is None or inquiry.mismatch is not _Mismatch.MISSING:
            return False
        return inquiry.desired is None and monotonic() - inquiry.since >= _UNEXPLAINED_SECONDS

    def forget(self, workload: Key) -> None:
        self._inquiries.pop(workload, None)

    def clear(self) -> None:
        self._inquiries.clear()

    def _note_mismatch(self, workload: Key, mismatch: _Mismatch) -> _Inquiry:
        now = monotonic()
        first_read = now + _FIRST_READ_SECONDS[mismatch]
        inquiry = self._inquiries.setdefault(workload, _Inquiry(mismatch, now, first_read))
        if inquiry.mismatch is not mismatch:
            inquiry.mismatch, inquiry.since, inquiry.next_read = mismatch, now, first_read
        return inquiry


def _find_mismatch(count: PodCount) -> _Mismatch | None:
    if count.expected > count.existing:
        return _Mismatch.MISSING
    if count.may_have_extra_pods:
        return _Mismatch.ROLLOUT
    return _Mismatch.TERMINATING if count.has_terminating_pod else None


async def _read_replicas(cluster: Cluster, workload: Key) -> int | None:
    """Return None if the pods have no owner that Usher can ask. Raises ClusterFailure.

    A missing owner does not mean zero, because an orphaned ReplicaSet still replaces its pods.
    An owner without pods is another one with the same name, such as an operator's predecessor.
    """
    kind, _, name = workload.name.partition("/")
    if kind not in _OWNERS:
        return None
    key = Key(workload.namespace, name)
    scale = await get_or_none(cluster, _OWNERS[kind], key, subresource="scale")
    if scale is None or not scale.get("status", {}).get("replicas"):
        return None
    return int(scale.get("spec", {}).get("replicas", 0))  # zero is omitted
