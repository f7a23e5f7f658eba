"""The Warning Events for a pod that goes although a policy's ``wait`` would still hold it."""

from cluster.event import Event
from rules._wait import WaitDecision


def wait_expired_event(decision: WaitDecision) -> Event:
    message = f"The pod is no longer protected: Usher {decision.message}."
    return Event("EvictionWaitExpired", message, is_warning=True)


def wait_skipped_event(decision: WaitDecision) -> Event:
    message = (
        "The pod is evicted despite its policy, because a responder may already have taken it out "
        f"of service ({decision.message})."
    )
    return Event("EvictionWaitSkipped", message, is_warning=True)
