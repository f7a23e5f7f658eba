"""Tells which pods no policy can hold once they have a replacement. Pure."""

from collections.abc import Iterable

from rules._hold.conditions import policy_waits
from rules._hold.record import ConditionKind
from rules.policies import AnyPolicy


def only_keep_available(policies: Iterable[AnyPolicy]) -> bool:
    """Whether the policies have no condition but ``keepAvailable``."""
    return all(each.kinds == [ConditionKind.AVAILABILITY] for each in policy_waits(policies))
