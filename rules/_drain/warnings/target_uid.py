"""The warning for an EvictionRequest that names its pod without a UID."""

from typing import Final

from rules.mutate import MutationResult
from rules.mutations import fill_target_uid

EVICTS_SUCCESSOR: Final = (
    "applying this request again after its TTL evicts the next pod with that name"
)


def filled_uid_warnings(result: MutationResult) -> list[str]:
    """Warn if a new request has got its UID from the webhook. Validation can no longer tell."""
    if all(applied.mutation != fill_target_uid.MUTATION.name for applied in result.made):
        return []
    return [f"spec.target.pod.uid: not set, so {EVICTS_SUCCESSOR}; set the UID, or apply it once"]
