"""The current zone states and the simulated evictions that ``usher nodes`` prints."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from cli.nodes.pdbs import PdbBlockedPod
from controller.add_ons.node_health.planning.plan import NodeHealthPlan
from controller.add_ons.node_health.planning.simulation import SimulationResult
from controller.add_ons.node_health.planning.zones import Zone


@dataclass(frozen=True, slots=True)
class NodeForecast:
    """The current health of each zone, and the node evictions that a simulation predicts."""

    now: datetime
    plan: NodeHealthPlan
    """The plan at :attr:`now`."""
    simulation: SimulationResult
    knows_pods: bool
    is_simulated: bool
    """Whether a timeline was given. Otherwise nodes keep their current state."""
    token_buckets: Mapping[Zone, float] | None = None
    """Each zone's rate limit tokens at :attr:`now`, from 0 to 1. If None, 1 is assumed."""
    refusals: tuple[PdbBlockedPod, ...] | None = None
    """The pods on failed nodes that PDBs block, or None if the PDBs are unknown."""
    is_paused: bool = False
