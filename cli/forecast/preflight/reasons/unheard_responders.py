"""A responder that has not reported in any stored Eviction may not be running.

Finished Evictions count too, but only in the namespaces that the command reads. Expect this warning
on a first drain. The built-in surge and wait responders are exempt, unless surge is disabled.

Remedy: Check that the responder is running, and that the pod spells its name correctly.

Why: each responder that sends no heartbeat delays the eviction by 20 minutes.
Source: Usher's own; ``state`` in v1alpha1/types.go for the 20 minutes.
Admitted: a responder that has completed an eviction
Refused: a responder whose name is misspelled
"""

from typing import Final

from cli.forecast.preflight.check import (
    CheckFinding,
    DrainEffect,
    PreflightCheck,
    PreflightContext,
)
from drain.objects.pod import Pod
from rules.model.lifecycle.states import HEARTBEAT_DEADLINE
from rules.model.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.text.hazards import BEFORE_SURGE
from rules.text.times import format_duration

_REMEDY: Final = "check their names and logs"
_SURGE_REMEDY: Final = f"{BEFORE_SURGE} set the chart value surge.enabled=true"


def _check(pod: Pod, context: PreflightContext) -> CheckFinding | None:
    if context.heard is None:
        return None
    known = context.heard | {WAIT_RESPONDER}
    has_surge = context.settings.has_surge
    unheard = [
        name
        for name in pod.responders
        if not (has_surge if name == SURGE_RESPONDER else name in known)
    ]
    if not unheard:
        return None
    remedies = dict.fromkeys(_SURGE_REMEDY if n == SURGE_RESPONDER else _REMEDY for n in unheard)
    cost = format_duration(len(unheard) * HEARTBEAT_DEADLINE)
    return CheckFinding(
        DrainEffect.WARN,
        f"has responders with no earlier report in its namespace ({', '.join(unheard)}); "
        f"it waits {cost} if they are not running",
        ", and ".join(remedies),
    )


REASON = PreflightCheck("unheard-responders", __doc__, (DrainEffect.WARN,), _check, is_note=True)
