"""The Warning Events for a pod that goes although a condition of its policy is unmet."""

from cluster.event import Event
from rules._hold.limits import WaitDecision


def wait_expired_event(decision: WaitDecision) -> Event:
    message = f"The pod is no longer protected: Usher {decision.message}."
    return Event("EvictionWaitExpired", message, is_warning=True)


def wait_skipped_event(decision: WaitDecision) -> Event:
    message = f"The pod is evicted despite its policy, because {decision.message}."
    return Event("EvictionWaitSkipped", message, is_warning=True)
