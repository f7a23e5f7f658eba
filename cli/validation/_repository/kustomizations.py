"""Read which files each kustomization uses, and how. Only Kustomize itself builds them.

Source: sigs.k8s.io/kustomize, api/types/kustomization.go and api/internal/git/repospec.go.
"""

import os
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from cli.manifests.objects import Manifest, read_manifests
from cli.validation._repository.applications import Application
from cli.validation._repository.files import read_text, real_path

FILE_NAMES: Final = ("kustomization.yaml", "kustomization.yml", "Kustomization")
_REMOTE: Final = re.compile(r"[a-z+]+:|[^/@]+@|github\.com[/:]", re.IGNORECASE)
"""Matches the start of a URL or of an SSH address."""
_PLUGIN_FIELDS: Final = ("generators", "transformers", "validators")
_INPUT_FIELDS: Final = (
    "crds",
    "configurations",
    "files",
    "envs",
    "env",
    "valuesFile",
    "additionalValuesFiles",
    "targetFilePath",
)


@dataclass(slots=True)
class Kustomization:
    """A kustomization file, and everything that it and its bases and components use."""

    file: Path
    directory: Path
    """What its references are relative to."""
    application: Application | None = None
    """The Flux or Argo CD object in ``file``, if that acts as an overlay of ``directory``."""
    is_component: bool = False
    kustomizations: set[Path] = field(default_factory=set)
    """Its own file, and those of its bases and components."""
    resources: set[Path] = field(default_factory=set)
    patches: set[Path] = field(default_factory=set)
    inputs: set[Path] = field(default_factory=set)
    """Files that are not applied as objects, such as those of a configMapGenerator."""
    patched_kinds: set[str] = field(default_factory=set)
    obstacle: str = ""
    """Why it may not be built offline, or ""."""

    @property
    def files(self) -> set[Path]:
        return self.kustomizations | self.resources | self.patches | self.inputs


def kustomization_file(directory: Path) -> Path | None:
    # Unlike Path.is_file(), this does not raise for an inaccessible or overlong path.
    return next((directory / name for name in FILE_NAMES if os.path.isfile(directory / name)), None)  # noqa: PTH113


def read_kustomizations(
    files: Iterable[Path], applications: Iterable[Application] = ()
) -> list[Kustomization]:
    """Read kustomization files. Return those that are deployed, or that no other one uses."""
    reader = _Reader()
    found = [reader.read(file) for file in sorted(set(files))]
    deployed_unchanged = set()
    for application in applications:
        if application.components or application.patches:
            found.append(reader.read_application(application))
        else:
            deployed_unchanged.add(kustomization_file(application.directory))
    used = {file for each in found for file in each.kustomizations if file != each.file}
    return [each for each in found if each.file not in used or each.file in deployed_unchanged]


class _Reader:
    def __init__(self) -> None:
        self._read: dict[Path, Kustomization] = {}
        self._unfinished: set[Path] = set()

    def read(self, file: Path) -> Kustomization:
        if file in self._read:
            return self._read[file]
        found = self._read[file] = Kustomization(file, file.parent, kustomizations={file})
        self._unfinished.add(file)
        for document in _parse(found, read_text(file), file.name):
            found.is_component = document.get("kind") == "Component"
            self._add_resources(found, document)
            _add_patches_and_inputs(found, document)
            _add_plugins(found, document)
        self._unfinished.remove(file)
        return found

    def read_application(self, application: Application) -> Kustomization:
        file = application.file
        found = Kustomization(file, application.directory, application, kustomizations={file})
        self._add_resources(found, {"resources": ["."], "components": application.components})
        _add_patches_and_inputs(found, {"patches": application.patches})
        return found

    def _add_resources(self, found: Kustomization, document: Any) -> None:
        for path in _local_paths(found, _entries(document, "resources", "bases", "components")):
            file = kustomization_file(path)
            if file is None:
                found.resources.add(path)
            elif file in self._unfinished:
                found.obstacle = "its bases form a cycle"
            else:
                base = self.read(file)
                found.kustomizations |= base.kustomizations
                found.resources |= base.resources
                found.patches |= base.patches
                found.inputs |= base.inputs
                found.patched_kinds |= base.patched_kinds
                found.obstacle = found.obstacle or base.obstacle


def _add_patches_and_inputs(found: Kustomization, document: Any) -> None:
    """Add the files that a kustomization, or the configuration of a built-in plugin, names."""
    patches = [document, *_entries(document, "patches", "patchesJson6902")]
    merge_patches = _entries(document, "patchesStrategicMerge", "paths", "patches")
    files = set(_local_paths(found, [*_fields(patches, "path"), *merge_patches]))
    found.patches |= files
    for text in [*_fields(patches, "patch"), *merge_patches, *map(read_text, files)]:
        if isinstance(text, str):
            parts = read_manifests("patch", text.encode())
            found.patched_kinds |= {part.name.kind for part in parts if isinstance(part, Manifest)}
    replacements = _entries(document, "replacements")
    targets = [*_fields(patches, "target"), *_fields(_fields(replacements, "targets"), "select")]
    found.patched_kinds |= set(map(str, _fields(targets, "kind")))

    generators = _entries(document, "configMapGenerator", "secretGenerator", "helmCharts")
    inputs = [
        *_fields([document, *generators], *_INPUT_FIELDS),
        *_fields([*replacements, *_entries(document, "openapi")], "path"),
    ]
    # A generator's file may be given as KEY=FILE.
    keyed = [each.partition("=")[2] for each in inputs if isinstance(each, str) and "=" in each]
    found.inputs.update(_local_paths(found, [*inputs, *keyed]))


def _add_plugins(found: Kustomization, document: Any) -> None:
    """Add the configurations of generators, transformers and validators, inline or in files."""
    entries = _entries(document, *_PLUGIN_FIELDS)
    files = list(_local_paths(found, entries))
    found.inputs.update(files)
    inline = [entry for entry in entries if _is_inline(entry)]
    for text in [*inline, *map(read_text, files)]:
        for plugin in _parse(found, text, "a plugin's configuration"):
            if plugin.get("apiVersion") != "builtin":
                found.obstacle = f"it needs the plugin {plugin.get('kind')}"
            _add_patches_and_inputs(found, plugin)


def _parse(found: Kustomization, text: str | None, name: str) -> Iterator[dict[str, Any]]:
    """Yield the mappings in ``text``. Anything else could hide a remote reference."""
    if text is None:
        found.obstacle = f"{name} is not a readable file"
        return
    for part in read_manifests(name, text.encode()):
        if not isinstance(part, Manifest) or not isinstance(part.value, dict):
            found.obstacle = f"{name} is not a valid YAML object"
            continue
        if part.problems:
            found.obstacle = f"{name}: {part.problems[0].message}"
        yield part.value


def _entries(mapping: Any, *names: str) -> list[Any]:
    """Return the values of some fields as one list. Kustomize ignores the case of their names."""
    wanted = [name.casefold() for name in names]
    entries: list[Any] = []
    for key, value in mapping.items() if isinstance(mapping, dict) else ():
        if key.casefold() in wanted:
            entries += value if isinstance(value, list) else [value]
    return entries


def _fields(mappings: Iterable[Any], *names: str) -> list[Any]:
    return [entry for mapping in mappings for entry in _entries(mapping, *names)]


def _is_inline(entry: Any) -> bool:
    if not isinstance(entry, str):
        return False
    return "\n" in entry.strip() or entry.lstrip().startswith("{")


def _local_paths(found: Kustomization, entries: Iterable[Any]) -> Iterator[Path]:
    """Yield the absolute paths among ``entries``. A remote one prevents the build."""
    for entry in entries:
        if not isinstance(entry, str) or "\0" in entry:
            continue
        if _REMOTE.match(entry) and not re.search(r":\s", entry.partition("/")[0]):
            found.obstacle = f"it needs {entry} from the network"
        elif not _is_inline(entry):
            yield real_path(found.directory / entry)
