"""The controller's settings that decide how long a pod can be held, as its Lease records them."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Final, NamedTuple

from cluster.installation.upstream import UpstreamState, read_upstream_state
from rules.rule_parts.installation import DEFAULT_WAIT_LIMIT, RECLAIM_TAINTS, Installation
from rules.rule_parts.mutation import ApiMode
from rules.text.durations import to_timedelta

_UNRECORDED: Final = Installation(probes=True)
"""Probes count as on, so that no finding rests on a guess."""


class ControllerSettings(NamedTuple):
    """The defaults apply if the Lease is unreadable, or does not have the settings."""

    installation: Installation = _UNRECORDED
    """The Lease has the wait limit, probes, reclaim taints and surge."""
    eviction_deadline: timedelta = timedelta.max
    is_recorded: bool = False
    is_paused: bool = False
    annotates_nodes: bool = False
    deadlines_resume: datetime | None = None
    """After an outage or a clock jump, the controller enforces no deadline before this time."""
    upstream: UpstreamState | None = None
    """None if the controller has not published it."""
    mode: ApiMode | None = None
    """Where Usher reads a pod's responders. None if the controller has not published it."""

    @property
    def has_surge(self) -> bool:
        """Whether surge may run. It counts as on while that is unknown."""
        return self.installation.surge is not False

    @property
    def is_standing_down(self) -> bool:
        return self.upstream is UpstreamState.ACTIVE


def read_controller_settings(annotations: Mapping[str, str]) -> ControllerSettings:
    wait_limit = to_timedelta(annotations.get("usher.dev/wait-limit", ""))
    deadline = to_timedelta(annotations.get("usher.dev/eviction-deadline", ""))
    taints = annotations.get("usher.dev/reclaim-taints")
    surge = annotations.get("usher.dev/surge")
    installation = Installation(
        wait_limit=DEFAULT_WAIT_LIMIT if wait_limit is None else wait_limit,
        probes=annotations.get("usher.dev/wait-probes") != "false",
        reclaim_taints=RECLAIM_TAINTS if taints is None else tuple(taints.split(",")),
        surge=None if surge is None else surge != "false",
    )
    return ControllerSettings(
        installation=installation,
        eviction_deadline=deadline or timedelta.max,
        annotates_nodes=annotations.get("usher.dev/annotate-held-nodes") == "true",
        is_recorded=wait_limit is not None,
        is_paused="usher.dev/paused" in annotations,
        upstream=read_upstream_state(annotations),
        mode=next((each for each in ApiMode if each == annotations.get("usher.dev/mode")), None),
    )
