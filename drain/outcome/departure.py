"""What is known about a pod at the moment when it starts to terminate, finishes or disappears."""

from collections.abc import Iterable
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Final, NamedTuple

from drain.hold.clock import note_conditions
from drain.hold.conditions import policy_waits, unmet_conditions
from drain.hold.phases import HoldInputs, decide_hold, note_inputs
from drain.outcome.evictions import FollowedEviction
from rules.model.api import Condition, ConditionStatus, Eviction
from rules.model.hold_record import EvictionHold, PolicyClock
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.states import DEADLINE_EXCEEDED, condition_of
from rules.model.policies import AnyPolicy
from rules.policy.conditions.condition import WaitingPod

_DISRUPTION_TARGET: Final = "DisruptionTarget"
_BY_EVICTION_CALL: Final = "EvictionByEvictionAPI"
"""The API server sets this reason before it deletes the pod (pkg/registry/core/pod/storage)."""


class Cause(StrEnum):
    """How the pod has left."""

    EVICTED = "evicted"
    """By a ``pods/eviction`` call."""
    DELETED = "deleted"
    """By anything else, such as a scale-down, preemption or node pressure."""
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    """Its containers have ended by themselves, with an error."""

    @property
    def has_finished(self) -> bool:
        return self in (Cause.SUCCEEDED, Cause.FAILED)


def departure_cause(phase: str, conditions: Iterable[Condition], *, is_deleted: bool) -> Cause:
    """Read the cause from the first version of a pod that is no longer running."""
    disruption = condition_of(conditions, _DISRUPTION_TARGET)
    if disruption and disruption.status == ConditionStatus.TRUE:
        return Cause.EVICTED if disruption.reason == _BY_EVICTION_CALL else Cause.DELETED
    if is_deleted:
        return Cause.DELETED
    return Cause.SUCCEEDED if phase == "Succeeded" else Cause.FAILED


class Departure(NamedTuple):
    time: datetime
    cause: Cause
    hold: EvictionHold | None = None
    """The pod's record before it became Gone."""
    followed: FollowedEviction | None = None
    responders: tuple[str, ...] = ()
    """Those that the pod lists. A pod that has never run needs none."""

    @property
    def eviction(self) -> Eviction | None:
        return self.followed.last_version if self.followed else None

    @property
    def has_missed_deadline(self) -> bool:
        return self.followed is not None and self.followed.failure == DEADLINE_EXCEEDED

    @property
    def is_released(self) -> bool:
        return self.hold is not None and self.hold.is_overridden

    @property
    def waited(self) -> timedelta:
        """The time since Usher first delayed the pod, or began its Eviction."""
        starts = [self.time]
        if self.hold:
            starts.append(self.hold.metadata.creation_timestamp or self.time)
        if self.eviction:
            starts.append(self.eviction.metadata.creation_timestamp or self.time)
        return self.time - min(starts)

    def with_reports(self, version: Eviction) -> Departure:
        """Add a version of an Eviction that has arrived after the pod left."""
        followed = self.followed
        if followed is None or followed.last_version.metadata.uid != version.metadata.uid:
            return self
        if has_ended(version):  # whatever its reason, it is not why the pod has left
            return self._replace(followed=followed._replace(has_ended=True))
        return self._replace(followed=FollowedEviction(version))


def with_current_conditions(hold: EvictionHold, inputs: HoldInputs, now: datetime) -> EvictionHold:
    """Note which conditions the pod meets. The gate's last write can come too late."""
    decision = decide_hold(hold, inputs, now)
    if decision.reason or decision.surge_until:
        return note_inputs(hold, inputs, now)
    return note_conditions(hold, lambda _: True, now)


def with_met_conditions(
    hold: EvictionHold, pod: WaitingPod, known: Iterable[AnyPolicy], now: datetime
) -> EvictionHold:
    """Note the conditions that the pod has met since its record was written.

    This is for a command, whose ``known`` policies may be old or incomplete. So it unmarks nothing.
    """
    names, unmet = {each.clock_name for each in policy_waits(known)}, unmet_conditions(pod, now)

    def is_met(clock: PolicyClock) -> bool | None:
        is_judged = clock.policy in names and not clock.ends_with_drain
        return True if is_judged and (clock.policy, clock.condition) not in unmet else None

    return note_conditions(hold, is_met, now)
