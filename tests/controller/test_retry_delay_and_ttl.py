"""The retry delay and the TTLs are off by default, and never act too early."""

from datetime import timedelta
from typing import Any, Final

import pytest
from msgspec.structs import replace

from controller.eviction.plan import ReconcileKind, plan
from controller.eviction.planning.extensions import (
    PlanningOptions,
    TtlExpiry,
    apply_deadline_and_retry_delay,
    check_ttl,
)
from controller.eviction.planning.snapshot import Snapshot
from drain.objects.key import Key
from rules.model.decode import decode_model
from rules.text.times import format_time
from tests.builders import served_objects
from tests.builders.served_objects import NAMESPACE, Document
from tests.fakes.api_store import START

POD: Final = served_objects.pod("web", 1)
EVICTION, REQUEST = Key(NAMESPACE, "pod-1-web"), Key(NAMESPACE, "drain")
HOUR: Final = timedelta(hours=1)


def condition(type_: str, reason: str) -> Document:
    return {
        "type": type_,
        "status": "True",
        "reason": reason,
        "lastTransitionTime": format_time(START),
    }


def snapshot(
    reason: str, *, type_: str = "Failed", requests: bool = True, **metadata: Any
) -> Snapshot:
    """A pod, its Eviction that has ended for ``reason``, and its request with the same status."""
    status = {"observedGeneration": 1, "conditions": [condition(type_, reason)]}
    target = served_objects.target_of(POD)
    eviction = served_objects.eviction(EVICTION.name, target, 3, format_time(START)) | {
        "status": status
    }
    request = served_objects.request("drain", target, 2, format_time(START), "a.io/b", "Eviction")
    eviction["metadata"] |= metadata
    listed = [request | {"status": status}] if requests else []
    return decode_model(
        Snapshot, {"pods": [POD], "evictions": [eviction], "evictionRequests": listed}
    )


@pytest.mark.parametrize(
    ("reason", "after", "damping", "wait"),
    [
        ("NoFurtherResponder", timedelta(), HOUR, HOUR),
        ("NoFurtherResponder", HOUR, HOUR, None),
        ("NoFurtherResponder", timedelta(), timedelta(), None),
        ("CanceledDueToNoRequesters", timedelta(), HOUR, None),
    ],
)
def test_retry_delay_applies_only_after_an_eviction_failed_with_no_further_responder(
    reason: str, after: timedelta, damping: timedelta, wait: timedelta | None
) -> None:
    seen, now = snapshot(reason), START + after
    extras = PlanningOptions(damping=damping)
    planned = plan(ReconcileKind.REQUEST, REQUEST, seen, now)
    planned = apply_deadline_and_retry_delay(
        ReconcileKind.REQUEST, planned, REQUEST, seen, now, extras
    )
    creates = any(write.resource == "evictions" for write in planned.writes)
    assert (creates, planned.requeue_after) == (wait is None, wait)


def test_finished_request_whose_uid_was_filled_in_has_no_ttl() -> None:
    seen, extras = snapshot("PodDeleted", type_="TargetEvicted"), PlanningOptions(request_ttl=HOUR)
    request = seen.eviction_request(REQUEST)
    request.metadata.annotations["usher.dev/filled-uid"] = "true"
    assert check_ttl(ReconcileKind.REQUEST, REQUEST, seen, START + HOUR, extras) == TtlExpiry()


def test_finished_request_expires_after_its_ttl() -> None:
    seen, extras = snapshot("PodDeleted", type_="TargetEvicted"), PlanningOptions(request_ttl=HOUR)
    assert check_ttl(ReconcileKind.REQUEST, REQUEST, seen, START, extras) == TtlExpiry(after=HOUR)
    assert check_ttl(ReconcileKind.REQUEST, REQUEST, seen, START + HOUR, extras) == TtlExpiry(
        is_due=True
    )
    assert (
        check_ttl(ReconcileKind.REQUEST, REQUEST, seen, START + HOUR, PlanningOptions())
        == TtlExpiry()
    )


def test_ttl_and_deadline_are_suspended_while_the_clock_is_untrusted() -> None:
    extras = PlanningOptions(request_ttl=HOUR, deadline=HOUR, trusts_clock=False)
    seen, now = snapshot("PodDeleted", type_="TargetEvicted"), START + 2 * HOUR
    assert check_ttl(ReconcileKind.REQUEST, REQUEST, seen, now, extras) == TtlExpiry(
        after=timedelta(minutes=5)
    )
    assert check_ttl(ReconcileKind.METADATA, EVICTION, seen, now, extras) == TtlExpiry()
    planned = plan(ReconcileKind.EVICTION, EVICTION, seen, now)
    assert (
        apply_deadline_and_retry_delay(ReconcileKind.EVICTION, planned, EVICTION, seen, now, extras)
        is planned
    )


def test_request_that_can_start_another_eviction_does_not_expire() -> None:
    seen, extras = snapshot("CanceledDueToNoRequesters"), PlanningOptions(request_ttl=HOUR)
    assert check_ttl(ReconcileKind.REQUEST, REQUEST, seen, START + HOUR, extras) == TtlExpiry()


def test_withdrawn_request_expires_only_after_its_pod_is_gone() -> None:
    seen, extras = snapshot("CanceledDueToNoRequesters"), PlanningOptions(request_ttl=HOUR)
    (request,) = seen.eviction_requests
    request = replace(request, spec=replace(request.spec, intent="Withdrawn"))
    seen = replace(seen, eviction_requests=(request,))
    assert check_ttl(ReconcileKind.REQUEST, REQUEST, seen, START + HOUR, extras) == TtlExpiry()
    gone = replace(seen, pods=())
    assert check_ttl(ReconcileKind.REQUEST, REQUEST, gone, START + HOUR, extras) == TtlExpiry(
        is_due=True
    )


def test_orphaned_eviction_expires_after_its_ttl() -> None:
    extras = PlanningOptions(orphan_ttl=HOUR)
    seen = snapshot("EvictionInvalid", requests=False)
    assert check_ttl(ReconcileKind.METADATA, EVICTION, seen, START, extras) == TtlExpiry(after=HOUR)
    assert check_ttl(ReconcileKind.METADATA, EVICTION, seen, START + HOUR, extras) == TtlExpiry(
        is_due=True
    )


@pytest.mark.parametrize("has_successor_ended", [False, True])
def test_ended_eviction_with_a_successor_expires_although_a_request_owns_it(
    *, has_successor_ended: bool
) -> None:
    extras = PlanningOptions(orphan_ttl=HOUR)
    owner = {"apiVersion": "v1", "kind": "X", "name": "x", "uid": served_objects.uid(9)}
    seen = snapshot("CanceledDueToNoRequesters", ownerReferences=[owner])
    (first,) = seen.evictions
    second = replace(
        first,
        metadata=replace(first.metadata, name="pod-2-web", uid=served_objects.uid(4)),
        status=first.status if has_successor_ended else replace(first.status, conditions=()),
    )
    seen = replace(seen, evictions=(first, second))

    def expiry(name: str, age: timedelta) -> TtlExpiry:
        return check_ttl(ReconcileKind.METADATA, Key(NAMESPACE, name), seen, START + age, extras)

    assert expiry("pod-1-web", timedelta()) == TtlExpiry(after=HOUR)
    assert expiry("pod-1-web", HOUR) == TtlExpiry(is_due=True)
    assert expiry("pod-2-web", HOUR) == TtlExpiry()


def test_eviction_with_a_request_owner_or_deletion_timestamp_does_not_expire() -> None:
    extras = PlanningOptions(orphan_ttl=HOUR)
    owner = {"apiVersion": "v1", "kind": "X", "name": "x", "uid": served_objects.uid(9)}
    for seen in (
        snapshot("EvictionInvalid"),
        snapshot("EvictionInvalid", requests=False, ownerReferences=[owner]),
        snapshot("EvictionInvalid", requests=False, deletionTimestamp=format_time(START)),
    ):
        assert (
            check_ttl(ReconcileKind.METADATA, EVICTION, seen, START + HOUR, extras) == TtlExpiry()
        )
