"""Follow the Eviction in which a pod's responders have their turns.

The gate admits a pod whose Eviction has failed, so a failed one still decides the outcome.
"""

from typing import NamedTuple

from drain.hold.responders import started_responders
from rules.model.api import ConditionStatus, ConditionType, Eviction
from rules.model.lifecycle.current_eviction import has_ended
from rules.model.lifecycle.states import CANCELED, condition_of


class FollowedEviction(NamedTuple):
    last_version: Eviction
    """The last one before its end. The controller's cache drops the responders afterwards."""
    has_ended: bool = False
    failure: str = ""
    """The reason for which it has failed."""


def follow_eviction(
    followed: FollowedEviction | None, version: Eviction
) -> FollowedEviction | None:
    """Return what to follow after a new version of any of the pod's Evictions."""
    is_same = followed is not None and followed.last_version.metadata.uid == version.metadata.uid
    if not has_ended(version):
        # `--then-evict` starts further Evictions, in which no responder gets a turn.
        is_empty = followed is not None and not is_same and not started_responders(version)
        return followed if is_empty else FollowedEviction(version)
    if followed is None or not is_same:
        return followed
    failed = condition_of(version.status.conditions, ConditionType.FAILED)
    failure = failed.reason if failed and failed.status == ConditionStatus.TRUE else ""
    return None if failure == CANCELED else followed._replace(has_ended=True, failure=failure)
