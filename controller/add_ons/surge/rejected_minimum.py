"""Ends a surge whose autoscaler's minimum cannot be restored, because admission rejects it. Pure.

The raised minimum becomes the value to keep, and so do the replicas that it requires.
"""

from datetime import timedelta
from typing import Final, NamedTuple

from msgspec.structs import replace

from cluster.event import Event
from controller.add_ons.surge.keda import UNSET, ScaledObject, SetMinReplicaCount
from controller.add_ons.surge.model import Autoscaler, ReplicaOverride, SetMinReplicas, Surge

RETRY_TIME: Final = timedelta(minutes=2)
"""How long after the first rejection another one is final."""


class RaisedMinimum(NamedTuple):
    """A minimum that surge has raised, and the state of that surge if it stays so."""

    surge: Surge
    field: str
    original: int
    live: int

    def event(self, error: str) -> Event:
        original = "unset" if self.original == UNSET else self.original
        message = (
            f"{self.field} stays at {self.live}, and was {original} before the surge. "
            f"Restore it yourself, because Usher's write was rejected: {error}"
        )
        return Event("MinimumNotRestored", message, is_warning=True)


def minimum_restored_by(
    write: object, surge: Surge, autoscaler: Autoscaler | None, scaled_object: ScaledObject | None
) -> RaisedMinimum | None:
    """Return the minimum that ``write`` restores, or None for any other write."""
    if isinstance(write, SetMinReplicaCount) and scaled_object:
        count, live = surge.min_replica_count, scaled_object.minimum
        if count and write.replicas == count.users:
            kept = replace(
                _scaled_to(surge, live), min_replica_count=ReplicaOverride.from_replicas(live)
            )
            field = f"minReplicaCount of ScaledObject {write.name}"
            return RaisedMinimum(kept, field, count.users, live)
    # KEDA restores the minimum of an HPA that it owns.
    is_owned = scaled_object and scaled_object.owns_autoscaler
    if isinstance(write, SetMinReplicas) and autoscaler and not is_owned:
        count, live = surge.minimum, autoscaler.minimum
        if count and write.replicas == count.users:
            kept = replace(_scaled_to(surge, live), minimum=ReplicaOverride.from_replicas(live))
            field = "minReplicas of the HorizontalPodAutoscaler"
            return RaisedMinimum(kept, field, count.users, live)
    return None


def _scaled_to(surge: Surge, minimum: int) -> Surge:
    """Keep the replicas that the autoscaler would add again."""
    replicas = replace(surge.replicas, users=max(surge.replicas.users, minimum))
    return replace(surge, replicas=replicas)
