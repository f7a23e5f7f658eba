"""Which responders a pod has, wherever it lists them."""

import pytest

from rules.admission.responders import (
    effective_responders_pod,
    responder_list_error,
    responders_of,
)
from rules.model.api import RESPONDERS_ANNOTATION, EvictionResponder, ObjectMeta, Pod, PodSpec
from rules.model.facts import Facts, LivePod, PodToEvict, PodToEvictLookup
from rules.rule_parts.mutation import ApiMode
from rules.text.times import parse_time

NOW = parse_time("2026-07-01T12:00:00Z")
FIELD = EvictionResponder(name="db.acme.io/failover", priority=5000)
ANNOTATED = EvictionResponder(name="mesh.acme.io/drain", priority=4000)


def pod(*responders: EvictionResponder, text: str | None = None) -> Pod:
    annotations = {"other": "x"} if text is None else {RESPONDERS_ANNOTATION: text}
    metadata = ObjectMeta(name="web-0", annotations=annotations)
    return Pod(metadata=metadata, spec=PodSpec(eviction_responders=responders))


BOTH = pod(FIELD, text='[{"name": "mesh.acme.io/drain", "priority": 4000}]')


@pytest.mark.parametrize(
    ("mode", "responders"),
    [(ApiMode.AUTO, (FIELD,)), (ApiMode.NATIVE, (FIELD,)), (ApiMode.CRD, (ANNOTATED,))],
)
def test_api_mode_chooses_between_the_field_and_the_annotation(
    mode: ApiMode, responders: tuple[EvictionResponder, ...]
) -> None:
    declaration = effective_responders_pod(BOTH, mode)
    assert responders_of(declaration) == responders
    assert responder_list_error(declaration, NOW) is None


@pytest.mark.parametrize("mode", ApiMode)
def test_pod_without_a_declaration_has_no_responders(mode: ApiMode) -> None:
    assert effective_responders_pod(pod(), mode) == Pod()
    assert responders_of(Pod()) == ()
    assert responder_list_error(Pod(), NOW) is None


def test_responder_annotation_is_used_if_the_pod_has_no_field_except_in_native_mode() -> None:
    text = BOTH.metadata.annotations[RESPONDERS_ANNOTATION]
    assert responders_of(effective_responders_pod(pod(text=text))) == (ANNOTATED,)
    assert responders_of(effective_responders_pod(pod(text=text), ApiMode.NATIVE)) == ()


@pytest.mark.parametrize(
    ("text", "problem"), [("{", "annotations"), ('[{"name": "drain"}]', "annotations")]
)
def test_invalid_responder_list_gives_an_error(text: str, problem: str) -> None:
    assert problem in str(responder_list_error(effective_responders_pod(pod(text=text)), NOW))


def test_pod_lookup_returns_the_fetched_pod_or_none_if_it_is_missing() -> None:
    lookup, evictee = PodToEvictLookup("db", "web-0"), PodToEvict(LivePod("1"), BOTH)
    assert Facts({lookup: evictee}).pod_to_evict(lookup) == evictee
    assert Facts({lookup: None}).pod_to_evict(lookup) is None
