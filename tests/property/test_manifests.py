"""For any manifest, ``usher validate`` gives a report and no traceback."""

import json
from typing import Any, Final

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cli.manifests.objects import Manifest, read_manifests
from cli.validation.objects.admission import ValidationSettings, validate_manifest
from rules.model.decode import KIND_SCHEMAS
from rules.model.request import Operation
from rules.text.times import parse_time

NOW: Final = parse_time("2026-07-01T12:00:00Z")
_FIELDS: Final = [
    "metadata",
    "annotations",
    "labels",
    "name",
    "spec",
    "template",
    "jobTemplate",
    "containers",
    "evictionResponders",
    "responders",
    "priority",
    "usher.dev/eviction-responders",
    "usher.dev/deadline",
    "ignore.usher.dev/known-fields",
    "status",
    "targetResponders",
    "conditions",
    "state",
    "startTime",
    "heartbeatTime",
    "target",
    "pod",
    "uid",
    "items",
]
_LEAVES: Final = st.sampled_from(
    [None, True, 5, 1.5, "", "x", "a.io/x", "Active", "[]", "[{}]", "[5]", "2026-07-01T12:00:00Z"]
)
_VALUES: Final = st.recursive(
    _LEAVES,
    lambda inner: (
        st.lists(inner, max_size=3) | st.dictionaries(st.sampled_from(_FIELDS), inner, max_size=5)
    ),
    max_leaves=25,
)
_METADATA: Final = _LEAVES | st.fixed_dictionaries(
    {},
    optional={
        "name": _LEAVES,
        "annotations": _LEAVES | st.dictionaries(st.sampled_from(_FIELDS), _VALUES, max_size=3),
    },
)
_POD: Final = st.fixed_dictionaries(
    {"spec": st.dictionaries(st.sampled_from(["evictionResponders", "containers"]), _VALUES)},
    optional={"metadata": _METADATA},
)
_CONTENT: Final = st.fixed_dictionaries(
    {},
    optional={
        "metadata": _METADATA,
        "spec": _VALUES | st.fixed_dictionaries({"template": _POD}),
        "template": _POD,
        "status": _VALUES,
        "evictionResponders": _VALUES,
    },
)
_NAMES: Final = st.sampled_from(
    [(f"{group}/{version}".removeprefix("/"), kind) for group, version, kind in KIND_SCHEMAS]
    + [("argoproj.io/v1alpha1", "Rollout"), ("v1", "List"), ("v1", "Service"), ("x", "Eviction")]
)
_TERMS: Final = st.builds(
    ValidationSettings,
    now=st.just(NOW),
    mode=st.sampled_from(["auto", "crd", "native"]),
    strict=st.booleans(),
    is_stored=st.booleans(),
    operation=st.sampled_from([None, Operation.CREATE, Operation.DELETE]),
    fills_uids=st.booleans(),
)


@settings(max_examples=1000)
@given(_NAMES, _CONTENT, _TERMS)
@pytest.mark.slow
def test_random_manifest_is_validated_without_a_crash(
    name: tuple[str, str], content: Any, settings: ValidationSettings
) -> None:
    api_version, kind = name
    text = json.dumps({"apiVersion": api_version, "kind": kind, **content})
    for part in read_manifests("file.yaml", text.encode()):
        assert isinstance(part, Manifest)
        report = validate_manifest(part, settings, alone=True)
        for finding in report.findings:
            assert finding.message
            assert finding.line == 1
