"""Find the responder annotations that JSON patches and inline patches set.

An annotation is one string, so it can be validated without the object that is patched. Inline
patches occur in Kustomize's, Flux's and Argo CD's objects.
"""

from collections.abc import Iterator
from typing import Any, Final

from cli.manifests.objects import Manifest, read_manifests
from cli.validation.responder_declarations import _is_placeholder
from cluster.files.positions import Step, format_field_path
from rules.api import RESPONDERS_ANNOTATION
from rules.field import Path

_POINTER: Final = f"/annotations/{RESPONDERS_ANNOTATION.replace('/', '~1')}"
_NAME: Final = RESPONDERS_ANNOTATION.rpartition("/")[2]


def patched_annotations(manifest: Manifest) -> Iterator[tuple[Path, str]]:
    """Yield the path of each patch that sets the responder annotation, and the value it sets."""
    for steps, patch in _find_patches(manifest.value, ()):
        for annotation in _annotations_set_by(patch):
            if not _is_placeholder(annotation):
                yield Path(format_field_path(steps)), annotation


def _find_patches(value: Any, steps: tuple[Step, ...]) -> Iterator[tuple[tuple[Step, ...], Any]]:
    if isinstance(value, str):
        is_patch = steps[-1:] == ("patch",) or steps[-2:-1] == ("patchesStrategicMerge",)
        if is_patch and _NAME in value:
            for part in read_manifests("patch", value.encode()):
                if isinstance(part, Manifest):
                    yield steps, part.value
    elif isinstance(value, list):
        for position, item in enumerate(value):
            yield from _find_patches(item, (*steps, position))
    elif isinstance(value, dict):
        if len(steps) == 1 and isinstance(steps[0], int) and "op" in value:
            yield steps, value  # an operation in a JSON patch file
            return
        for key, item in value.items():
            yield from _find_patches(item, (*steps, key))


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
