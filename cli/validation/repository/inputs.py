"""Find the files that a run parses, for the paths on its command line."""

import os
from collections.abc import Sequence
from dataclasses import dataclass, replace
from pathlib import PurePath

from cli.manifests.boundary import confined
from cli.manifests.searched import is_found_by_search
from cli.manifests.sources import STANDARD_INPUT, NoManifests, Source, is_directory, search
from cli.validation.repository.files import is_missing
from cli.validation.repository.scan import is_scanned, other_files, scan
from cli.validation.repository.selection import Selection, source_paths
from cli.validation.settings import ValidateOptions


@dataclass(frozen=True)
class Inputs:
    named: Sequence[str]
    """The paths that the user has chosen."""
    manifests: Sequence[Source]
    left_out: tuple[str, ...]
    others: Sequence[Source] = ()
    """The changed files that are only searched for mentions."""

    @property
    def has_only_files(self) -> bool:
        return all(map(_is_file, self.named))


def find_inputs(options: ValidateOptions) -> Inputs:
    if not options.changed:
        return _search(options.paths, options.paths, options.exclude)
    # A deleted file, or a broken link, has nothing to validate.
    paths = [each for each in options.paths if each == STANDARD_INPUT or not is_missing(each)]
    deleted = sorted(Source(each).name for each in set(options.paths).difference(paths))
    found = _find_changed(paths, options.exclude)
    return replace(found, left_out=(*found.left_out, *deleted))


def _find_changed(paths: Sequence[str], excluded: Sequence[str]) -> Inputs:
    changed = set(filter(_is_file, paths))
    named = [each for each in paths if each not in changed]
    changed = {each for each in changed if not any(map(PurePath(each).is_relative_to, named))}
    found = _search([*named, *sorted(changed)], named, excluded)
    unparsed = {each for each in changed if not is_found_by_search(each)}
    if not unparsed:
        return found
    manifests = [each for each in found.manifests if each.path not in unparsed]
    others = [each for each in found.manifests if each.path in unparsed and is_scanned(each.path)]
    if not named and _is_any_deployed(others):
        # A search judges such a file only through the files that use it.
        return _search([os.curdir], [os.curdir], excluded)
    return replace(found, manifests=manifests, others=others)


def _is_file(path: str) -> bool:
    return path != STANDARD_INPUT and not is_directory(path)


def _search(paths: Sequence[str], named: Sequence[str], excluded: Sequence[str]) -> Inputs:
    """Find the manifests. A directory needs none if its other files mention Usher's API."""
    files: list[Source] = []
    left_out: list[str] = []
    for path in dict.fromkeys(paths):
        try:
            found = search([path], excluded)
        except NoManifests:
            if not any(map(scan, other_files([path], excluded, ()))):
                raise
        else:
            files += found.files
            left_out += (each for each in found.left_out if PurePath(each).name != ".git")
    return Inputs(named, list(confined(files, named)), tuple(left_out))


def _is_any_deployed(sources: Sequence[Source]) -> bool:
    selection = Selection(source_paths(sources), [os.curdir])
    if not selection.may_concern_usher({}):
        return False
    return any(each.is_certain for each in selection.targets(None, {}))
