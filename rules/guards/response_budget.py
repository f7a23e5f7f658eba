"""A pod should not have more responders than the ``response-budget`` setting allows.

Each unresponsive responder delays the eviction by 20 minutes. The guard judges new pods and
workloads, and each update that changes the list of a pod template.

Why: a node cannot be drained faster than its slowest pod.
Source: Usher's own guard; 20 minutes is the heartbeat deadline of the API.
Admitted: as many responders as the budget
Refused: one more
"""

from collections.abc import Iterator

from rules.field import FieldError, forbidden
from rules.model.api import Pod
from rules.model.lifecycle import states
from rules.pod.responder_lists import lists_for_new_pods
from rules.rule import Context, Enforcement, Rule


def _check(new: Pod, *, old: Pod | None, context: Context) -> Iterator[FieldError]:
    minutes = int(states.HEARTBEAT_DEADLINE.total_seconds()) // 60
    for declared in lists_for_new_pods(new, old, context.root):
        count = len(declared.responders)
        if count > context.response_budget:
            yield forbidden(
                declared.path,
                f"should have at most {context.response_budget} responders: {count} silent ones "
                f"would hold an eviction for {count * minutes} minutes",
            )


RULE: Rule[Pod] = Rule(
    name="response-budget",
    doc=__doc__,
    reads=("spec.evictionResponders", "metadata.annotations"),
    create=_check,
    update=_check,
    guard=True,
    enforcement=Enforcement.WARN,
)
