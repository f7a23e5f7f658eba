"""The EvictionHolds and nodes that 472f305a stored."""

from rules.text.times import parse_time
from tests.compat.recorded_objects import lines

RECORDED = parse_time("2026-12-26T08:49:19Z")


def documents(kind):
    return [each for each in lines("472f305a", "holds.jsonl") if each["kind"] == kind]


def hold_document(pod):
    (document,) = (each for each in documents("EvictionHold") if each["spec"]["pod"]["name"] == pod)
    return document
