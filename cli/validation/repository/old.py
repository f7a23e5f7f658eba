"""Find the previous version of what a kustomization applies, in ``--old``."""

from collections.abc import Sequence
from pathlib import Path

from cli.manifests.boundary import real_path
from cli.manifests.objects import Manifest, read_manifest_file
from cli.manifests.sources import Source
from cli.manifests.stored import StoredObject, StoredObjects
from cli.validation.objects.admission import report_malformed
from cli.validation.objects.placeholders import has_directives
from cli.validation.repository.build import Builder, BuildError
from cli.validation.repository.files import read_text
from cli.validation.repository.kustomizations import Reader
from cli.validation.repository.scan import is_unrelated
from cli.validation.repository.selection import source_paths
from cli.validation.repository.targets import Target
from cli.validation.repository.templates import is_flawed_by_placeholders
from cli.validation.repository.tree import kustomization_file


def old_build(
    target: Target, folders: Sequence[Path], old: str | None, builder: Builder
) -> StoredObjects | None:
    """Build the kustomization that has the same place in ``old`` as this one has in ``folders``.

    Return None if there is none. Raises BuildError.
    """
    if old is None:
        return None
    directory = target.kustomization.directory
    for folder in filter(directory.is_relative_to, folders):
        previous = real_path(old) / directory.relative_to(folder)
        # The object that deploys it is assumed to be unchanged.
        additions = dict(target.kustomization.additions)
        if target.is_generated:
            listed = additions["resources"]
            additions["resources"] = [each for each in listed if (previous / each).exists()]
        if not (kustomization_file(previous) or additions.get("resources")):
            continue
        try:
            built = builder.build(Reader().read_with(previous, additions))
        except BuildError as error:
            raise type(error)(f"in --old, {error}", is_fault=error.obstacle.is_fault) from None
        manifests = [each.manifest for each in built]
        if target.variables is not None:
            manifests = list(map(target.variables.substitute, manifests))
        objects = [StoredObject(each, not report_malformed(each).findings) for each in manifests]
        return StoredObjects(objects, is_file=False)
    return None


def without_fragments(sources: Sequence[Source]) -> list[Source]:
    """Drop the files in an ``--old`` directory that hold no whole objects, such as patches."""
    paths = list(source_paths(sources))
    reader = Reader()
    fragments: set[Path] = set()
    resources: set[Path] = set()
    for file in filter(None, map(kustomization_file, {path.parent for path in paths})):
        kustomization = reader.read(file)
        fragments |= kustomization.patches | kustomization.inputs
        resources |= kustomization.resources
    return [
        source
        for path, source in zip(paths, sources, strict=True)
        if (path in resources or not (path in fragments or _is_template(path, source)))
        and not (is_unrelated(source) and _is_malformed(source))
    ]


def _is_template(path: Path, source: Source) -> bool:
    text = None if source.failure else read_text(path)
    return text is not None and (has_directives(text) or is_flawed_by_placeholders(path.name, text))


def _is_malformed(source: Source) -> bool:
    return any(
        not isinstance(each, Manifest) or report_malformed(each).findings
        for each in read_manifest_file(source)
    )
