"""A pod should declare its responders in the place that the cluster's API mode uses.

That is ``spec.evictionResponders`` in native mode, and the annotation
``usher.dev/eviction-responders`` in CRD mode. Usher's controller reads both unless ``--mode`` is
set. Other controllers ignore the wrong one. If the responders still run, a drain only warns.

Remedy: Move the list in the pod template, and recreate the pod (restarts the pods). If Usher itself
ignores the list, set the chart value ``mode=auto`` instead.

Why: the pod could be evicted without its responders.
Source: Usher's own; docs/concepts.md.
Admitted: spec.evictionResponders in native mode
Refused: only the annotation in native mode
"""

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod
from rules.admission.responders import effective_responders_pod, responders_of
from rules.model.api import RESPONDERS_ANNOTATION
from rules.rule_parts.mutation import ApiMode
from rules.text.hazards import RESTARTS

_FIELD = "spec.evictionResponders"
_PLACES = {
    ApiMode.NATIVE: (_FIELD, f"the annotation {RESPONDERS_ANNOTATION}"),
    ApiMode.CRD: (f"the annotation {RESPONDERS_ANNOTATION}", _FIELD),
}
"""The right and the wrong place for each API mode."""


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if not pod.responders:
        return None
    settings = context.settings
    if settings.is_standing_down and _is_ignored(pod, ApiMode.NATIVE):
        effect = "Kubernetes' own controller ignores, so it is evicted without them"
        return _finding(DrainEffect.BLOCK, ApiMode.NATIVE, effect)
    if settings.mode is not None and _is_ignored(pod, settings.mode):
        effect = f"Usher ignores with mode={settings.mode}, so it is evicted without them"
        finding = _finding(DrainEffect.BLOCK, settings.mode, effect)
        return finding._replace(remedy=f"set the chart value mode=auto, or {finding.remedy}")
    if _is_ignored(pod, context.mode):
        effect = "only Usher reads in this cluster, and only with mode=auto"
        return _finding(DrainEffect.WARN, context.mode, effect)
    return None


def _is_ignored(pod: Pod, mode: ApiMode) -> bool:
    return not responders_of(effective_responders_pod(pod, mode))


def _finding(effect: DrainEffect, mode: ApiMode, consequence: str) -> CheckFinding:
    right, wrong = _PLACES[mode]
    text = f"lists its responders in {wrong}, which {consequence}"
    return CheckFinding(effect, text, f"recreate it with {right} {RESTARTS}")


REASON = PreflightCheck(
    "misplaced-responders", __doc__, (DrainEffect.WARN, DrainEffect.BLOCK), _check
)
