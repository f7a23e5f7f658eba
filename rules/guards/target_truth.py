"""``TargetEvicted`` may become True only when the target is gone, replaced or finished.

The webhook looks the pod up by UID during the write. Superusers are not exempt. The chart exempts
only Usher's controller, which makes the same lookup itself.

Why: requesters act on this condition. Shutting down a node whose pod still runs can lose data.
Source: Usher's own guard.
Admitted: TargetEvicted True after the pod has been deleted
Refused: TargetEvicted True while a pod with that UID runs
Example:
    # status.conditions[0].status: Forbidden: may not be True while pod 'db-0' with UID
    # '9b0a7a5e-5f0c-4b52-9f0c-6f2a1f0e7d11' exists and its phase is neither Succeeded nor Failed
    status:
      conditions:
        - type: TargetEvicted
          status: "False" # until the pod is gone, replaced, Succeeded or Failed
          reason: AwaitingEviction
          message: ""
          lastTransitionTime: "2026-07-01T12:00:00Z"
"""

from collections.abc import Iterator

from rules.field import FieldError, Path, forbidden
from rules.model.api import ConditionType, Eviction, EvictionRequest, PodReference
from rules.model.facts import Lookup, TargetLookup
from rules.model.lifecycle import states
from rules.rule import Context, DenialReason, Rule

type _Object = Eviction | EvictionRequest
_FIELD = Path("status.conditions")


def _lookups(new: _Object, *, old: _Object, context: Context) -> Iterator[Lookup]:
    if (pod := _newly_evicted_target(new, old)) is not None:
        yield TargetLookup(context.namespace, pod.name, pod.uid)


def _check(new: _Object, *, old: _Object, context: Context) -> Iterator[FieldError]:
    if (pod := _newly_evicted_target(new, old)) is None:
        return
    by_uid = context.facts.target_pods(TargetLookup(context.namespace, pod.name, pod.uid)).bearer
    if by_uid is not None and not by_uid.pod.is_terminal:
        types = [condition.type for condition in new.status.conditions]
        index = types.index(ConditionType.TARGET_EVICTED)
        yield forbidden(
            _FIELD.at(index).child("status"),
            f"may not be True while pod '{by_uid.name}' with UID '{pod.uid}' exists and its phase "
            "is neither Succeeded nor Failed",
        )


def _newly_evicted_target(new: _Object, old: _Object) -> PodReference | None:
    """Return the target pod if this status update sets TargetEvicted to True, or else None."""
    evicted = ConditionType.TARGET_EVICTED
    claims = states.is_condition_true(new.status.conditions, evicted)
    if not claims or states.is_condition_true(old.status.conditions, evicted):
        return None
    return old.spec.target.pod


RULE: Rule[_Object] = Rule(
    name="target-truth",
    doc=__doc__,
    reads=("status.conditions", "spec.target"),
    judges=("status.conditions",),
    update_status=_check,
    asks=_lookups,
    guard=True,
    outcome=DenialReason.FORBIDDEN,
)
