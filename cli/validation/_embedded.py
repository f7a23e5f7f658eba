"""Find what an object carries for another tool to apply: patches, chart values and objects."""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from cli.manifests.objects import Manifest, nested_value, read_manifests
from cluster.files.documents import Document
from cluster.files.positions import Step, format_field_path
from rules.api import RESPONDERS_ANNOTATION, Pod
from rules.field import Path

_USHER: Final = re.compile(
    r"usher\.dev|lifecycle\.k8s\.io|evictionResponders|eviction-responders|ResponderPolicy"
)
_POINTER: Final = f"/annotations/{RESPONDERS_ANNOTATION.replace('/', '~1')}"
_HELM_PARAMETER: Final = "." + RESPONDERS_ANNOTATION.replace(".", r"\.")
_is_values_key = re.compile(r"values(Content)?|.*values.*\.ya?ml").fullmatch
"""Argo CD's ``helm.values``, the HelmChart of K3s, and a ConfigMap for Flux's ``valuesFrom``."""
_is_objects_key = re.compile(r".*(objects|manifests|resources|deploy)", re.IGNORECASE).fullmatch
"""An OpenShift Template's ``objects``, and a chart's ``extraObjects`` or ``extraDeploy``."""


class Annotation(NamedTuple):
    """A responder list that a patch or a Helm parameter sets. It is valid or not by itself."""

    path: Path
    text: str
    is_in_string: bool = False


class Embedded(NamedTuple):
    """An object, or chart values in a string."""

    path: Path
    manifest: Manifest | None
    """None if a string is not valid YAML."""


_Found = Annotation | Embedded


def mentions_usher(text: str) -> bool:
    return bool(_USHER.search(text))


def as_chart_values(manifest: Manifest) -> Manifest:
    """Drop the keys that would make chart values look like an object of some kind."""
    if not isinstance(manifest.value, dict):
        return manifest
    value = {key: item for key, item in manifest.value.items() if key not in ("apiVersion", "kind")}
    return replace(manifest, value=value)


def find_embedded(manifest: Manifest) -> Iterator[_Found]:
    if mentions_usher(str(manifest.value)):  # This is much faster than the search.
        yield from _search(manifest, manifest.value, ())


def _search(outer: Manifest, value: Any, steps: tuple[Step, ...]) -> Iterator[_Found]:
    path = Path(format_field_path(steps))
    is_in_objects = len(steps) > 1 and _is_objects_key(str(steps[-2])) is not None
    if isinstance(value, str) and mentions_usher(value):
        yield from _read_string(value, path, steps, is_in_objects=is_in_objects)
    elif not isinstance(value, dict | list):
        return
    elif is_in_objects and _is_own_object(inner := _nested(outer, value, path)):
        yield Embedded(path, inner)
    elif len(steps) == 1 and nested_value(value, "op"):  # an operation in a JSON patch file
        yield from (Annotation(path, text) for text in _annotations_set_by(value))
    elif str(nested_value(value, "name")).endswith(_HELM_PARAMETER):
        if isinstance(text := nested_value(value, "value"), str):
            yield Annotation(path.child("value"), text)
    else:
        for step, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _search(outer, item, (*steps, step))


def _read_string(
    text: str, path: Path, steps: tuple[Step, ...], *, is_in_objects: bool
) -> Iterator[_Found]:
    is_patch = steps[-1:] == ("patch",) or steps[-2:-1] == ("patchesStrategicMerge",)
    is_values = bool(steps) and _is_values_key(str(steps[-1])) is not None
    if not (is_patch or is_values or is_in_objects):
        return
    for part in read_manifests("string", text.encode()):
        if is_patch:
            value = part.value if isinstance(part, Manifest) else None
            yield from (
                Annotation(path, each, is_in_string=True) for each in _annotations_set_by(value)
            )
        elif not isinstance(part, Manifest):
            yield Embedded(path, None)
        elif isinstance(part.value, dict):
            inner = replace(part, problems=())  # Helm accepts duplicate keys.
            yield Embedded(path, as_chart_values(inner) if is_values else inner)


def _nested(outer: Manifest, value: Any, path: Path) -> Manifest:
    document = Document(outer.document.number, value, lambda: outer.field_position(path))
    return Manifest(document, value, ())


def _is_own_object(manifest: Manifest) -> bool:
    """Whether a mapping is an object of Usher's kinds. Pod templates are found at any depth."""
    schema = manifest.kind_schema
    return schema is not None and schema.model is not Pod and "spec" in manifest.value


def _annotations_set_by(patch: Any) -> Iterator[str]:
    if isinstance(patch, list):
        for item in patch:
            yield from _annotations_set_by(item)
    elif isinstance(patch, dict) and patch.get("op") not in ("test", "remove"):
        sets_annotation = str(patch.get("path")).endswith(_POINTER)
        for key, item in patch.items():
            is_annotation = key == RESPONDERS_ANNOTATION or (key == "value" and sets_annotation)
            if is_annotation and isinstance(item, str):
                yield item
            else:
                yield from _annotations_set_by(item)
