"""What becomes of a pod's protection while Usher stands down for the upstream controller."""

from typing import Final

from cli.forecast.preflight.check import PreflightContext
from drain.hold.responders import may_disrupt
from drain.objects.pod import Pod
from rules.admission.responders import effective_responders_pod, responders_of
from rules.model.api import TargetResponder
from rules.model.lifecycle.states import sort_responders
from rules.model.policies import WAIT_RESPONDER
from rules.rule_parts.mutation import ApiMode

TURN_OFF_UPSTREAM: Final = (
    "turn off Kubernetes' own eviction controller "
    "(docs/native-api.md#kubernetes-own-eviction-controller)"
)
"""The remedy for every problem that the upstream controller causes."""


def responders_in_order(pod: Pod, context: PreflightContext) -> tuple[str, ...]:
    """Return the pod's own responders that get a turn. Upstream does not read the annotation."""
    mode = ApiMode.NATIVE if context.settings.is_standing_down else ApiMode.AUTO
    responders = sort_responders(
        TargetResponder(name=each.name, priority=each.priority)
        for each in responders_of(effective_responders_pod(pod, mode))
    )
    return tuple(each.name for each in responders)


def why_request_skips_wait(pod: Pod, context: PreflightContext) -> str:
    """Say why no policy would hold an EvictionRequest for the pod, or return "" if one would."""
    if not context.settings.is_standing_down:
        return ""
    names = responders_in_order(pod, context)
    has_wait_responder = WAIT_RESPONDER in names
    if may_disrupt(names[: names.index(WAIT_RESPONDER)] if has_wait_responder else names):
        return "Kubernetes' own controller starts its responders without waiting"
    if not has_wait_responder and pod.metadata.namespace in context.ungated:
        return "the gate does not hold Kubernetes' own evictor in its namespace"
    return ""
