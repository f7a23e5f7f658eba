"""List a kustomization's objects without Kustomize: as written, but with their final names.

Source: sigs.k8s.io/kustomize, api/internal/builtins, the namespace, prefix and suffix transformers.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Final

from cli.manifests.objects import Manifest
from cli.validation.repository.build import Built
from cli.validation.repository.files import parsable_manifests, read_text
from cli.validation.repository.kustomizations import Kustomization
from cli.validation.repository.placement import Placement

RENAMING_FIELDS: Final = frozenset({"namespace", "nameprefix", "namesuffix"})


class Lister:
    """Parses each file once."""

    def __init__(self) -> None:
        self.manifests_in = cache(_read_manifests)

    def objects(self, found: Kustomization) -> Iterator[Built]:
        """Yield the objects in the resources of a kustomization and of its bases."""
        files = sorted(found.resources - set().union(*(each.resources for each in found.bases)))
        objects = [Built(each, path) for path in files for each in self.manifests_in(path)]
        objects += (each for base in found.bases for each in self.objects(base))
        return (Built(renamed(found, manifest), origin) for manifest, origin in objects)


def renamed(found: Kustomization, manifest: Manifest) -> Manifest:
    """Apply a kustomization's own namespace, name prefix and name suffix."""
    fields = {name.casefold(): value or "" for name, value in found.document.items()}
    name = f"{fields.get('nameprefix', '')}{manifest.name.name}{fields.get('namesuffix', '')}"
    if manifest.name.name not in ("", name) and manifest.name.kind != "Namespace":
        metadata = manifest.value["metadata"] | {"name": name}
        manifest = replace(manifest, value=manifest.value | {"metadata": metadata})
    return Placement(namespace=str(fields.get("namespace", ""))).apply(manifest)


def _read_manifests(path: Path) -> list[Manifest]:
    return list(parsable_manifests(path.name, read_text(path) or ""))
