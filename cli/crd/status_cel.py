"""CEL versions of the rules for an Eviction's status.

They must test optional fields with ``has`` and accept every stored object; see :mod:`cli.crd`.
The CEL variable ``o`` is an entry of a stored list, and ``n`` is one of the updated list.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from msgspec import structs

from cli.crd.cel import CelRule, self_and_old_self_expressions
from cli.crd.type_hints import unwrap_annotation
from rules.constraints import RESERVED_PRIORITY_END
from rules.model.api import (
    EVICTOR,
    EVICTOR_PRIORITY,
    MAX_TARGET_RESPONDERS,
    ApiType,
    ConditionStatus,
    EvictionStatus,
    ResponderState,
    ResponderStatus,
    TargetResponder,
    Time,
)
from rules.model.lifecycle.states import FINAL_CONDITIONS, PROCESSED, TRANSITIONS


def _cel_list(values: Iterable[str]) -> str:
    return "[" + ", ".join(f"'{value}'" for value in sorted(values)) + "]"


def _has_state(item: str, *states: str) -> str:
    """Build a CEL test that the ``targetResponders`` entry ``item`` is in one of ``states``."""
    return f"(has({item}.state) && {item}.state in {_cel_list(states)})"


def _condition_is(condition: str, status: ConditionStatus) -> str:
    return f"(has({condition}.status) && {condition}.status == '{status}')"


def _same_field(name: str, *, time: bool = False) -> str:
    """Build a CEL test that the field ``name`` is equal, or unset, in both ``n`` and ``o``."""
    left, right = self_and_old_self_expressions(name, time=time, new="n", old="o")
    return f"(has(n.{name}) ? has(o.{name}) && {left} == {right} : !has(o.{name}))"


def _same_status() -> str:
    fields = {info.encode_name: info for info in structs.fields(ResponderStatus)}
    return " && ".join(
        _same_field(name, time=unwrap_annotation(info)[0] is Time) for name, info in fields.items()
    )


def _same_responder_names(new: str, old: str) -> str:
    """Build a CEL test that two lists of responders have the same length and names."""
    names = ", ".join(f"{items}.map(x, x.name)" for items in (new, old))
    return f"(size({new}) == size({old}) && sets.contains({names}))"


def _test_new_responder(condition: str) -> str:
    """Build a CEL test of ``condition``, in which ``n`` is responder ``o`` once updated."""
    return f"self.targetResponders.exists(n, n.name == o.name && {condition})"


_ACTIVE: Final = ResponderState.ACTIVE
_INACTIVE: Final = ResponderState.INACTIVE
_FINAL_TYPES: Final = _cel_list(FINAL_CONDITIONS)

_IS_FINAL: Final = f"""
    (has(self.conditions) && self.conditions.exists(c,
      c.type in {_FINAL_TYPES} && {_condition_is("c", ConditionStatus.TRUE)}))
"""
_MAY_START: Final = _has_state("n", *TRANSITIONS[_INACTIVE])
"""CEL: the updated entry ``n`` has a state that is reachable from Inactive."""
_IS_ACTIVE: Final = f"self.targetResponders.exists(a, {_has_state('a', _ACTIVE)})"
# Kubernetes skips the state checks if a stored list is too long or has duplicate names.
_IS_READABLE: Final = " && ".join(
    f"has({items}) && size({items}) <= {MAX_TARGET_RESPONDERS} "
    f"&& {items}.all(a, {items}.exists_one(b, b.name == a.name))"
    for items in ("self.targetResponders", "self.responders")
)
_WAS_INITIALIZED: Final = "(has(oldSelf.targetResponders) && size(oldSelf.targetResponders) > 0)"
# Tested first in the rules below: few writes change a state, and the rest costs milliseconds.
_UNCHANGED: Final = f"""
    ({_WAS_INITIALIZED} && has(self.targetResponders)
      && self.targetResponders == oldSelf.targetResponders)
"""
# The order of the stored list is undefined if a priority is missing.
_WAS_ORDERED: Final = f"({_WAS_INITIALIZED} && oldSelf.targetResponders.all(o, has(o.priority)))"
_WAS_ACTIVE: Final = (
    f"({_WAS_ORDERED} && oldSelf.targetResponders.exists_one(a, {_has_state('a', _ACTIVE)}))"
)
_WAS_IDLE: Final = (
    f"({_WAS_ORDERED} && !oldSelf.targetResponders.exists(a, {_has_state('a', _ACTIVE)}))"
)

_FIXED_LISTS: Final = (
    CelRule(
        name="fixed-target-responders",
        rule=f"""
            {_UNCHANGED} || !{_WAS_INITIALIZED} || (has(self.targetResponders)
              && {_same_responder_names("self.targetResponders", "oldSelf.targetResponders")})
        """,
        message="must keep the number and the names of its entries",
        field="targetResponders",
    ),
    CelRule(
        name="matching-responders",
        rule=f"""
            has(self.targetResponders) && size(self.targetResponders) > 0
              ? has(self.responders)
                && {_same_responder_names("self.responders", "self.targetResponders")}
              : !has(self.responders) || size(self.responders) == 0
        """,
        message="must have exactly the names of status.targetResponders",
        field="responders",
    ),
)

_FINAL_CONDITIONS: Final = CelRule(
    name="final-conditions",
    rule=f"""
        !has(oldSelf.conditions) || oldSelf.conditions.all(o,
          !(o.type in {_FINAL_TYPES} && {_condition_is("o", ConditionStatus.TRUE)})
          || (has(self.conditions) && self.conditions.exists(n, n.type == o.type
            && !{_condition_is("n", ConditionStatus.FALSE)} && {_same_field("reason")})))
    """,
    message=f"a true {' or '.join(FINAL_CONDITIONS)} must stay True and keep its reason",
    field="conditions",
)

# The part of `rules.model.lifecycle.states.allowed_responder_states` that priorities alone decide.
# These rules reject only writes that would leave an eviction permanently stuck.
_STATE_MACHINE: Final = (
    CelRule(
        name="responder-states",
        rule=f"""
            {_WAS_INITIALIZED} || !has(self.targetResponders) || size(self.targetResponders) == 0
              || (self.targetResponders.all(n, {_has_state("n", _ACTIVE, _INACTIVE)})
                && ({_IS_FINAL}
                || self.targetResponders.exists(a, {_has_state("a", _ACTIVE)}
                  && self.targetResponders.all(n,
                    !has(n.priority) || !has(a.priority) || n.priority <= a.priority))))
        """,
        message="must start with the highest priority 'Active' and all others 'Inactive'",
        field="targetResponders",
    ),
    CelRule(
        name="responder-states",
        rule=f"""
            {_UNCHANGED} || !{_WAS_ACTIVE} || !({_IS_READABLE}) || oldSelf.targetResponders.all(o,
              {_has_state("o", _ACTIVE)}
              ? {_test_new_responder(_has_state("n", *TRANSITIONS[_ACTIVE]))}
              : oldSelf.targetResponders.exists(a, {_has_state("a", _ACTIVE)}
                && a.priority < o.priority)
              ? {_test_new_responder(_same_field("state"))}
              : {_test_new_responder(f"({_MAY_START} || {_same_field('state')})")})
        """,
        message="must keep the states of processed entries, and may move the others only from "
        "'Inactive' to 'Active' to a processed state",
        field="targetResponders",
    ),
    CelRule(
        name="responder-states",
        rule=f"""
            {_UNCHANGED} || !{_WAS_ACTIVE} || !({_IS_READABLE}) || {_IS_FINAL} || {_IS_ACTIVE}
              || !oldSelf.targetResponders.exists(a, {_has_state("a", _ACTIVE)}
                && oldSelf.targetResponders.exists(o, o.priority < a.priority))
        """,
        message="must make the next entry 'Active' when one leaves 'Active'",
        field="targetResponders",
    ),
    CelRule(
        name="responder-states",
        rule=f"""
            {_UNCHANGED} || !{_WAS_IDLE} || !({_IS_READABLE}) || (!{_IS_ACTIVE}
              && (!({_IS_FINAL} || oldSelf.targetResponders.all(o, {_has_state("o", *PROCESSED)}))
                || oldSelf.targetResponders.all(o,
                  {_test_new_responder(_same_field("state"))})))
        """,
        message="may not change when no entry is 'Active'",
        field="targetResponders",
    ),
    CelRule(
        name="reported-completion",
        rule=f"""
            {_UNCHANGED} || !({_IS_READABLE}) || self.targetResponders.all(t,
              !{_has_state("t", ResponderState.COMPLETED)} || self.responders.exists(r,
                r.name == t.name && has(r.completionTime)))
        """,
        message="a 'Completed' entry must have a completionTime in status.responders",
        field="targetResponders",
    ),
)

_ACTIVE_REPORTS: Final = CelRule(
    name="active-reports",
    rule=f"""
        !has(oldSelf.responders) || !has(self.responders) || oldSelf.responders.all(o,
          o in self.responders || !has(self.targetResponders)
          || self.targetResponders.exists(t, t.name == o.name && {_has_state("t", _ACTIVE)})
          || self.responders.all(n, n.name != o.name || ({_same_status()})))
    """,
    message="an entry may change only while its responder is 'Active'",
    field="responders",
)


def _not_before_start_rule(rule_name: str, name: str) -> CelRule:
    """Build a CEL rule that forbids setting the timestamp ``name`` to before ``startTime``."""
    return CelRule(
        name=rule_name,
        # Inside an optional, the API server loses the format and a timestamp is a string.
        rule=f"""
            !has(self.{name}) || (has(self.startTime) && int(self.{name}) >= int(self.startTime))
              || (oldSelf.hasValue() && has(oldSelf.value().{name})
                && int(self.{name}) == int(timestamp(dyn(oldSelf.value().{name}))))
        """,
        message="may not be set without startTime or before it",
        field=name,
        optional_old=True,
    )


_HEARTBEAT: Final = CelRule(
    name="heartbeat-times",
    rule="""
        !has(oldSelf.heartbeatTime) || (has(self.heartbeatTime)
          && int(self.heartbeatTime) >= int(oldSelf.heartbeatTime))
    """,
    message="may not be decreased or removed",
    field="heartbeatTime",
)

_PRIORITY_BAND: Final = CelRule(
    name="responder-priorities",
    rule=f"""
        !has(self.priority) || self.priority < 0 || (self.name == '{EVICTOR}'
          ? self.priority == {EVICTOR_PRIORITY} : self.priority >= {RESERVED_PRIORITY_END})
    """,
    message=f"must be at least {RESERVED_PRIORITY_END}, or {EVICTOR_PRIORITY} for '{EVICTOR}'",
    field="priority",
)

_SINGLE_ACTIVE: Final = CelRule(
    name="responder-states",
    rule=f"size(self.filter(a, {_has_state('a', _ACTIVE)})) <= 1",
    message="may not have more than one 'Active' entry",
)

CEL_RULES_BY_MODEL: Final[Mapping[type[ApiType], Sequence[CelRule]]] = {
    EvictionStatus: (_FINAL_CONDITIONS, *_FIXED_LISTS, *_STATE_MACHINE, _ACTIVE_REPORTS),
    TargetResponder: (_PRIORITY_BAND,),
    ResponderStatus: (
        _HEARTBEAT,
        _not_before_start_rule("heartbeat-times", "heartbeatTime"),
        _not_before_start_rule("expected-completion-times", "expectedCompletionTime"),
        _not_before_start_rule("completion-times", "completionTime"),
    ),
}
LIST_BEHAVIOURS: Final[Mapping[tuple[type[ApiType], str], Sequence[CelRule]]] = {
    (EvictionStatus, "targetResponders"): (_SINGLE_ACTIVE,),
}
