"""Read a pod's readiness, without decoding the timestamps of its conditions."""

from collections.abc import Collection

from rules.api import ApiType
from rules.pdbs import READY


class PodCondition(ApiType):
    type: str = ""
    status: str = ""


def is_ready(conditions: Collection[PodCondition]) -> bool:
    return PodCondition(READY, "True") in conditions
