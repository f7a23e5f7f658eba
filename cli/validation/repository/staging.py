"""Fill an empty directory with all that Kustomize gets to see of a repository.

Kustomizations and the configurations of plugins are written as Usher has parsed them. So Kustomize
finds no reference in them that Usher has not accepted, even if its parser differs.
"""

import json
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from cli.manifests.objects import Manifest, read_manifests
from cli.validation.repository.files import read_bytes
from cli.validation.repository.kustomizations import Kustomization


class RefusedFileError(Exception):
    """A kustomization uses a file that Kustomize may not read."""


class Stager:
    """Parses each file once, however many builds use it."""

    def __init__(self) -> None:
        self._parsable: set[Path] = set()

    def stage(
        self, found: Kustomization, documents: Mapping[Path, list[Any]], folder: Path
    ) -> Path:
        """Write what a kustomization uses below ``folder``, and return the root that it mirrors.

        ``documents`` replace the content of files. Raises RefusedFileError or OSError.
        """
        files = sorted(found.resources | found.patches | found.inputs)
        places = [*files, *documents, *found.tops, *found.links]
        root = Path(os.path.commonpath([found.directory, *places, *found.links.values()]))
        unparsed = found.data - found.resources - found.patches
        for path in files:
            data = self._accepted(path, is_data=path in unparsed)
            _write(folder / path.relative_to(root), data)
        for path, values in documents.items():
            text = "\n---\n".join(json.dumps(each, ensure_ascii=False) for each in values)
            _write(folder / path.relative_to(root), text.encode(errors="replace"))
        for link, target in sorted(found.links.items()):
            staged = folder / link.relative_to(root)
            if not os.path.lexists(staged):  # It may be below another link.
                staged.parent.mkdir(parents=True, exist_ok=True)
                staged.symlink_to(folder / target.relative_to(root), target.is_dir())
        return root

    def _accepted(self, path: Path, *, is_data: bool) -> bytes:
        data = read_bytes(path)
        if data is None:
            raise RefusedFileError(f"{path.name} is not a readable file")
        if not is_data and path not in self._parsable:
            for part in read_manifests(path.name, data):
                if not isinstance(part, Manifest):
                    raise RefusedFileError(f"{path.name}: {part.message}")
                if part.value is None and part.problems:
                    raise RefusedFileError(f"{path.name}: {part.problems[-1].message}")
            self._parsable.add(path)
        return data


def _write(path: Path, data: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)
