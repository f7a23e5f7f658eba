"""The controller's settings that decide how long a pod can be held, as its Lease records them."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import NamedTuple

from cluster.installation.upstream import UpstreamState, read_upstream_state
from drain.hold.limits import DEFAULT_WAIT_LIMIT
from drain.hold.node import RECLAIM_TAINTS
from rules.rule_parts.mutation import ApiMode
from rules.text.durations import to_timedelta


class ControllerSettings(NamedTuple):
    """The defaults apply if the Lease is unreadable, or does not have the settings."""

    wait_limit: timedelta = DEFAULT_WAIT_LIMIT
    eviction_deadline: timedelta = timedelta.max
    has_probes: bool = True
    has_surge: bool = True
    is_recorded: bool = False
    is_paused: bool = False
    reclaim_taints: tuple[str, ...] = RECLAIM_TAINTS
    annotates_nodes: bool = False
    stores_holds: bool = True
    """False if no controller that stores EvictionHolds has written the Lease."""
    deadlines_resume: datetime | None = None
    """After an outage or a clock jump, the controller enforces no deadline before this time."""
    upstream: UpstreamState | None = None
    """None if the controller has not published it."""
    mode: ApiMode | None = None
    """Where Usher reads a pod's responders. None if the controller has not published it."""

    @property
    def is_standing_down(self) -> bool:
        return self.upstream is UpstreamState.ACTIVE


def read_controller_settings(annotations: Mapping[str, str]) -> ControllerSettings:
    wait_limit = to_timedelta(annotations.get("usher.dev/wait-limit", ""))
    deadline = to_timedelta(annotations.get("usher.dev/eviction-deadline", ""))
    taints = annotations.get("usher.dev/reclaim-taints")
    return ControllerSettings(
        reclaim_taints=RECLAIM_TAINTS if taints is None else tuple(taints.split(",")),
        wait_limit=DEFAULT_WAIT_LIMIT if wait_limit is None else wait_limit,
        eviction_deadline=deadline or timedelta.max,
        has_probes=annotations.get("usher.dev/wait-probes") != "false",
        has_surge=annotations.get("usher.dev/surge") != "false",
        annotates_nodes=annotations.get("usher.dev/annotate-held-nodes") == "true",
        stores_holds=taints is not None,
        is_recorded=wait_limit is not None,
        is_paused="usher.dev/paused" in annotations,
        upstream=read_upstream_state(annotations),
        mode=next((each for each in ApiMode if each == annotations.get("usher.dev/mode")), None),
    )
