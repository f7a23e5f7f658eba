"""For how long the annotation about a denied report applies."""

import pytest

from rules.model.api import Eviction, ObjectMeta
from rules.model.decode import decode
from rules.model.lifecycle.denied_reports import (
    DENIED_REPORT_ANNOTATION,
    denied_report_annotations,
    encode_denied_report,
    with_denied_report,
)
from rules.model.lifecycle.progress import classify_eviction
from tests.builders.reviews import eviction

RULE = "responder-identity"
STORED = (
    '{"responder":"db.acme.io/failover","rule":"responder-identity",'
    '"lastHeartbeatTime":"2026-07-01T11:59:00Z"}'
)


def turn_of(document, annotation=None):
    if annotation is not None:
        document["metadata"]["annotations"] = {DENIED_REPORT_ANNOTATION: annotation}
    return classify_eviction(decode(Eviction, document)).turn


def test_stored_format_is_stable():
    assert encode_denied_report(turn_of(eviction()), RULE) == STORED


@pytest.mark.parametrize("heartbeat", [None, "2026-07-01T13:59:00.123456789+02:00"])
def test_denial_applies_until_a_heartbeat_is_admitted(heartbeat):
    annotation = encode_denied_report(turn_of(eviction(heartbeat)), RULE)
    assert turn_of(eviction(heartbeat), annotation).denied_by == RULE
    assert turn_of(eviction("2026-07-01T12:05:00Z"), annotation).denied_by == ""


def test_denial_does_not_apply_to_the_next_responder():
    document = eviction(None)
    annotation = encode_denied_report(turn_of(document), RULE)
    first, second, _ = document["status"]["targetResponders"]
    first["state"], second["state"] = "Interrupted", "Active"
    assert turn_of(document, annotation).denied_by == ""


@pytest.mark.parametrize(
    "annotation",
    ["", "[]", "null", '{"rule":1}', STORED.replace(RULE, "a\\nb"), STORED.replace(RULE, "a" * 64)],
)
def test_malformed_annotation_is_ignored(annotation):
    assert turn_of(eviction(), annotation).denied_by == ""


@pytest.mark.parametrize(("value", "is_kept"), [(STORED, True), ("", False), ("x" * 1025, False)])
def test_caches_keep_only_this_annotation_and_only_if_it_is_small(value, is_kept):
    own = {DENIED_REPORT_ANNOTATION: value}
    kept = denied_report_annotations(ObjectMeta(annotations={**own, "acme.io/note": "x"}))
    assert kept == (own if is_kept else {})


def test_denial_is_appended_to_a_message():
    denied = turn_of(eviction(), STORED)
    text = with_denied_report("", denied)
    assert f"(rule {RULE})" in text
    assert with_denied_report("syncing", denied) == f"syncing; {text}"
    assert with_denied_report("syncing", turn_of(eviction())) == "syncing"
