"""Which pods a drain requests, waits for and leaves, and its estimate of the remaining time."""

from dataclasses import replace
from datetime import timedelta
from typing import Any, Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cli.drain.planning import (
    SETTLING,
    DrainHistory,
    DrainState,
    TimeEstimate,
    drain_progress,
    estimate_time_left,
    plan_drain,
    remaining_pods,
)
from cli.drain.spec import DrainSpec
from cli.forecast.preflight.check import PreflightContext
from cli.forecast.preflight.results import check_pod
from cli.status.overview import Overview, PodEviction, PodSummary, pod_evictions
from drain.objects.key import Key
from drain.objects.pod import Pod
from rules.model.api import EVICTOR, Eviction, EvictionRequest
from rules.model.decode import decode_model
from rules.model.lifecycle.request_metadata import (
    CORDONED_NODE_ANNOTATION,
    DEADLINE_ANNOTATION,
    DRAIN_LABEL,
    SKIP_REPLACEMENT_CHECK,
)
from rules.text.times import ZERO, format_time
from tests.builders.drain_states import DRAIN_SPEC, drain_state
from tests.builders.drained_pods import FAILOVER, NOW, PROXY, owner, pod

DEADLINE: Final = NOW + timedelta(minutes=10)
WEB: Final = pod()
DELETED: Final = "2026-07-01T12:00:00Z"
ANOTHER_DEADLINE: Final = (
    "was not evicted before the deadline of another request; withdraw that one and run again"
)


def stored(one: Pod, order: DrainSpec = DRAIN_SPEC, **status: Any) -> dict[Key, EvictionRequest]:
    """The request for ``one`` as the API server has it."""
    document = order.request_document(one) | {"status": {"observedGeneration": 1, **status}}
    document["metadata"]["generation"] = 1
    return {order.request_key(one): decode_model(EvictionRequest, document)}


def withdrawn(one: Pod) -> dict[Key, EvictionRequest]:
    ((key, request),) = stored(one).items()
    return (
        {key: decode_model(EvictionRequest, {"spec": {"intent": "Withdrawn"}})} if request else {}
    )


def failed(reason: str) -> dict[str, Any]:
    condition = {"type": "Failed", "status": "True", "reason": reason, "message": "So it is."}
    return {"conditions": [condition | {"lastTransitionTime": format_time(NOW)}]}


def eviction_of(one: Pod, status: dict[str, Any]) -> dict[str, PodEviction]:
    """Return the Eviction of ``one``, whose eviction has been requested."""
    target = {"pod": {"name": one.metadata.name, "uid": one.metadata.uid}}
    document = {"metadata": {"namespace": "shop"}, "spec": {"target": target}, "status": status}
    place = PodSummary(one.metadata.uid, one.spec.node_name)
    requests = stored(one).values()
    found = pod_evictions({one.key: place}, [decode_model(Eviction, document)], requests)
    return {each.uid: each for each in found}


def test_eviction_of_each_pod_is_requested_once() -> None:
    assert drain_state(WEB).due == (WEB,)
    assert drain_state(WEB, requests=stored(WEB)).waiting == (WEB,)
    assert drain_state(WEB, requests=withdrawn(WEB)).due == (WEB,)
    asked = drain_state(
        WEB, requests=stored(WEB), memory=DrainHistory(NOW, asked={WEB.metadata.uid: ZERO})
    )
    assert (asked.due, asked.waiting, asked.is_over) == ((), (WEB,), False)


def test_request_is_rewritten_for_a_new_deadline_and_kept_without_one() -> None:
    urgent = replace(DRAIN_SPEC, deadline=DEADLINE)
    assert drain_state(WEB, requests=stored(WEB), order=urgent).due == (WEB,)
    assert drain_state(WEB, requests=stored(WEB, urgent), order=urgent).waiting == (WEB,)
    assert drain_state(WEB, requests=stored(WEB, urgent)).waiting == (WEB,)


def test_request_for_another_pod_does_not_count_because_of_its_name() -> None:
    spec = {"intent": "Eviction", "target": {"pod": {"name": "other", "uid": "other"}}}
    taken = {DRAIN_SPEC.request_key(WEB): decode_model(EvictionRequest, {"spec": spec})}
    assert drain_state(WEB, requests=taken).due == (WEB,)


def test_request_that_ends_in_the_queue_does_not_withdraw_the_drain() -> None:
    status = {"observedGeneration": 1} | failed("EvictionInvalid")
    ended = {"metadata": {"generation": 1}, "spec": {"intent": "Withdrawn"}, "status": status}
    requests = {DRAIN_SPEC.request_key(WEB): decode_model(EvictionRequest, ended)}
    memory = DrainHistory(NOW, asked={WEB.metadata.uid: ZERO})
    (left,) = drain_state(WEB, requests=requests, memory=memory).left
    assert left.reason == "cannot be evicted: So it is."


def test_pods_outside_the_drain_are_not_requested() -> None:
    elsewhere = decode_model(Pod, {"spec": {"nodeName": "node-2"}})
    ended, daemon = pod(phase="Succeeded"), pod(ownerReferences=[owner("DaemonSet")])
    assert drain_state(elsewhere, ended).is_over
    assert drain_state(WEB, order=DrainSpec(("node-1",), frozenset({"another"}))).is_over
    assert [left.uid for left in drain_state(daemon).left] == [daemon.metadata.uid]


def test_terminating_pod_is_awaited_and_not_requested() -> None:
    going = pod(deletionTimestamp=DELETED)
    assert drain_state(going).waiting == (going,)
    memory = DrainHistory(NOW, refusals={going.metadata.uid: "no"})
    assert drain_state(going, memory=memory).waiting == (going,)


@pytest.mark.parametrize(
    ("requests", "evictions", "reason"),
    [
        ({}, {}, "was not evicted: its request was withdrawn"),
        (withdrawn(WEB), {}, "was not evicted: its request was withdrawn"),
        (stored(WEB, **failed("EvictionInvalid")), {}, "cannot be evicted: So it is."),
        (
            stored(WEB),
            eviction_of(WEB, failed("DeadlineExceeded")),
            "was not evicted before the deadline; run again with a new --deadline",
        ),
    ],
)
def test_pod_with_a_withdrawn_or_failed_request_is_reported_as_not_evicted(
    requests: Any, evictions: Any, reason: str
) -> None:
    memory = DrainHistory(NOW, asked={WEB.metadata.uid: ZERO})
    standing = drain_state(WEB, requests=requests, evictions=evictions, memory=memory)
    assert [left.reason for left in standing.left] == [reason]
    assert standing.is_over


def test_failure_from_before_a_new_request_is_ignored() -> None:
    """The controller has not started a new Eviction yet."""
    memory = DrainHistory(NOW, asked={WEB.metadata.uid: NOW + timedelta(seconds=1)})
    overdue = eviction_of(WEB, failed("DeadlineExceeded"))
    assert drain_state(WEB, requests=stored(WEB), evictions=overdue, memory=memory).waiting == (
        WEB,
    )
    document = DRAIN_SPEC.request_document(WEB) | {"status": failed("EvictionInvalid")}
    document["metadata"]["generation"] = 2
    requests = {DRAIN_SPEC.request_key(WEB): decode_model(EvictionRequest, document)}
    assert drain_state(WEB, requests=requests, memory=memory).waiting == (WEB,)


@pytest.mark.parametrize("reason", ["NoFurtherResponder", "CanceledDueToNoRequesters"])
def test_pod_is_still_awaited_after_a_failure_that_the_controller_retries(reason: str) -> None:
    memory = DrainHistory(NOW, asked={WEB.metadata.uid: ZERO})
    evictions = eviction_of(WEB, failed(reason))
    assert drain_state(WEB, requests=stored(WEB), evictions=evictions, memory=memory).waiting == (
        WEB,
    )


def test_pod_is_still_awaited_after_the_deadline_with_then_evict() -> None:
    order = replace(DRAIN_SPEC, deadline=DEADLINE, then_evict=True)
    memory = DrainHistory(NOW, asked={WEB.metadata.uid: ZERO})
    evictions = eviction_of(WEB, failed("DeadlineExceeded"))
    standing = drain_state(
        WEB, requests=stored(WEB, order), evictions=evictions, memory=memory, order=order
    )
    assert standing.waiting == (WEB,)


@pytest.mark.parametrize("then_evict", [False, True])
def test_drain_gives_up_at_its_deadline_although_the_eviction_continues(then_evict) -> None:
    order = replace(DRAIN_SPEC, deadline=NOW, then_evict=then_evict)
    requests = stored(WEB, order, **failed("DeadlineExceeded"))
    memory = DrainHistory(NOW, asked={WEB.metadata.uid: ZERO})
    state = drain_state(WEB, requests=requests, memory=memory, order=order, now=NOW)
    assert (len(state.waiting), len(state.left)) == ((1, 0) if then_evict else (0, 1))


def test_pod_created_well_after_the_cordon_is_not_evicted() -> None:
    """The scheduler may have chosen the node before the cordon. A later pod must tolerate it."""
    soon, late = (
        pod(name, creationTimestamp=format_time(NOW + SETTLING + timedelta(seconds=more)))
        for name, more in (("soon", 0), ("late", 1))
    )
    standing = drain_state(soon, late)
    assert standing.due == (soon,)
    (left,) = standing.left
    assert left.pod == late.key
    assert "cordoned" in left.reason
    single = DrainSpec(("node-1",), frozenset({late.metadata.uid}))
    assert drain_state(late, order=single).due == (late,)


def test_recreated_pod_counts_as_new_and_its_predecessor_as_gone() -> None:
    memory = DrainHistory(NOW, asked={"uid-of-web-0": ZERO}, seen={"uid-of-web-0": WEB})
    namesake = pod(uid="another")
    standing = drain_state(namesake, requests=stored(WEB), memory=memory)
    assert (standing.gone, standing.due) == (1, (namesake,))


def test_request_names_and_labels_differ_between_drain_and_evict() -> None:
    document = replace(DRAIN_SPEC, deadline=DEADLINE).request_document(WEB)
    assert document["metadata"] == {
        "namespace": "shop",
        "name": "drain-node-1-uid-of-web-0",
        "labels": {DRAIN_LABEL: "node-1"},
        "annotations": {
            DEADLINE_ANNOTATION: "2026-07-01T12:10:00Z",
            CORDONED_NODE_ANNOTATION: "node-1",
        },
    }
    single = DrainSpec(("node-1",), frozenset({"uid-of-web-0"})).request_document(WEB)
    assert single["metadata"] == {
        "namespace": "shop",
        "name": "evict-uid-of-web-0",
        "labels": {},
        "annotations": {},
    }


def status_with_responders(*states: str, **report: str) -> dict[str, Any]:
    """Give two responders and the evictor these states. The first Active one has ``report``."""
    names = (PROXY, FAILOVER, EVICTOR)
    active = names[states.index("Active")]
    targets = [
        {"name": name, "priority": priority, "state": state}
        for name, priority, state in zip(names, (9000, 8000, 100), states, strict=True)
    ]
    return {"targetResponders": targets, "responders": [{"name": active, **report}]}


START: Final = format_time(NOW - timedelta(minutes=5))
SOON: Final = format_time(NOW + timedelta(minutes=2))


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        (
            status_with_responders("Active", "Inactive", "Inactive", startTime=START),
            TimeEstimate(timedelta(minutes=35), is_expected=False),
        ),
        (
            status_with_responders("Completed", "Active", "Inactive", startTime=START),
            TimeEstimate(timedelta(minutes=15), is_expected=False),
        ),
        (
            status_with_responders(
                "Completed", "Active", "Inactive", startTime=START, expectedCompletionTime=SOON
            ),
            TimeEstimate(timedelta(minutes=2), is_expected=True),
        ),
        (
            status_with_responders(
                "Active", "Inactive", "Inactive", startTime=START, expectedCompletionTime=SOON
            ),
            TimeEstimate(timedelta(minutes=35), is_expected=False),
        ),
        (status_with_responders("Completed", "Completed", "Active", startTime=START), None),
    ],
)
def test_remaining_time_is_estimated_from_the_responders_reports(
    status: Any, expected: TimeEstimate | None
) -> None:
    assert estimate_time_left(eviction_of(WEB, status).values(), NOW) == expected


def test_summary_gives_a_reason_for_each_remaining_pod() -> None:
    asked, going, due = pod("asked"), pod("going", deletionTimestamp=DELETED), pod("due")
    evictions = eviction_of(
        asked, status_with_responders("Active", "Inactive", "Inactive", startTime=START)
    ).values()
    standing = DrainState((due,), (asked, going), (), 0)
    left = remaining_pods(drain_progress(Overview(NOW, None, tuple(evictions)), standing))
    assert {each.pod.name: each.reason for each in left} == {
        "asked": f"is still waiting for {PROXY} (1 of 2)",
        "going": "is still terminating",
        "due": "is still waiting for the controller",
    }


@given(st.lists(st.sampled_from("abcdef"), unique=True), st.sets(st.sampled_from("abcdef")))
def test_each_pod_is_in_exactly_one_state(present: list[str], asked: set[str]) -> None:
    pods = [pod(name) for name in present]
    requests = {
        key: each for one in pods if one.metadata.name in asked for key, each in stored(one).items()
    }
    memory = DrainHistory(NOW, seen={f"uid-of-{name}": pod(name) for name in asked})
    standing = drain_state(*pods, requests=requests, memory=memory)
    assert len(standing.due) + len(standing.waiting) + len(standing.left) == len(present)
    assert standing.gone == len(asked - set(present))


def test_first_replacement_on_the_cordoned_node_is_not_evicted() -> None:
    memory = DrainHistory(NOW, asked={WEB.metadata.uid: NOW}, seen={WEB.metadata.uid: WEB})
    replacement = pod("web-1", creationTimestamp=format_time(NOW))
    unrelated = pod("job", creationTimestamp=format_time(NOW), ownerReferences=[owner("Job")])
    state = drain_state(replacement, unrelated, memory=memory)
    assert ([left.pod for left in state.left], state.due) == ([replacement.key], (unrelated,))


@pytest.mark.parametrize("phase", ["Succeeded", "Failed"])
@pytest.mark.parametrize("seen", [{WEB.metadata.uid: WEB}, {}], ids=["this drain", "another"])
def test_evicted_pod_is_awaited_until_it_is_deleted(phase, seen) -> None:
    assert drain_state(pod(phase=phase, finalizers=["acme.io/backup"])).is_over
    stopped = pod(phase=phase, deletionTimestamp=DELETED, finalizers=["acme.io/backup"])
    state = drain_state(stopped, memory=DrainHistory(NOW, seen=seen))
    (left,) = remaining_pods(drain_progress(Overview(DEADLINE, None, ()), state))
    assert left.reason == "is still stuck terminating: waiting for finalizers acme.io/backup"


@pytest.mark.parametrize("then_evict", [False, True])
def test_queued_pod_is_requested_after_the_deadline_only_with_then_evict(then_evict) -> None:
    order = replace(DRAIN_SPEC, deadline=DEADLINE, then_evict=then_evict)
    outlooks = [check_pod(WEB, PreflightContext(NOW))]
    state = plan_drain(outlooks, {}, {}, order, DrainHistory(NOW), now=DEADLINE)
    assert (len(state.due), len(state.left)) == ((1, 0) if then_evict else (0, 1))


def test_estimate_does_not_overflow_in_the_year_9999():
    last = "9999-12-31T23:59:59Z"
    status = status_with_responders(
        "Active", "Inactive", "Inactive", startTime=START, expectedCompletionTime=last
    )
    estimate = estimate_time_left(eviction_of(WEB, status).values(), NOW)
    assert (NOW + estimate.left).year == 9999


@pytest.mark.parametrize(
    ("started", "now", "reasons"),
    [
        (NOW, NOW + timedelta(seconds=89), []),
        (NOW, NOW + timedelta(seconds=90), [ANOTHER_DEADLINE]),
        (NOW + timedelta(seconds=1), NOW + timedelta(seconds=1), [ANOTHER_DEADLINE]),
    ],
    ids=["just passed", "pod was not evicted", "passed before this run"],
)
def test_drain_lets_another_command_evict_a_pod_after_that_commands_deadline(started, now, reasons):
    uid = WEB.metadata.uid
    release = stored(WEB, DrainSpec(("node-1",), frozenset({uid}), deadline=NOW))
    requests = stored(WEB) | release
    overdue = eviction_of(WEB, failed("DeadlineExceeded"))[uid]
    evictions = {uid: replace(overdue, requests=tuple(requests.values()))}
    results = [check_pod(WEB, PreflightContext(NOW))]
    history = DrainHistory(started, asked={uid: ZERO})
    state = plan_drain(results, requests, evictions, DRAIN_SPEC, history, now=now)
    assert [left.reason for left in state.left] == reasons
    assert state.is_over == bool(reasons)


def test_pod_is_no_replacement_for_a_copy_with_the_same_owner_reference() -> None:
    copy = pod(namespace="copy", uid="copy")
    memory = DrainHistory(NOW, asked={"copy": NOW}, seen={"copy": copy})
    original = pod(creationTimestamp=format_time(NOW))
    assert drain_state(original, memory=memory).due == (original,)


@pytest.mark.parametrize("keeps", [False, True])
def test_later_run_decides_whether_an_uncordon_withdraws_and_keeps_the_deadline(keeps) -> None:
    """A request that Usher 0.15 has stored equals one of ``--keep-requests``."""
    requests = stored(WEB, replace(DRAIN_SPEC, deadline=DEADLINE, keeps_requests=not keeps))
    spec = replace(DRAIN_SPEC, keeps_requests=keeps)
    assert not spec.is_requested(WEB, requests)
    annotations = spec.request_document(WEB, *requests.values())["metadata"]["annotations"]
    assert annotations[DEADLINE_ANNOTATION] == "2026-07-01T12:10:00Z"
    assert (CORDONED_NODE_ANNOTATION in annotations) is not keeps


def test_request_skips_the_replacement_check_only_with_its_flag_or_for_a_corrected_pod() -> None:
    def skips(spec: DrainSpec) -> bool:
        return SKIP_REPLACEMENT_CHECK in spec.request_document(WEB)["metadata"]["annotations"]

    assert skips(replace(DRAIN_SPEC, evicts_without_replacement=True))
    assert skips(replace(DRAIN_SPEC, corrected_pods=frozenset({WEB.key})))
    assert not skips(replace(DRAIN_SPEC, corrected_pods=frozenset({Key("shop", "other")})))


def test_request_that_skips_the_replacement_check_is_rewritten_without_the_flag() -> None:
    lenient = replace(DRAIN_SPEC, evicts_without_replacement=True)
    assert drain_state(WEB, requests=stored(WEB, lenient)).due == (WEB,)
    assert drain_state(WEB, requests=stored(WEB), order=lenient).due == (WEB,)
    assert drain_state(WEB, requests=stored(WEB, lenient), order=lenient).waiting == (WEB,)
