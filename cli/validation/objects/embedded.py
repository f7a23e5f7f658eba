"""Sort each mention in a document: a responder list, a whole object, or neither."""

import re
from collections.abc import Collection, Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any, Final, NamedTuple

from cli.manifests.object_name import ObjectName
from cli.manifests.objects import Manifest, nested_value, read_manifests
from cli.validation.objects.mentions import (
    ONLY_READ,
    SCHEMA_FIELD,
    concerns_usher,
    has_mention,
    is_fully_parsed,
)
from cli.validation.objects.misspellings import has_misspelling
from cli.validation.objects.patch_targets import UNAPPLIED_PATCH, TargetLines, own_patch_key
from cli.validation.objects.placeholders import has_directives
from cli.validation.objects.responder_declarations import (
    FIELD,
    ManifestKey,
    find_responder_like_keys,
)
from cluster.files.documents import Document
from cluster.files.positions import Step, format_field_path
from rules.field import Path
from rules.model.api import RESPONDERS_ANNOTATION, Pod

_NOT_APPLIED: Final = frozenset(
    {SCHEMA_FIELD, "managedFields", "kubectl.kubernetes.io/last-applied-configuration"}
)
_ANNOTATION_POINTER: Final = f"/annotations/{RESPONDERS_ANNOTATION.replace('/', '~1')}"
_is_item_pointer = re.compile(rf"/{FIELD}/(-|\d+)\Z").search
_HELM_PARAMETER: Final = "." + RESPONDERS_ANNOTATION.replace(".", r"\.")
_is_values_key = re.compile(r"values(Content)?|.*values.*\.ya?ml").fullmatch
"""Argo CD's ``helm.values``, the HelmChart of K3s, and a ConfigMap for Flux's ``valuesFrom``."""
_is_objects_key = re.compile(r".*(objects|manifests|resources|deploy)", re.IGNORECASE).fullmatch
"""An OpenShift Template's ``objects``, and a chart's ``extraObjects`` or ``extraDeploy``."""
_has_wildcard = re.compile(r"""(^|["'])([?*]|[<>]=?\d)|\*["']""").search

type Steps = tuple[Step, ...]


class Responders(NamedTuple):
    """A responder list, as the annotation's text or the field's items. It is valid by itself."""

    path: Path
    value: str | list[Any]
    is_in_string: bool = False


class Embedded(NamedTuple):
    """An object, or chart values in a string."""

    path: Path
    manifest: Manifest


class Unknown(NamedTuple):
    """A mention in any other place."""

    path: Path
    reason: str = "Usher cannot tell what becomes of this value"


class Misspelled(NamedTuple):
    """A string in which the responders' annotation is misspelled."""

    path: Path


type _Found = Responders | Embedded | Unknown | Misspelled


class _ChartValues(Manifest):
    @cached_property
    def name(self) -> ObjectName:
        return ObjectName()


def as_chart_values(manifest: Manifest) -> Manifest:
    """Return a manifest whose ``apiVersion`` and ``kind`` are values like any other."""
    return _ChartValues(manifest.document, manifest.value, (), manifest.item)


def is_pattern(responders: Any) -> bool:
    """Whether a list has wildcards, with which policy engines describe many lists."""
    return _has_wildcard(str(responders)) is not None


def find_embedded(manifest: Manifest, judged: Collection[Steps]) -> Iterator[_Found]:
    """Yield something for each mention in a document, except in the fields that are ``judged``."""
    if concerns_usher(str(manifest.value)):  # This is much faster than the search.
        yield from _Search(manifest, judged).below(manifest.value, ())


class _Search:
    def __init__(self, outer: Manifest, judged: Collection[Steps] = ()) -> None:
        self._outer = outer
        self._judged = judged

    def below(self, value: Any, steps: Steps) -> Iterator[_Found]:
        if isinstance(value, str):
            if concerns_usher(value):
                yield from _in_string(value, steps)
        elif isinstance(value, list):
            for index, item in enumerate(value):
                yield from self.below(item, (*steps, index))
        elif isinstance(value, dict):
            yield from self._in_mapping(value, steps)

    def _in_mapping(self, value: dict[str, Any], steps: Steps) -> Iterator[_Found]:
        patch_key = own_patch_key(value)
        if patch_key and not has_mention(str(value[patch_key])):
            yield Unknown(_path((*steps, patch_key)), UNAPPLIED_PATCH)
        if _is_in_objects(steps) and _is_own_object(inner := self._nested(value, steps)):
            yield Embedded(_path(steps), inner)
        elif "op" in value and (responders := _set_by_operation(value)) is not None:
            yield _responders(_path(steps), responders)
        elif _is_helm_parameter(value):
            yield _responders(_path(steps).child("value"), value["value"])
        elif not (steps and _sets_nothing(value)):
            for key, item in value.items():
                is_applied = key not in _NOT_APPLIED and key not in ONLY_READ
                if is_applied and (*steps, key) not in self._judged:
                    yield from self._in_field(key, item, steps)

    def _in_field(self, key: str, value: Any, parent: Steps) -> Iterator[_Found]:
        steps = (*parent, key)
        if key == FIELD and isinstance(value, list):
            yield _responders(_path(steps), value)
        elif key == RESPONDERS_ANNOTATION and _is_annotation(value, parent):
            yield _responders(ManifestKey(key, _path(parent)).path, value)
        elif has_mention(key):
            yield Unknown(_path(steps))
        else:
            yield from self.below(value, steps)

    def _nested(self, value: Any, steps: Steps) -> Manifest:
        outer = self._outer
        document = Document(
            outer.document.number, value, lambda: outer.field_position(_path(steps))
        )
        return Manifest(document, value, ())


def _in_string(text: str, steps: Steps) -> Iterator[_Found]:
    """Read a string as YAML, since patches, chart values and manifests are often given so."""
    path = _path(steps)
    parts = [] if has_directives(text) else list(read_manifests("string", text.encode()))
    documents = [
        replace(each, problems=())  # Helm accepts duplicate keys.
        for each in parts
        if isinstance(each, Manifest) and isinstance(each.value, dict | list)
    ]
    is_unknown = not is_fully_parsed(text, documents)
    is_misspelled = False
    if not documents or len(documents) < len(parts):
        is_misspelled = has_misspelling(text)
        is_unknown |= any(map(TargetLines().is_mention, text.splitlines()))
    for document in documents:
        if steps and _is_values_key(str(steps[-1])):
            yield Embedded(path, as_chart_values(document))
        elif _is_in_objects(steps) and isinstance(document.value, dict):
            yield Embedded(path, document)
        else:
            keys = find_responder_like_keys(document.value)
            is_misspelled |= any(has_misspelling(each.key) for each in keys)
            for found in _Search(document).below(document.value, ()):
                if isinstance(found, Responders):
                    yield Responders(path, found.value, is_in_string=True)
                elif isinstance(found, Misspelled):
                    is_misspelled = True
                else:
                    is_unknown = True
    if is_misspelled:
        yield Misspelled(path)
    if is_unknown:
        yield Unknown(path)


def _responders(path: Path, value: str | list[Any]) -> _Found:
    return (
        Unknown(path, "this value is a pattern") if is_pattern(value) else Responders(path, value)
    )


def _path(steps: Steps) -> Path:
    return Path(format_field_path(steps))


def _is_annotation(value: Any, parent: Steps) -> bool:
    is_in_annotations = _path(parent).lower().endswith(("annotations", "value"))
    return isinstance(value, str) and (is_in_annotations or value.startswith("["))


def _is_in_objects(steps: Steps) -> bool:
    return len(steps) > 1 and _is_objects_key(str(steps[-2])) is not None


def _is_own_object(manifest: Manifest) -> bool:
    """Whether a mapping is an object of Usher's kinds. Pod templates are found at any depth."""
    schema = manifest.kind_schema
    return schema is not None and schema.model is not Pod and "spec" in manifest.value


def _is_helm_parameter(value: dict[str, Any]) -> bool:
    name = value.get("name")
    is_annotation = isinstance(name, str) and name.endswith(_HELM_PARAMETER)
    return is_annotation and isinstance(value.get("value"), str)


def _set_by_operation(operation: dict[str, Any]) -> str | list[Any] | None:
    """Return the responders that an operation of a JSON patch sets."""
    pointer, value = str(operation.get("path")), nested_value(operation, "value")
    if operation["op"] not in ("add", "replace"):
        return None
    if pointer.endswith(_ANNOTATION_POINTER) and isinstance(value, str):
        return value
    if pointer.endswith(f"/{FIELD}") and isinstance(value, list):
        return value
    return [value] if _is_item_pointer(pointer) and isinstance(value, dict) else None


def _sets_nothing(value: dict[str, Any]) -> bool:
    """Whether a mapping is a reference to an object, or an operation that writes no value."""
    if value.keys() >= {"apiVersion", "kind", "name"}:
        others = (item for key, item in value.items() if key != "apiVersion")
        return all(isinstance(each, str | bool) and not has_mention(str(each)) for each in others)
    return value.get("op") in ("test", "remove") and "path" in value
