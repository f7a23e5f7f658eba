"""Which responders may take their pod out of service. Once one has started, no wait applies."""

from collections.abc import Iterable
from typing import Final

from drain.disruption.slots import NON_DISRUPTIVE_RESPONDERS
from rules.model.api import EVICTOR, Eviction, ResponderState
from rules.model.policies import SURGE_RESPONDER

_HARMLESS_RESPONDERS: Final = NON_DISRUPTIVE_RESPONDERS | {EVICTOR}


def may_disrupt(responders: Iterable[str]) -> bool:
    """Whether any of these responders may take its pod out of service."""
    return not _HARMLESS_RESPONDERS.issuperset(responders)


def started_responders(eviction: Eviction) -> list[str]:
    """Return the responders that have had or have their turn."""
    responders = eviction.status.target_responders
    return [each.name for each in responders if each.state != ResponderState.INACTIVE]


def has_disruption_started(eviction: Eviction) -> bool:
    return may_disrupt(started_responders(eviction))


def has_surge_ended(eviction: Eviction | None) -> bool:
    """Whether surge has had its turn. If the pod is still there, it has not been replaced."""
    responders = eviction.status.target_responders if eviction else ()
    unfinished = (ResponderState.INACTIVE, ResponderState.ACTIVE)
    return any(each.name == SURGE_RESPONDER and each.state not in unfinished for each in responders)
