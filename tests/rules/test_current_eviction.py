"""Which of several Evictions of one pod counts."""

from rules.model.api import Condition, Eviction, EvictionStatus, ObjectMeta
from rules.model.lifecycle.current_eviction import (
    new_eviction_name,
    relevance_rank,
    relevant_eviction,
)
from rules.text.times import parse_time

HOURS = [parse_time(f"2026-07-01T{hour}:00:00Z") for hour in (10, 11, 12)]


def _eviction(name: str, created: int = 0, ended: str = "", at: int = 0) -> Eviction:
    conditions = (
        (Condition(type=ended, status="True", last_transition_time=HOURS[at]),) if ended else ()
    )
    return Eviction(
        metadata=ObjectMeta(name=name, creation_timestamp=HOURS[created]),
        status=EvictionStatus(conditions=conditions),
    )


def _relevant(*evictions: Eviction) -> str | None:
    found = relevant_eviction(evictions)
    assert min(evictions, key=relevance_rank, default=None) is found
    return found.metadata.name if found else None


def test_succeeded_eviction_ranks_before_active_and_active_before_failed() -> None:
    failed = _eviction("pod-1-web", ended="Failed", at=2)
    active = _eviction("pod-2-web", created=1)
    succeeded = _eviction("pod-3-web", created=2, ended="TargetEvicted")
    assert _relevant() is None
    assert _relevant(failed) == "pod-1-web"
    assert _relevant(failed, active) == "pod-2-web"
    assert _relevant(failed, active, succeeded) == "pod-3-web"


def test_ties_go_to_the_last_finished_or_first_started_eviction() -> None:
    ends = [_eviction(f"pod-{at}-web", ended="Failed", at=at) for at in range(3)]
    assert _relevant(*ends) == "pod-2-web"
    assert _relevant(_eviction("pod-10-web"), _eviction("pod-9-web")) == "pod-9-web"
    assert _relevant(_eviction("other"), _eviction("pod-9-web")) == "pod-9-web"


def test_new_eviction_name_has_the_next_number_and_fits_253_characters() -> None:
    assert new_eviction_name("web", frozenset()) == "pod-1-web"
    assert new_eviction_name("web", frozenset({"pod-7-web", "pod-9-db", "web"})) == "pod-8-web"
    assert len(new_eviction_name("w" * 253, frozenset())) == 253


def test_newer_eviction_is_current_if_two_failed_in_the_same_second():
    older = _eviction("pod-9-web", ended="Failed", at=2)
    newer = _eviction("pod-10-web", ended="Failed", at=2)
    assert _relevant(older, newer) == _relevant(newer, older) == "pod-10-web"
