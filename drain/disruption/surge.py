"""Whether surge can replace a Deployment's pod. Surge and ``usher check`` share this.

Each caller passes the facts that it has read, and the defaults allow a replacement. Surge learns
about quotas, nodes and the Deployment's owner by trying, so only the forecast passes those.
"""

from collections.abc import Collection, Iterator, Sequence
from datetime import timedelta
from enum import Enum, auto
from typing import Final, NamedTuple

from drain.disruption.workload_protection import opts_out_of_surge
from drain.objects.owners import controller_of
from rules.model.api import ObjectMeta, OwnerReference
from rules.model.policies import SURGE_LABEL

REPLACED_MESSAGE: Final = "a replacement is ready, and the pod is deleted"
"""Surge's last message after its own scale-down. A deletion by anything else ends its turn too."""
AWAITS_EVICTION: Final = "a replacement is ready, and the pod awaits its eviction"
"""The ``problem`` in the hold of a pod that surge has replaced, but may not remove."""
DEFAULT_SURGE_TIMEOUT: Final = timedelta(minutes=10)


class ObstacleReason(Enum):
    PAUSED = auto()
    STRATEGY = auto()
    OPT_OUT = auto()
    ROLLOUT = auto()
    AUTOSCALER_OWNER = auto()
    VOLUME = auto()
    VOLUME_WITHOUT_CLAIM = auto()
    SHARED_VOLUME = auto()
    QUOTA = auto()
    PLACEMENT = auto()
    OWNER = auto()


class SurgeObstacle(NamedTuple):
    reason: ObstacleReason
    message: str
    is_certain: bool = True
    """False if it depends on another controller, the storage, or the order of evictions."""


class Claim(NamedTuple):
    name: str
    access_modes: Collection[str]
    """Those of its volume, if it is bound. Empty if the claim cannot be read."""


class Shortfall(NamedTuple):
    """Why there is no room for a second pod."""

    message: str
    is_certain: bool


class SurgeFacts(NamedTuple):
    name: str = ""
    is_paused: bool = False
    strategy: str = "RollingUpdate"
    max_surge: int | str = "25%"
    stalled_rollout: str | None = None
    """The message of a rollout that has missed its progress deadline."""
    owner: str = ""
    """The ``Kind/name`` of the Deployment's owner."""
    autoscaler: ObjectMeta = ObjectMeta()
    claims: Sequence[Claim] = ()
    must_try: bool = False
    """Whether a PDB refuses the eviction, so that surge waits for room without a timeout."""
    quota: Shortfall | None = None
    placement: Shortfall | None = None
    shared_claims: Sequence[Claim] = ()
    """Those that its ready pods share, but only on one node."""
    written_volumes: Sequence[str] = ()
    """The descriptions of those without a claim, if a second pod must not write to them."""
    opt_out: str = ""
    """What :func:`find_opt_out` returns."""


def find_surge_obstacle(facts: SurgeFacts) -> SurgeObstacle | None:
    """Return why no replacement starts before the pod goes. A certain obstacle comes first."""
    return max(_obstacles(facts), key=lambda each: each.is_certain, default=None)


def find_opt_out(deployment: ObjectMeta, template: ObjectMeta) -> str:
    """Say where a Deployment opts out of surge, or return "". No "true" overrides that.

    The same label on its pods is no obstacle: it keeps ``keepAvailable`` from asking for surge.
    """
    places = {
        "its labels": deployment.labels,
        "its annotations": deployment.annotations,
        "its pod template's annotations": template.annotations,
    }
    return next((place for place, entries in places.items() if opts_out_of_surge(entries)), "")


def is_scaled_object(owner: OwnerReference) -> bool:
    return (owner.api_version.partition("/")[0], owner.kind) == ("keda.sh", "ScaledObject")


def _obstacles(facts: SurgeFacts) -> Iterator[SurgeObstacle]:
    yield from _obstacles_in_deployment(facts)
    owner = controller_of(facts.autoscaler.owner_references)
    if owner and not is_scaled_object(owner):
        yield SurgeObstacle(
            ObstacleReason.AUTOSCALER_OWNER,
            f"its HorizontalPodAutoscaler {facts.autoscaler.name} is controlled by "
            f"{owner.kind} {owner.name}, which would revert a higher minReplicas",
        )
    yield from _obstacles_in_volumes(facts)
    if facts.quota:
        yield SurgeObstacle(ObstacleReason.QUOTA, *facts.quota)
    if facts.placement:
        yield SurgeObstacle(ObstacleReason.PLACEMENT, *facts.placement)
    if facts.owner:
        message = f"its owner {facts.owner} may revert a higher replica count"
        yield SurgeObstacle(ObstacleReason.OWNER, message, is_certain=False)


def _obstacles_in_volumes(facts: SurgeFacts) -> Iterator[SurgeObstacle]:
    for claim in facts.claims:
        if not claim.access_modes:
            yield SurgeObstacle(ObstacleReason.VOLUME, describe_unreadable_claim(claim.name))
        elif is_exclusive(claim):
            yield SurgeObstacle(ObstacleReason.VOLUME, describe_exclusive_claim(claim.name))
    for volume in facts.written_volumes:
        yield SurgeObstacle(ObstacleReason.VOLUME_WITHOUT_CLAIM, describe_written_volume(volume))
    for claim in filter(is_exclusive, facts.shared_claims):
        message = f"a second node may be unable to mount PersistentVolumeClaim {claim.name}"
        yield SurgeObstacle(ObstacleReason.SHARED_VOLUME, message, is_certain=False)


def _obstacles_in_deployment(facts: SurgeFacts) -> Iterator[SurgeObstacle]:
    name = f"Deployment {facts.name}"
    if facts.opt_out:
        message = f"{name} opts out of surge with {SURGE_LABEL}=false in {facts.opt_out}"
        yield SurgeObstacle(ObstacleReason.OPT_OUT, message)
    if facts.is_paused:
        yield SurgeObstacle(ObstacleReason.PAUSED, f"{name} is paused")
    if facts.strategy != "RollingUpdate":
        message = f"{name} has the strategy {facts.strategy}, which allows no extra pod"
        yield SurgeObstacle(ObstacleReason.STRATEGY, message)
    if facts.max_surge in (0, "0%"):
        message = f"{name} has maxSurge 0, which allows no extra pod"
        yield SurgeObstacle(ObstacleReason.STRATEGY, message)
    if facts.stalled_rollout is not None:
        message = f"{name} is stuck in a rollout: {facts.stalled_rollout}"
        yield SurgeObstacle(ObstacleReason.ROLLOUT, message)


def describe_exclusive_claim(name: str) -> str:
    return f"PersistentVolumeClaim {name} allows only one node to write"


def describe_written_volume(volume: str) -> str:
    return f"the pod writes to the {volume}, and lacks the label {SURGE_LABEL}=true"


def describe_unreadable_claim(name: str) -> str:
    return f"PersistentVolumeClaim {name} is missing, or Usher may not read it"


def is_exclusive(claim: Claim) -> bool:
    """Whether a second pod could damage the claim's data. Without known modes, it could.

    Kubernetes does not enforce ReadWriteOnce within a node, or on a file share. A volume that also
    has ReadOnlyMany still allows only one node to write.
    """
    modes = set(claim.access_modes)
    return "ReadWriteMany" not in modes and modes != {"ReadOnlyMany"}
