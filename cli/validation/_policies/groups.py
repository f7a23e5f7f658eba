"""Divide the input of ``usher validate`` into groups of objects that reach a cluster together.

A group is a build, or a directory that Flux or Argo CD deploys. All other files form one group,
unless they define an object in two ways and so cannot be meant for the same cluster.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, cached_property
from pathlib import Path
from typing import Any, Final

from cli.manifests.objects import Manifest
from cli.validation._policies.labels import Labels, namespace_labels
from cli.validation._policies.matching import find_namespaces, find_policies
from cli.validation._policies.workloads import Workload, find_workloads
from cli.validation._repository.build import Built
from cli.validation._repository.files import read_text
from cli.validation._repository.kustomizations import Kustomization
from cli.validation._repository.targets import Target
from cli.validation.findings import ObjectName

_WORD: Final = re.compile(r"[\w.-]+")


class Group:
    """Objects that reach a cluster together."""

    def __init__(
        self, objects: Sequence[Built], default_namespace: str, build: Path | None = None
    ) -> None:
        manifests = [each.manifest for each in objects]
        self.build = build
        """The file that defines the build, if Kustomize has produced the objects."""
        self.policies = list(find_policies(manifests, default_namespace))
        self.workloads = [
            found for each in manifests for found in find_workloads(each, default_namespace)
        ]
        self._namespaces = find_namespaces(manifests)
        self.likely_namespace = ""
        """Where the workloads whose namespace is unknown probably are."""
        self._origins = {id(each.manifest): each.origin for each in objects}

    def origin(self, manifest: Manifest) -> Path | None:
        return self._origins[id(manifest)]

    def namespace_labels(self, name: str) -> Labels:
        return namespace_labels(name, self._namespaces.get(name, ()))

    def may_share_cluster(self, other: "Group") -> bool:
        """Two groups with the same policy or workload are alternatives, as overlays are."""
        return other is self or self.definitions.keys().isdisjoint(other.definitions.keys())

    @property
    def has_conflict(self) -> bool:
        """Whether it defines a policy or a workload in two ways."""
        return any(each != values[0] for values in self.definitions.values() for each in values)

    @cached_property
    def definitions(self) -> dict[ObjectName, list[Any]]:
        """The manifests of each policy and workload."""
        manifests = [each.manifest for each in self.policies]
        manifests += (each.manifest for each in self.workloads)
        found: defaultdict[ObjectName, list[Any]] = defaultdict(list)
        for each in manifests:
            if each.name.name:
                found[each.name].append(each.value)
        return found


def find_groups(
    files: Mapping[Path, Sequence[Manifest]],
    builds: Mapping[Target, Sequence[Built] | None],
    default_namespace: str,
) -> Iterator[Group]:
    """Group the selected ``files``. In ``builds``, None stands for a target that was not built."""
    others = dict(files)
    text_of = cache(read_text)
    for target, built in builds.items():
        found = target.kustomization
        if target.is_as_written and not (target.is_certain and found.directory.is_dir()):
            continue
        for path in found.files:
            others.pop(path, None)
        objects = built
        if objects is None:
            objects = _objects({path: files.get(path, ()) for path in sorted(found.resources)})
        if variables := target.variables:
            objects = [Built(variables.substitute(each.manifest), each.origin) for each in objects]
        if target.is_as_written:
            yield Group(objects, default_namespace)
        elif built is not None:
            yield Group(objects, default_namespace, target.file)
        else:
            yield _without_build(objects, found, default_namespace, text_of)
    yield from _split_at_conflicts(others, default_namespace)


def _objects(files: Mapping[Path, Sequence[Manifest]]) -> list[Built]:
    return [Built(manifest, path) for path, manifests in files.items() for manifest in manifests]


def _split_at_conflicts(
    files: Mapping[Path, Sequence[Manifest]], default_namespace: str
) -> Iterator[Group]:
    """Yield the files as one group, or else by subdirectory, down to single files."""
    group = Group(_objects(files), default_namespace)
    if len(files) <= 1 or not group.has_conflict:
        yield group
        return
    levels = enumerate(zip(*(path.parts for path in files), strict=False))
    depth = next(index for index, names in levels if len(set(names)) > 1)
    parts: defaultdict[str, dict[Path, Sequence[Manifest]]] = defaultdict(dict)
    for path, manifests in files.items():
        parts[path.parts[depth]][path] = manifests
    for part in parts.values():
        yield from _split_at_conflicts(part, default_namespace)


def _without_build(
    objects: Sequence[Built],
    found: Kustomization,
    default_namespace: str,
    text_of: Callable[[Path], str | None],
) -> Group:
    """Keep only the workloads. Any label that the kustomization's own files name is unknown.

    Most kustomizations do not concern Usher, and building them all would take too long.
    """
    texts = [str(found.document), *(text_of(each) or "" for each in found.files - found.resources)]
    # A patch in the document has escaped line breaks, and a JSON pointer has escaped slashes.
    words = set(_WORD.findall(" ".join(texts).replace("\\n", " ").replace("~1", "/")))
    group = Group((), default_namespace)
    group.likely_namespace = str(found.document.get("namespace", ""))
    group.workloads = [
        _before_build(workload, words, copies_values=found.copies_values)
        for each in objects
        for workload in find_workloads(each.manifest, default_namespace, is_name_final=False)
    ]
    return group


def _before_build(workload: Workload, words: set[str], *, copies_values: bool) -> Workload:
    changes_later = workload.labels.may_change

    def may_change(key: str) -> bool:
        if changes_later is not None and changes_later(key):
            return True
        return copies_values or words.issuperset(key.split("/"))

    return workload._replace(
        namespace="" if may_change("namespace") else workload.namespace,
        labels=workload.labels._replace(may_change=may_change),
    )
