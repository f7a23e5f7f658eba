"""Every cell of the gate's decision table."""

from datetime import timedelta
from itertools import product

import pytest

from rules.evaluate import EnforcementPolicy
from rules.model.api import RESPONDERS_ANNOTATION, EvictionResponder, ObjectMeta, Pod, PodSpec
from rules.model.facts import LivePod, PodToEvict
from rules.model.request import User
from rules.rule_parts.mutation import ApiMode
from tests.builders.reviews import NOW, POD_UID
from webhook.gate.decision import (
    Answer,
    CallerKind,
    EvictionState,
    GateMode,
    PodState,
    WaitState,
    classify_caller_kind,
    classify_pod,
    decide,
)

WAITING = {
    EvictionState.QUEUED,
    EvictionState.UNASKED,
    EvictionState.REQUESTED,
    EvictionState.RESPONDING,
}
HOLDS_EVICTORS = {PodState.PAUSED, PodState.AWAITS_RETRY}
STALLED = {PodState.UNKNOWN, PodState.OVERLOADED, PodState.UNRECORDED, *HOLDS_EVICTORS}
CANNOT_PROCEED = {EvictionState.INVALID, EvictionState.UNSERVED}
CELLS = list(product(PodState, EvictionState, CallerKind, GateMode))


def waiting(mode: GateMode) -> set[tuple[PodState, EvictionState, CallerKind, GateMode]]:
    """Return the cells that wait for responders, or whose responders are unknown."""
    pods = {*product([PodState.GUARDED], WAITING), *product(STALLED, EvictionState)}
    evictors = set(product(HOLDS_EVICTORS, EvictionState, [CallerKind.EVICTOR], [mode]))
    return {(pod, eviction, CallerKind.ANYBODY, mode) for pod, eviction in pods} | evictors


def test_call_is_held_in_exactly_the_expected_states() -> None:
    held = {cell for cell in CELLS if decide(*cell).answer is Answer.HOLD}
    assert held == waiting(GateMode.HOLD)


def test_call_gets_a_warning_whenever_its_responders_are_skipped() -> None:
    warned = {cell for cell in CELLS if decide(*cell).answer is Answer.WARN}
    listened = [CallerKind.ANYBODY, CallerKind.BREAK_GLASS], [GateMode.HOLD, GateMode.WARN]
    hopeless = set(product([PodState.GUARDED], CANNOT_PROCEED, *listened))
    unreadable = set(product([PodState.UNREADABLE], EvictionState, *listened))
    assert warned == hopeless | unreadable | waiting(GateMode.WARN) | replaced(GateMode.WARN)


def replaced(mode: GateMode) -> set:
    return set(product([PodState.REPLACED], EvictionState, [CallerKind.ANYBODY], [mode]))


def test_only_a_retry_for_a_replaced_pod_gets_404() -> None:
    not_found = {cell for cell in CELLS if decide(*cell).answer is Answer.NOT_FOUND}
    assert not_found == replaced(GateMode.HOLD)


def test_wait_policy_holds_evictions_by_every_caller_except_break_glass_users() -> None:
    for pod, eviction, caller, mode in CELLS:
        expected = {GateMode.HOLD: Answer.HOLD, GateMode.WARN: Answer.WARN}.get(mode, Answer.ADMIT)
        expected = Answer.ADMIT if caller is CallerKind.BREAK_GLASS else expected
        assert decide(pod, eviction, caller, mode, WaitState.HOLDS).answer is expected


@pytest.mark.parametrize("is_dry_run", [False, True])
def test_failed_lookup_holds_the_calls_of_evictors_too(is_dry_run) -> None:
    for cell in product(STALLED, EvictionState, [CallerKind.ANYBODY, CallerKind.EVICTOR]):
        decision = decide(*cell, GateMode.HOLD, WaitState.UNKNOWN, is_dry_run=is_dry_run)
        assert decision.answer is Answer.HOLD


def test_server_dry_run_gets_a_warning_in_place_of_each_denial() -> None:
    for cell, wait in product(CELLS, [WaitState.CLEAR, WaitState.HOLDS]):
        real = decide(*cell, wait).answer
        expected = Answer.WARN if real in (Answer.HOLD, Answer.NOT_FOUND) else real
        assert decide(*cell, wait, is_dry_run=True).answer is expected


def test_reason_of_a_gate_decision_is_always_one_of_its_inputs() -> None:
    assert [cell for cell in CELLS if decide(*cell).reason not in cell] == []


DECLARED = Pod(spec=PodSpec(eviction_responders=(EvictionResponder(name="a.io/b", priority=5000),)))
LIVE = LivePod(POD_UID)


def annotated(text: str) -> Pod:
    return Pod(metadata=ObjectMeta(annotations={RESPONDERS_ANNOTATION: text}))


@pytest.mark.parametrize(
    ("evictee", "uid", "state"),
    [
        (None, "", PodState.GONE),
        (PodToEvict(LIVE, DECLARED), "another", PodState.GONE),
        (PodToEvict(LIVE, DECLARED), POD_UID, PodState.GUARDED),
        (PodToEvict(LIVE, DECLARED), "", PodState.GUARDED),
        (PodToEvict(LIVE, Pod()), "", PodState.PLAIN),
        (PodToEvict(LIVE, annotated("[]")), "", PodState.PLAIN),
        (PodToEvict(LIVE._replace(is_terminal=True), DECLARED), "", PodState.TERMINAL),
        (PodToEvict(LIVE._replace(is_mirror=True), DECLARED), "", PodState.MIRROR),
        (PodToEvict(LIVE, DECLARED, is_terminating=True), "", PodState.TERMINATING),
        (PodToEvict(LIVE._replace(is_grouped=True), DECLARED), "", PodState.UNREADABLE),
        (PodToEvict(LIVE._replace(is_grouped=True), Pod()), "", PodState.PLAIN),
        (PodToEvict(LIVE, annotated("{")), "", PodState.UNREADABLE),
        (PodToEvict(LIVE, annotated('[{"name": "a"}]')), "", PodState.UNREADABLE),
    ],
)
def test_pod_is_classified_by_its_uid_state_and_responders(
    evictee: PodToEvict | None, uid: str, state: PodState
) -> None:
    found = classify_pod(evictee, uid, ApiMode.AUTO, NOW)
    assert found.state is state
    assert bool(found.problem) == (state is PodState.UNREADABLE)
    assert bool(found.responders) == (state is PodState.GUARDED)
    assert classify_pod(evictee, uid, ApiMode.AUTO, NOW + timedelta(days=999)) == found


@pytest.mark.parametrize(
    ("declared", "mode", "state"),
    [
        (DECLARED, ApiMode.CRD, PodState.PLAIN),
        (DECLARED, ApiMode.NATIVE, PodState.GUARDED),
        (annotated('[{"name": "a.io/b", "priority": 5000}]'), ApiMode.CRD, PodState.GUARDED),
        (annotated('[{"name": "a.io/b", "priority": 5000}]'), ApiMode.NATIVE, PodState.PLAIN),
    ],
)
def test_api_mode_decides_which_responder_list_counts(
    declared: Pod, mode: ApiMode, state: PodState
) -> None:
    assert classify_pod(PodToEvict(LIVE, declared), "", mode, NOW).state is state


def test_caller_is_classified_as_evictor_break_glass_or_ordinary() -> None:
    policy = EnforcementPolicy(controllers=frozenset({"usher"}), break_glass=frozenset({"on-call"}))
    evictor = "system:serviceaccount:kube-system:imperative-eviction-responder-controller"
    assert classify_caller_kind(User("usher"), policy) is CallerKind.EVICTOR
    assert classify_caller_kind(User(evictor), policy) is CallerKind.EVICTOR
    assert classify_caller_kind(User("jane", ("devs", "on-call")), policy) is CallerKind.BREAK_GLASS
    # A superuser's call is held too, because administrators run most drains.
    assert classify_caller_kind(User("admin", ("system:masters",)), policy) is CallerKind.ANYBODY
