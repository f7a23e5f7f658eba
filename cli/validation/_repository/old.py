"""Find the previous version of what a kustomization applies, in ``--old``."""

from collections.abc import Sequence
from pathlib import Path

from cli.manifests.sources import Source
from cli.manifests.stored import StoredObject, StoredObjects
from cli.validation._repository.build import BuildError, build
from cli.validation._repository.files import real_path
from cli.validation._repository.kustomizations import (
    Kustomization,
    kustomization_file,
    read_kustomizations,
)
from cli.validation._repository.selection import find_kustomizations, source_path
from cli.validation._repository.unparsable import is_unparsable_and_unused
from cli.validation.admission import report_malformed


def old_build(
    kustomization: Kustomization, folders: Sequence[Path], old: str | None
) -> StoredObjects | None:
    """Build the kustomization that has the same place in ``old`` as this one has in ``folders``.

    Return None if there is none. Raises BuildError.
    """
    if old is None:
        return None
    directory = kustomization.directory
    for folder in filter(directory.is_relative_to, folders):
        file = kustomization_file(real_path(old) / directory.relative_to(folder))
        if file is None:
            continue
        applications = []
        if kustomization.application is not None:  # It is assumed to be unchanged.
            applications.append(kustomization.application._replace(directory=file.parent))
        try:
            manifests = build(read_kustomizations([file], applications)[-1])
        except BuildError as error:
            raise BuildError(f"in --old, {error}") from None
        objects = [StoredObject(each, not report_malformed(each).findings) for each in manifests]
        return StoredObjects(objects, is_file=False)
    return None


def without_fragments(sources: Sequence[Source]) -> list[Source]:
    """Drop the files in an ``--old`` directory that hold no whole objects, such as patches."""
    paths = [source_path(source) for source in sources]
    fragments: set[Path] = set()
    resources: set[Path] = set()
    for kustomization in find_kustomizations(paths, named=set()):
        fragments |= kustomization.patches | kustomization.inputs
        resources |= kustomization.resources
    return [
        source
        for path, source in zip(paths, sources, strict=True)
        if path in resources or not (path in fragments or is_unparsable_and_unused(path))
    ]
