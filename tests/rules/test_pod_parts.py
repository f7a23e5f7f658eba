"""The shared parts of the Pod decoders read their own fields and skip the rest."""

import msgspec
import pytest

from rules.model import pod_parts
from rules.model.decode import read


@pytest.mark.parametrize(
    ("part", "kept", "skipped"),
    [
        (
            pod_parts.BasePodMeta,
            {"name": "a", "deletionTimestamp": "2026-07-01T12:00:00Z"},
            "labels",
        ),
        (pod_parts.SpecWithNodeName, {"nodeName": "n"}, "evictionResponders"),
        (pod_parts.StatusWithPhase, {"phase": "Running"}, "conditions"),
    ],
)
def test_partial_pod_decoder_skips_fields_that_it_does_not_declare(part, kept, skipped):
    decoded = read(part, msgspec.json.encode({**kept, skipped: 1}))
    assert msgspec.json.decode(msgspec.json.encode(decoded)) == kept
