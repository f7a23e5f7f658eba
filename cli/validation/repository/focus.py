"""Tell which parts of a repository can affect how a few files are deployed."""

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path

from cli.validation.repository.kustomizations import Patch, listed_paths
from cli.validation.repository.targets import Target
from cli.validation.repository.tree import Tree


class Focus:
    """Some files, and the kustomizations that list them directly or through others."""

    def __init__(self, tree: Tree, files: set[Path]) -> None:
        self._tree = tree
        self.files = set(files)
        """The given files, and those that have been seen to deploy them."""
        self._users: defaultdict[str, list[Path]] = defaultdict(list)
        self._passes_link = cache(self._has_link)
        for file in tree.kustomization_files():
            for path in listed_paths(file):
                real = os.path.realpath(path) if self._passes_link(path) else path
                self._users[real].append(file)

    def places_around(self, files: Iterable[Path]) -> set[Path]:
        """Return the files, the kustomizations that may use them, and the directories above."""
        places: set[Path] = set()
        pending = list(files)
        while pending:
            if (place := pending.pop()) not in places:
                places.add(place)
                pending += [place.parent, *self._users.get(str(place), ())]
        return places

    def targets_to_build(self, targets: Sequence[Target]) -> set[Target]:
        """Return the targets whose applications deploy the files, or may once they are patched."""
        needed: set[Target] = set()
        while found := set(filter(self._uses_files, targets)) - needed:
            needed |= found
            self.files.update(*(each.deployers for each in found if each.is_effective))
        places = self.places_around(self.files)
        return needed | {
            each
            for each in targets
            if any(self._may_lead_to(places, patch) for patch in each.kustomization.all_patches)
        }

    def _has_link(self, path: str) -> bool:
        """Resolving every path would take longer than parsing the kustomizations."""
        folder = os.path.dirname(path)  # noqa: PTH120 - faster
        return folder != path and (self._passes_link(folder) or os.path.islink(path))  # noqa: PTH114

    def _uses_files(self, target: Target) -> bool:
        return not self.files.isdisjoint(target.kustomization.files)

    def _may_lead_to(self, places: set[Path], patch: Patch) -> bool:
        """Whether a patch may set a path to one of the ``places``. A replacement can copy any."""
        words = re.findall(r"[\w./-]+", patch.text) if patch.sets_path else []
        return "fieldPaths" in words or any(self._tree.resolve(each) in places for each in words)
