"""Released functions of the gate that Usher itself no longer uses."""

from collections.abc import Iterable

from rules._drain.hold.record import is_recent
from rules._lifecycle.request_metadata import RETRY_WINDOW
from webhook.gate._recording.request_plan import HeldEvictionCall
from webhook.gate.progress import GateEvictionRequest


def retries_for_replaced_pod(
    call: HeldEvictionCall, requests: Iterable[GateEvictionRequest], current_uid: str
) -> bool:
    """Whether this user recently tried to evict a pod with the same name but another UID."""
    others = (own for own in requests if own.pod.uid != current_uid)
    times = (own.last_eviction_call_time(call.user) for own in others)
    return any(is_recent(RETRY_WINDOW, time, call.time) for time in times)
