"""Decides when to ask a workload's owner how many pods it wants, and remembers the answer.

Usher may only get the ``scale`` subresource, so it has to poll. A pod that is replaced in the usual
time causes no read.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto
from functools import partial
from time import monotonic
from typing import Final

import structlog

from cluster.failures import ClusterFailure
from cluster.responses.missing_permissions import (
    is_refusal_final,
    is_refusal_new,
    retry_until_decided,
)
from controller.add_on_base import AddOnContext
from controller.add_ons.keep_available.unready import is_unready, unready_pods_that_delay_turns
from controller.workloads.index import CachedPod, has_several_templates
from controller.workloads.owners import Scale, has_scale, read_scale
from drain.disruption.workload_protection import is_deployment
from drain.objects.key import Key
from drain.sizes import Sizes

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
    STALL = auto()
    """A pod waits for its turn, and none becomes ready. The pods of a scale-up may be denied."""


_FIRST_READ_SECONDS: Final = {
    _Mismatch.ROLLOUT: 0.0,
    _Mismatch.MISSING: 3.0,
    _Mismatch.TERMINATING: _POLL_SECONDS,
    _Mismatch.STALL: 60.0,
}


@dataclass
class _Inquiry:
    """What Usher has asked and learned since a workload's pods last matched its size."""

    mismatch: _Mismatch
    since: float
    next_read: float
    scale: int | None = None
    """None before the first read, and after one without an answer."""


class OwnerSizes:
    def __init__(self, core: AddOnContext, scaled_objects: Callable[[Key], Sequence[str]]) -> None:
        """``scaled_objects`` names the objects whose sizes add up to that of a workload."""
        self._core = core
        self._scaled_objects = scaled_objects
        self._inquiries: dict[Key, _Inquiry] = {}
        self._unreadable: set[Key] = set()
        """The workloads whose last read has found no owner."""
        self._reported_permissions: set[str] = set()

    async def follow(
        self, workload: Key, pods: Sequence[CachedPod], sizes: Sizes, *, is_turn_awaited: bool
    ) -> bool:
        """Ask the owner if that is due, or forget its answer if the pods match their size.

        Return whether :meth:`answer` has changed.
        """
        before = self.answer(workload)
        mismatch = _find_mismatch(workload.name, pods, sizes)
        if mismatch is None and is_turn_awaited and any(map(is_unready, pods)):
            mismatch = _Mismatch.STALL
        if mismatch is None:
            self._inquiries.pop(workload, None)
        elif monotonic() >= self._note_mismatch(workload, mismatch).next_read:
            await self.read(workload)
        return self.answer(workload) != before

    def note_ready_pod(self, workload: Key) -> None:
        """A pod that becomes ready ends a stall."""
        inquiry = self._inquiries.get(workload)
        if inquiry and inquiry.mismatch is _Mismatch.STALL:
            inquiry.next_read = monotonic() + _FIRST_READ_SECONDS[_Mismatch.STALL]

    def answer(self, workload: Key) -> int | None:
        """Return how many pods the owner wanted at the last read, if it answered."""
        inquiry = self._inquiries.get(workload)
        return inquiry.scale if inquiry else None

    async def read(self, workload: Key) -> None:
        """Ask the owner of a followed workload now. After a failure, there is no answer."""
        if inquiry := self._inquiries.get(workload):
            with suppress(ClusterFailure):
                await self._ask(workload, inquiry)

    async def read_for_last_pod(self, workload: Key) -> Scale | None:
        """Ask before a workload goes down. Return None if it has no owner that can be asked.

        Raises ClusterFailure.
        """
        inquiry = self._note_mismatch(workload, _Mismatch.MISSING)
        return await retry_until_decided(partial(self._ask, workload, inquiry))

    def can_ask(self, workload: Key) -> bool:
        """Whether an answer may come. A read that fails does not change that."""
        return has_scale(workload.name) and workload not in self._unreadable

    def is_pod_missing(self, workload: Key) -> bool:
        inquiry = self._inquiries.get(workload)
        return inquiry is not None and inquiry.mismatch is _Mismatch.MISSING

    def may_be_scaled_down(self, workload: Key) -> bool:
        """Whether a pod has been missing for a while, and its owner cannot be asked."""
        if not self.is_pod_missing(workload):
            return False
        inquiry = self._inquiries[workload]
        return inquiry.scale is None and monotonic() - inquiry.since >= _UNEXPLAINED_SECONDS

    def forget(self, workload: Key) -> None:
        self._inquiries.pop(workload, None)
        self._unreadable.discard(workload)

    def clear(self) -> None:
        self._inquiries.clear()
        self._unreadable.clear()

    async def _ask(self, workload: Key, inquiry: _Inquiry) -> Scale | None:
        """Raises ClusterFailure."""
        inquiry.scale, inquiry.next_read = None, monotonic() + _POLL_SECONDS
        try:
            scale = await read_scale(self._core.cluster, workload, self._scaled_objects(workload))
        except ClusterFailure as failure:
            _log.debug("cannot read a workload's size", **workload._asdict(), error=str(failure))
            if is_refusal_final(failure):
                self._report_missing_permission(failure.explanation)
            inquiry.next_read = monotonic() + (0.0 if is_refusal_new(failure) else _RETRY_SECONDS)
            raise
        if scale is None:
            self._unreadable.add(workload)
        else:
            self._unreadable.discard(workload)
            inquiry.scale = scale.wanted
        return scale

    def _report_missing_permission(self, explanation: str) -> None:
        if explanation not in self._reported_permissions:
            self._reported_permissions.add(explanation)
            _log.warning(f"keepAvailable cannot read the sizes of workloads: {explanation}")

    def _note_mismatch(self, workload: Key, mismatch: _Mismatch) -> _Inquiry:
        now = monotonic()
        first_read = now + _FIRST_READ_SECONDS[mismatch]
        inquiry = self._inquiries.setdefault(workload, _Inquiry(mismatch, now, first_read))
        if inquiry.mismatch is not mismatch:
            inquiry.mismatch, inquiry.since, inquiry.next_read = mismatch, now, first_read
        return inquiry


def _find_mismatch(workload: str, pods: Sequence[CachedPod], sizes: Sizes) -> _Mismatch | None:
    if sizes.is_pod_missing:
        return _Mismatch.MISSING
    if (
        is_deployment(workload)
        and has_several_templates(pods)
        and unready_pods_that_delay_turns(pods)
    ):
        return _Mismatch.ROLLOUT
    return _Mismatch.TERMINATING if any(pod.value.health.is_deleted for pod in pods) else None
