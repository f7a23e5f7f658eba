"""The denial messages and warnings that the gate sends to eviction clients.

kubectl prints them at each retry, after ``admission webhook "gate.usher.dev" denied the request:``.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from typing import Final

from drain.time_limits import truncate_keeping_limit
from rules.admission.prediction import PodDenial
from rules.model.api import EvictionResponder
from rules.model.facts import PodToEvict
from rules.model.hold_record import RELEASE_ANNOTATION
from rules.model.lifecycle.denied_reports import with_denied_report
from rules.model.lifecycle.turns import ActiveResponder
from rules.model.policies import SURGE_RESPONDER
from rules.text.texts import printable, truncate
from rules.text.times import format_duration
from webhook.gate.decision import ClassifiedPod, EvictionState
from webhook.gate.progress import GateProgress

MESSAGE_PREFIX: Final = "Eviction triggered evacuation"
"""Do not reword: the descheduler matches this text and counts the pod as being evicted
(``EvictionInBackgroundErrorText``, pkg/descheduler/evictions/evictions.go). A call that cannot
start the responders must not get it."""
UNKNOWN: Final = (
    "the API server is too busy to answer Usher's lookups in time; while that lasts, the pod stays "
    "even past its limit (a higher registration.gate.timeoutSeconds gives the lookups more time)"
)
OVERLOADED: Final = "Usher's webhook is overloaded and has not checked the pod for responders"
_MAX_MESSAGE: Final = 256
"""Characters shown of a responder's message, which may have 4000."""
_MAX_SURGE_MESSAGE: Final = 600
"""The same for surge, which quotes why a replacement is not ready."""
_MAX_DENIAL: Final = 400
"""Characters of a violation, which can quote a whole annotation. The remedy must fit a hold."""


def hold_message(found: ClassifiedPod, progress: GateProgress, now: datetime) -> str:
    """Explain why an eviction is denied with 429 for now."""
    if found.problem:
        return found.problem
    if progress.state is EvictionState.QUEUED and progress.own is not None:
        return f"the eviction is queued: {progress.own.blocker}"
    return waiting_message(progress.turn, found.responders, now)


def paused_message(reason: str) -> str:
    because = f": {truncate(printable(reason), _MAX_MESSAGE)}" if reason else ""
    return f"Usher is paused, and holds this pod until `usher resume`{because}"


def lookup_failed_message(error: str) -> str:
    return f"Usher's webhook cannot check the pod for responders: {error}"


def pod_replaced_message(pod: str) -> str:
    return f'pods "{pod}" not found: the pod that this eviction was held for is gone'


def replacement_denied_message(denial: PodDenial, namespace: str, target: PodToEvict) -> str:
    is_job = target.controller is not None and target.controller.kind == "Job"
    cause = truncate(printable(denial.cause), _MAX_DENIAL)
    return (
        f"Usher would deny the pod's replacement {cause}; "
        f"{denial.remedy(namespace, is_job=is_job)}. If the template is corrected already, or to "
        "evict the pod without a replacement and without its policies and responders: kubectl "
        f"annotate evictionhold -n {namespace} {target.pod.uid} {RELEASE_ANNOTATION}=true"
    )


def waiting_message(
    turn: ActiveResponder | None, responders: Sequence[EvictionResponder], now: datetime
) -> str:
    """Describe the active responder's turn, or list ``responders`` if none is active yet."""
    if turn is not None:
        details = ", ".join(_describe_turn(turn, now))
        length = _MAX_SURGE_MESSAGE if turn.responder == SURGE_RESPONDER else _MAX_MESSAGE
        shown = truncate_keeping_limit(printable(turn.message), length)
        message = f": {shown}" if shown else ""
        return with_denied_report(f"{MESSAGE_PREFIX}: waiting for {details}{message}", turn)
    if not responders:
        return f"{MESSAGE_PREFIX}: waiting for the controller to call the pod's responders"
    names = ", ".join(each.name for each in responders)
    return f"{MESSAGE_PREFIX}: waiting for the pod's responders to start: {names}"


def held_event_message(responders: Sequence[str]) -> str:
    if not responders:
        return "The eviction is held until the pod's PodDisruptionBudget has room for it."
    return f"The eviction is held until the pod's responders finish: {', '.join(responders)}."


def skipped_responders_warning(
    pod: str, found: ClassifiedPod, progress: GateProgress, now: datetime
) -> str:
    """Return the warning for a pod that is evicted without waiting for its responders."""
    if found.problem:
        why = f"they can't be called: {found.problem}"
    elif progress.state is EvictionState.UNSERVED:
        why = "the cluster does not serve lifecycle.k8s.io"
    elif progress.state is EvictionState.INVALID and progress.own is not None:
        why = progress.own.message
    else:
        why = f"the gate only warns. {waiting_message(progress.turn, found.responders, now)}"
    return f"pod {pod} is evicted without its responders; {why}"


def _describe_turn(turn: ActiveResponder, now: datetime) -> Iterator[str]:
    yield f"responder {turn.responder} ({turn.place} of {turn.total})"
    if turn.start_time is not None:
        yield f"whose turn began {format_duration(now - turn.start_time)} ago"
    if turn.expected_completion_time is not None:
        yield _describe_time_left(turn.expected_completion_time - now)
    elif turn.heartbeat_time is None and turn.silent_until is not None:
        yield f"no heartbeat yet; times out in {format_duration(turn.silent_until - now)}"


def _describe_time_left(left: timedelta) -> str:
    if abs(left) < timedelta(seconds=1):
        return "expected to end now"
    span = format_duration(abs(left))
    return f"expected to end in {span}" if left > timedelta() else f"expected to end {span} ago"
