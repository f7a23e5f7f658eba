"""A pod should declare its responders in the place that the cluster's API mode uses.

That is ``spec.evictionResponders`` in native mode, and the annotation
``usher.dev/eviction-responders`` in CRD mode. Usher's controller reads both unless ``--mode`` is
set. Other controllers ignore the wrong one.

Remedy: Move the list in the pod's template, and recreate the pod.

Why: the pod could be evicted without its responders.
Source: Usher's own; docs/concepts.md.
Admitted: spec.evictionResponders in native mode
Refused: only the annotation in native mode
"""

from cli._forecast.objects.pods import DrainedPod
from cli._forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from rules._admission.responders import effective_responders_pod, responders_of
from rules._rule_parts.mutation import ApiMode
from rules.api import RESPONDERS_ANNOTATION

_FIELD = "spec.evictionResponders"
_PLACES = {
    ApiMode.NATIVE: (_FIELD, f"the annotation {RESPONDERS_ANNOTATION}"),
    ApiMode.CRD: (f"the annotation {RESPONDERS_ANNOTATION}", _FIELD),
}
"""The right and the wrong place for each API mode."""


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    mode = context.mode
    if mode is ApiMode.AUTO or not pod.responders:
        return None
    if responders_of(effective_responders_pod(pod, mode)):
        return None
    right, wrong = _PLACES[mode]
    if context.settings.is_standing_down:
        effect = "Kubernetes' own controller ignores, so it is evicted without them"
    else:
        effect = "this cluster may ignore"
    return CheckFinding(
        DrainEffect.BLOCK,
        f"lists its responders in {wrong}, which {effect}",
        f"recreate it with {right}",
    )


REASON = PreflightCheck("misplaced-responders", __doc__, (DrainEffect.BLOCK,), _check)
