"""A responder that has not reported in any stored Eviction may not be running.

Finished Evictions count too. Expect this warning on a cluster's first drain. The built-in surge and
wait responders are exempt.

Why: each responder that sends no heartbeat delays the eviction by 20 minutes.
Source: Usher's own; ``state`` in v1alpha1/types.go for the 20 minutes.
Admitted: a responder that has completed an eviction
Refused: a responder whose name is misspelled
"""

from cli.preflight.check import CheckFinding, DrainEffect, PreflightCheck, PreflightContext
from cli.preflight.pods import DrainedPod
from rules.policies import SURGE_RESPONDER, WAIT_RESPONDER
from rules.states import HEARTBEAT_DEADLINE
from rules.times import format_duration


def _check(pod: DrainedPod, context: PreflightContext) -> CheckFinding | None:
    if context.heard is None:
        return None
    known = context.heard | {SURGE_RESPONDER, WAIT_RESPONDER}
    unheard = [name for name in pod.responders if name not in known]
    if not unheard:
        return None
    cost = format_duration(len(unheard) * HEARTBEAT_DEADLINE)
    return CheckFinding(
        DrainEffect.WARN,
        f"has responders with no earlier report in this cluster ({', '.join(unheard)}); "
        f"it waits {cost} if they are not running",
    )


REASON = PreflightCheck("unheard-responders", __doc__, (DrainEffect.WARN,), _check)
