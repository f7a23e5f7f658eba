"""What Usher writes on EvictionRequests."""

from rules.model.api import EvictionRequest, EvictionRequestSpec, Intent, ObjectMeta
from rules.model.lifecycle.request_metadata import (
    CALL_TIME_ANNOTATION,
    DEADLINE_ANNOTATION,
    deadline_of,
    drain_label,
    earliest_deadline,
    last_eviction_call_time,
    wants_eviction,
)
from rules.text.formats import is_dns_subdomain, is_label_value
from rules.text.times import parse_time

TIME = "2026-07-01T12:00:00Z"


def _request(**annotations: str) -> EvictionRequest:
    spec = EvictionRequestSpec(intent=Intent.EVICTION)
    return EvictionRequest(metadata=ObjectMeta(annotations=annotations), spec=spec)


def test_deadline_and_last_call_time_are_parsed_from_request_annotations() -> None:
    request = _request(**{DEADLINE_ANNOTATION: TIME, CALL_TIME_ANNOTATION: TIME})
    assert deadline_of(request) == last_eviction_call_time(request) == parse_time(TIME)


def test_missing_or_invalid_deadline_is_none() -> None:
    assert deadline_of(_request()) is None
    assert deadline_of(_request(**{DEADLINE_ANNOTATION: "tomorrow"})) is None


def test_earliest_deadline_of_the_active_requests_applies() -> None:
    late = _request(**{DEADLINE_ANNOTATION: "2026-07-01T13:00:00Z"})
    early = _request(**{DEADLINE_ANNOTATION: TIME})
    withdrawn = EvictionRequest(
        metadata=ObjectMeta(annotations={DEADLINE_ANNOTATION: "2026-07-01T11:00:00Z"}),
        spec=EvictionRequestSpec(intent=Intent.WITHDRAWN),
    )
    assert earliest_deadline([late, _request(), early, withdrawn]) == parse_time(TIME)
    assert earliest_deadline([_request(), withdrawn]) is None


def test_drain_label_is_the_node_name() -> None:
    assert drain_label("node-1.example") == "node-1.example"


def test_long_node_names_with_a_common_prefix_get_distinct_valid_labels() -> None:
    begin = "nodes-4." * 10
    labels = {drain_label(f"{'n' * shift}{begin}{end}") for shift in range(8) for end in "ab"}
    assert len(labels) == 16
    assert all(map(is_label_value, labels))
    assert all(is_dns_subdomain(f"drain-{label}-1") for label in labels)


def test_request_is_active_until_it_is_withdrawn_or_deleted() -> None:
    spec = EvictionRequestSpec(intent=Intent.EVICTION)
    assert wants_eviction(EvictionRequest(spec=spec))
    assert not wants_eviction(EvictionRequest(spec=EvictionRequestSpec(intent=Intent.WITHDRAWN)))
    deleted = ObjectMeta(deletion_timestamp=parse_time(TIME))
    assert not wants_eviction(EvictionRequest(metadata=deleted, spec=spec))
