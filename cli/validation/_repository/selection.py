"""Find the kustomizations that use the files on the command line."""

from collections.abc import Sequence
from pathlib import Path

from cli.manifests.sources import Source
from cli.validation._repository.applications import find_applications
from cli.validation._repository.files import files_below, real_path, repository_root
from cli.validation._repository.kustomizations import (
    FILE_NAMES,
    Kustomization,
    kustomization_file,
    read_kustomizations,
)


def source_path(source: Source) -> Path:
    """Return the path by which kustomizations know a file."""
    path = Path(source.path)
    if path.name in FILE_NAMES:  # Its references are relative to the link, not to its target.
        return real_path(path.parent) / path.name
    return real_path(source.path)


def find_kustomizations(selected: Sequence[Path], named: set[Path]) -> list[Kustomization]:
    """Return the outermost kustomizations that use a selected file.

    A directory is validated by itself. A ``named`` file, as pre-commit passes it, may be completed
    by an overlay anywhere in its repository.
    """
    candidates = list(selected)
    for root in {root for file in named if (root := _kustomize_repository(file))}:
        candidates += files_below(root)
    folders = {file.parent for file in candidates}
    files = [file for folder in folders if (file := kustomization_file(folder))]
    if not files:
        return []
    applications = [
        each
        for each in find_applications(sorted(set(candidates)))
        if kustomization_file(each.directory) in files
    ]
    wanted = set(selected)
    return [
        each
        for each in read_kustomizations(files, applications)
        if not each.files.isdisjoint(wanted)
    ]


def _kustomize_repository(file: Path) -> Path | None:
    """Return the root of a file's repository, if there is a kustomization above the file."""
    root = repository_root(file.parent)
    folders = (folder for folder in file.parents if folder.is_relative_to(root))
    return root if any(map(kustomization_file, folders)) else None
