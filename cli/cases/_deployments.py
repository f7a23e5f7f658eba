"""Find what becomes of the objects in a case's files when the repository deploys them."""

import os
import shlex
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

from cli.cases._manifests import Sourced
from cli.cases._untouched import leaves_alone
from cli.manifests.objects import Manifest
from cli.manifests.sources import Source
from cli.validation._repository.boundary import repository_of
from cli.validation._repository.build import Builder, BuildError, find_written
from cli.validation._repository.discovery import Discovery
from cli.validation._repository.files import parsable_manifests, read_text
from cli.validation._repository.kustomizations import Reader
from cli.validation._repository.placement import Placement
from cli.validation._repository.selection import source_paths
from cli.validation._repository.targets import Target
from cli.validation._repository.tree import Tree, kustomization_file


class Deployed(NamedTuple):
    """An object in one of the ways in which it reaches a cluster."""

    written: Manifest
    manifest: Manifest
    """The object after the build, and with the variables that are known."""
    path: Path | None = None
    """The file that it comes from, or None if it is inline."""
    target: Target | None = None
    """None if nothing is known to deploy it."""
    failure: str = ""
    """If ``manifest`` is not final because a build failed: why, and what to do."""
    placement: Placement = Placement()

    @property
    def placed(self) -> Manifest:
        """The object with its final namespace and labels, which may be placeholders."""
        return self.placement.apply(self.manifest)

    @property
    def build(self) -> str:
        """The file that defines its build, if there is one."""
        if self.target is None or self.target.is_as_written:
            return ""
        return os.path.relpath(self.target.file)


class Deployments:
    """Searches each repository once, and builds each kustomization once."""

    def __init__(self) -> None:
        self._builder = Builder()
        self._targets_below = cache(self._discover)
        self._manifests_in = cache(_read_manifests)

    def of(self, objects: Iterable[Sourced]) -> Iterator[Deployed]:
        """Yield each object once for each overlay or application that deploys it."""
        by_source: defaultdict[Source | None, list[Manifest]] = defaultdict(list)
        for source, manifest in objects:
            by_source[source].append(manifest)
        for source, manifests in by_source.items():
            yield from self._of_file(source, manifests)

    def _of_file(self, source: Source | None, manifests: Sequence[Manifest]) -> Iterator[Deployed]:
        path = next(source_paths([source])) if source else None
        targets = self._targets_with(path) if path else []
        if path is None or not targets:
            yield from (Deployed(each, each, path) for each in manifests)
            return
        for target in targets:
            for each in self._in_target(target, path, manifests):
                variables = target.variables
                manifest = variables.substitute(each.manifest) if variables else each.manifest
                for placement in target.placements:
                    yield each._replace(manifest=manifest, target=target, placement=placement)

    def _targets_with(self, path: Path) -> list[Target]:
        root = repository_of(path.parent)
        if root is None and kustomization_file(path.parent):
            root = path.parent
        found = [each for each in self._targets_below(root) if _uses(each, path)] if root else []
        guessed = [each for each in found if not each.is_certain]
        certain = [each for each in found if each.is_certain]
        return [target for each in certain for target in _or_guessed(each, guessed)] or guessed

    def _discover(self, root: Path) -> list[Target]:
        targets = Discovery(Tree(root), Reader(), {}).targets(self._builder)
        wanted = (each for each in targets if each.is_certain or _changes_objects(each))
        return [each for each in wanted if not each.kustomization.is_component]

    def _in_target(
        self, target: Target, path: Path, manifests: Sequence[Manifest]
    ) -> Iterator[Deployed]:
        if target.is_as_written:
            yield from (Deployed(each, each, path) for each in manifests)
            return
        try:
            built = self._builder.build(target.kustomization)
        except BuildError as error:
            for each in manifests:
                yield from self._without_build(target, path, each, error)
            return
        kinds = {each.name.kind for each in manifests}
        is_patch = path not in target.kustomization.resources
        for manifest, origin in built:
            if origin is None or manifest.name.kind not in kinds:
                continue
            written = find_written(manifest, self._manifests_in(origin)) or manifest
            if origin == path or (is_patch and _is_patched(manifest, written, manifests)):
                yield Deployed(written, manifest, origin)

    def _without_build(
        self, target: Target, path: Path, manifest: Manifest, error: BuildError
    ) -> Iterator[Deployed]:
        """A kustomization that cannot change an object passes on what its bases make of it."""
        found = target.kustomization
        if path not in found.resources or not leaves_alone(found, manifest):
            yield Deployed(manifest, manifest, path, failure=_explain(target, error))
            return
        if path in found.own_files:
            yield Deployed(manifest, manifest, path)
        for base in target.base_targets():
            if _uses(base, path):
                yield from self._in_target(base, path, [manifest])


def _changes_objects(target: Target) -> bool:
    return bool(target.kustomization.additions) or any(map(any, target.placements))


def _or_guessed(target: Target, guessed: Iterable[Target]) -> list[Target]:
    """If nothing is known to deploy a kustomization, a path with a variable may mean it."""
    directory = target.kustomization.directory
    same = [each for each in guessed if each.kustomization.directory == directory]
    return same if same and not target.deployers else [target]


def _read_manifests(path: Path) -> list[Manifest]:
    return list(parsable_manifests(path.name, read_text(path) or ""))


def _uses(target: Target, path: Path) -> bool:
    return path in target.kustomization.resources or path in target.kustomization.patches


def _is_patched(built: Manifest, written: Manifest, patches: Sequence[Manifest]) -> bool:
    names = (built.name.name, written.name.name)
    return any(each.name.kind == built.name.kind and each.name.name in names for each in patches)


def _explain(target: Target, error: BuildError) -> str:
    if target.kustomization.additions:
        command = "the output of 'flux build kustomization' or 'argocd app manifests'"
    else:
        directory = shlex.quote(os.path.relpath(target.kustomization.directory))
        flag = "--enable-helm " if "Helm" in error.obstacle.reason else ""
        command = f"the output of: kustomize build {flag}{directory}"
    return (
        f"{os.path.relpath(target.file)} can change it, and was not built: {error}; "
        f"in object and policies, name a file with {command}"
    )
