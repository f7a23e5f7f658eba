"""Read which files each kustomization uses, and how. Only Kustomize itself builds them.

Source: sigs.k8s.io/kustomize, api/types/kustomization.go and api/internal/git/repospec.go.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final, NamedTuple

from cli.manifests.objects import Manifest, read_manifests
from cli.validation._repository.files import git_root, parsable_manifests, read_text, real_path
from cli.validation._repository.tree import kustomization_file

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


class Obstacle(NamedTuple):
    """Why a kustomization is not built."""

    reason: str
    is_fault: bool = False
    """Whether local files are broken, so that the deploying tool fails too."""


class Patch(NamedTuple):
    """A patch or a replacement."""

    kind: str
    """A regular expression for the kinds that it changes."""
    text: str

    def may_change(self, kind: str) -> bool:
        try:
            return re.fullmatch(self.kind, kind) is not None
        except re.error:  # Go's syntax differs.
            return True


@dataclass(slots=True, eq=False)
class Kustomization:
    """A kustomization, and everything that it and its bases and components use."""

    directory: Path
    document: dict[str, Any] = field(default_factory=dict)
    """What to build in ``directory``, with the additions of the tool that deploys it."""
    additions: dict[str, Any] = field(default_factory=dict)
    is_component: bool = False
    kustomizations: set[Path] = field(default_factory=set)
    """Its own file, and those of its bases and components."""
    resources: set[Path] = field(default_factory=set)
    patches: set[Path] = field(default_factory=set)
    inputs: set[Path] = field(default_factory=set)
    """Files that are not applied as objects, such as those of a configMapGenerator."""
    bases: list["Kustomization"] = field(default_factory=list)
    """The direct bases of itself and of its components."""
    own_files: set[Path] = field(default_factory=set)
    """The files that it and its components use directly."""
    own_patches: list[Patch] = field(default_factory=list)
    """The patches of itself and of its components."""
    copies_values: bool = False
    """Whether it has replacements, by which any of its files can change any object."""
    obstacle: Obstacle | None = None

    @property
    def files(self) -> set[Path]:
        return self.kustomizations | self.resources | self.patches | self.inputs

    @property
    def all_patches(self) -> Iterator[Patch]:
        yield from self.own_patches
        for base in self.bases:
            yield from base.all_patches

    def block(self, reason: str, *, is_fault: bool = False) -> None:
        if self.obstacle is None or (is_fault and not self.obstacle.is_fault):
            self.obstacle = Obstacle(reason, is_fault)


class Reader:
    """Reads each kustomization file once."""

    def __init__(self) -> None:
        self._read: dict[Path, Kustomization] = {}
        self._unfinished: set[Path] = set()

    def read(self, file: Path) -> Kustomization:
        if file not in self._read:
            found = self._read[file] = Kustomization(file.parent)
            self._unfinished.add(file)
            found.kustomizations.add(file)
            for document in _parse(found, read_text(file), file.name):
                self._add_document(found, document)
            self._unfinished.remove(file)
        return self._read[file]

    def read_with(self, directory: Path, additions: dict[str, Any]) -> Kustomization:
        """Read a directory's kustomization, if any, after a tool has added to it."""
        found = Kustomization(directory, additions=additions)
        document: dict[str, Any] = {}
        if file := kustomization_file(directory):
            found.kustomizations.add(file)
            document = next(_parse(found, read_text(file), file.name), {})
        self._add_document(found, with_additions(document, additions))
        return found

    def _add_document(self, found: Kustomization, document: dict[str, Any]) -> None:
        found.document = found.document or document  # Kustomize reads only the first.
        found.is_component = document.get("kind") == "Component"
        _add_patches_and_inputs(found, document)
        self._add_plugins(found, document)
        paths = list(_local_paths(found, _entries(document, "resources", "bases", "components")))
        found.resources.update(path for path in paths if kustomization_file(path) is None)
        found.own_files |= found.files
        for path in paths:
            if base := self._read_directory(found, path):
                _add_base(found, base)

    def _read_directory(self, user: Kustomization, path: Path) -> Kustomization | None:
        file = kustomization_file(path)
        if file in self._unfinished:
            user.block("its bases form a cycle", is_fault=True)
            return None
        return self.read(file) if file else None

    def _add_plugins(self, found: Kustomization, document: Any) -> None:
        """Add the configurations of generators, transformers and validators."""
        entries = _entries(document, *_PLUGIN_FIELDS)
        files: set[Path] = set()
        for path in _local_paths(found, entries):
            collection = self._read_directory(found, path)
            if collection is None:
                files.add(path)
                continue
            files |= collection.resources
            found.kustomizations |= collection.kustomizations
            found.inputs |= collection.patches | collection.inputs
            if collection.obstacle:
                found.block(collection.obstacle.reason, is_fault=collection.obstacle.is_fault)
            if any(collection.all_patches):  # They could add a remote reference.
                found.block("it patches the configuration of a plugin")
        found.inputs |= files
        inline = [entry for entry in entries if _is_inline(entry)]
        for text in [*inline, *map(read_text, sorted(files))]:
            for plugin in _parse(found, text, "a plugin's configuration"):
                kind = plugin.get("kind")
                if plugin.get("apiVersion") != "builtin" or kind == "HelmChartInflationGenerator":
                    found.block(f"it needs the plugin {kind}")
                _add_patches_and_inputs(found, plugin)


def with_additions(document: dict[str, Any], additions: dict[str, Any]) -> dict[str, Any]:
    """Append to the lists of a kustomization, merge into its maps, and replace other fields."""
    merged = dict(document)
    for name, added in additions.items():
        key = next((key for key in merged if key.casefold() == name.casefold()), name)
        present = merged.get(key)
        if isinstance(added, list) and isinstance(present, list):
            merged[key] = present + added
        elif isinstance(added, dict) and isinstance(present, dict):
            merged[key] = present | added
        else:
            merged[key] = added
    return merged


def _add_base(found: Kustomization, base: Kustomization) -> None:
    found.kustomizations |= base.kustomizations
    found.resources |= base.resources
    found.patches |= base.patches
    found.inputs |= base.inputs
    if base.obstacle:
        found.block(base.obstacle.reason, is_fault=base.obstacle.is_fault)
    if base.is_component:
        found.bases += base.bases
        found.own_files |= base.own_files
        found.own_patches += base.own_patches
        found.copies_values |= base.copies_values
    else:
        found.bases.append(base)


def _add_patches_and_inputs(found: Kustomization, document: Any) -> None:
    """Add the files that a kustomization, or the configuration of a built-in plugin, names."""
    for entry in [document, *_entries(document, "patches", "patchesJson6902")]:
        _add_patch(found, entry)
    for entry in _entries(document, "patchesStrategicMerge", "paths", "patches"):
        _add_patch(found, {"patch" if _is_inline(entry) else "path": entry})
    for entry in _entries(document, "replacements"):
        _add_replacement(found, entry)
    found.copies_values |= bool(_entries(document, "vars"))

    charts = _entries(document, "helmCharts", "helmChartInflationGenerator")
    if charts:
        found.block("it needs Helm")
    generators = [*_entries(document, "configMapGenerator", "secretGenerator"), *charts]
    inputs = [
        *_fields([document, *generators], *_INPUT_FIELDS),
        *_fields(_entries(document, "openapi"), "path"),
    ]
    # A generator's file may be given as KEY=FILE.
    paths = [each.split("=", 1)[-1] for each in inputs if isinstance(each, str)]
    found.inputs.update(_local_paths(found, paths))


def _add_patch(found: Kustomization, entry: Any) -> None:
    """Add a patch that is given inline or by its path."""
    files = list(_local_paths(found, _entries(entry, "path")))
    found.patches.update(files)
    for text in [*map(str, _entries(entry, "patch")), *(read_text(each) or "" for each in files)]:
        kinds = list(map(_kind_pattern, _entries(entry, "target")))
        if not kinds:
            kinds = [re.escape(part.name.kind) for part in parsable_manifests("patch", text)]
        found.own_patches += [Patch(kind, text) for kind in kinds]


def _add_replacement(found: Kustomization, entry: Any) -> None:
    found.copies_values = True
    replacements = [entry]
    for file in _local_paths(found, _entries(entry, "path")):
        found.inputs.add(file)
        for part in parsable_manifests(file.name, read_text(file) or ""):
            replacements += part.value if isinstance(part.value, list) else [part.value]
    for target in _fields(replacements, "targets"):
        patterns = map(_kind_pattern, _entries(target, "select"))
        found.own_patches += [Patch(kind, str(target)) for kind in patterns]


def _kind_pattern(selector: Any) -> str:
    return next(map(str, _entries(selector, "kind")), "") or ".*"


def _parse(found: Kustomization, text: str | None, name: str) -> Iterator[dict[str, Any]]:
    """Yield the mappings in ``text``. Anything else could hide a remote reference."""
    if text is None:
        found.block(f"{name} is not a readable file", is_fault=True)
        return
    for part in read_manifests(name, text.encode()):
        if not isinstance(part, Manifest) or not isinstance(part.value, dict):
            found.block(f"{name} is not a valid YAML object", is_fault=True)
            continue
        if part.problems:
            found.block(f"{name}: {part.problems[0].message}")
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
    """Whether an entry is YAML or JSON itself, and not the path of a file."""
    if not isinstance(entry, str):
        return False
    return "\n" in entry.strip() or bool(re.match(r"\s*\{(?!\{)", entry))


def _local_paths(found: Kustomization, entries: Iterable[Any]) -> Iterator[Path]:
    """Yield the paths in the repository among ``entries``. Any other prevents the build."""
    for entry in entries:
        if not isinstance(entry, str) or "\0" in entry:
            continue
        if _REMOTE.match(entry) and not re.search(r":\s", entry.partition("/")[0]):
            found.block(f"it needs {entry} from the network")
        elif _is_inline(entry):
            continue
        elif "${" in entry or "{{" in entry:
            found.block(f"the path {entry} has a variable")
        elif _is_in_repository(path := real_path(found.directory / entry), found.directory):
            yield path
        else:
            found.block(f"{entry} is outside the repository", is_fault=True)


def _is_in_repository(path: Path, directory: Path) -> bool:
    root = None if path.is_relative_to(directory) else git_root(directory)
    return root is None or path.is_relative_to(root)
