"""Load what several case files can share, once for the whole run."""

import os
from collections.abc import Hashable, Iterator, Mapping, Sequence
from datetime import datetime
from functools import cache
from pathlib import Path
from typing import Any

from cli.cases.deployments import Deployments
from cli.cases.policy_files import load_policies
from cli.cases.policy_index import PolicyIndex
from cli.cases.schema import CaseTable
from cli.manifests.sources import Source, find_sources
from cli.terminal.exits import InputError
from cli.validation.objects.admission import ValidationSettings
from cli.validation.objects.rbac.authorizer import Authorizer
from cli.validation.objects.rbac.reading import RbacManifests


class SharedInputs:
    """The repository's deployments, and each distinct list of policies or RBAC manifests."""

    def __init__(self, tables: Mapping[Source, CaseTable], now: datetime) -> None:
        self.now = now
        """The time of the cases that set none."""
        paths = {_real_path(each): each for each in _named_paths(tables)}
        self._sources = find_sources(paths.values())
        self._deployments = cache(self._find_deployments)
        self._policies: dict[Hashable, PolicyIndex] = {}
        self._authorizers: dict[Hashable, Authorizer] = {}

    def deployments(self, table: CaseTable) -> Deployments:
        return self._deployments(is_namespace_given=table.is_namespace_given)

    def policies(
        self, table: CaseTable, folder: Path, entries: Sequence[Any], field: str
    ) -> PolicyIndex:
        """Return the policies that a case file lists at ``field``. Raises InputError."""
        key = _identity(entries, folder), table.namespace, table.is_namespace_given
        if key not in self._policies:
            settings = ValidationSettings(now=self.now, namespace=table.namespace)
            files = load_policies(entries, field, folder, settings, self.deployments(table))
            self._policies[key] = PolicyIndex(files)
        return self._policies[key]

    def authorizer(self, table: CaseTable, folder: Path) -> Authorizer | None:
        """Return what evaluates a case file's ``rbac``, if it has any. Raises InputError."""
        if not table.rbac:
            return None
        key = _identity(table.rbac, folder), table.namespace
        if key not in self._authorizers:
            self._authorizers[key] = _load_authorizer(table, folder)
        return self._authorizers[key]

    def _find_deployments(self, *, is_namespace_given: bool) -> Deployments:
        return Deployments(self._sources, is_namespace_given=is_namespace_given)


def _named_paths(tables: Mapping[Source, CaseTable]) -> Iterator[str]:
    for source, table in tables.items():
        entries = list(table.policies or ())
        for case in table.cases:
            entries += [case.object, *(case.policies or ())]
        folder = Path(source.path).parent
        yield from (str(folder / each) for each in entries if isinstance(each, str))


def _identity(entries: Sequence[Any], folder: Path) -> tuple[str, ...]:
    """Return the same for two lists of paths and inline objects that mean the same."""
    return tuple(
        _real_path(str(folder / each)) if isinstance(each, str) else repr(each) for each in entries
    )


def _real_path(path: str) -> str:
    """Resolve the directory. A link to a file can be in another repository than that file."""
    folder, name = os.path.split(path)
    return path if "\0" in path else f"{os.path.realpath(folder)}/{name}"


def _load_authorizer(table: CaseTable, folder: Path) -> Authorizer:
    sources = find_sources(str(folder / path) for path in table.rbac)
    manifests = RbacManifests(sources, table.namespace)
    for file in manifests.reports:
        for document in file.documents:
            for finding in document.findings:
                raise InputError(f"{file.name}:{finding.line}: {finding.text}")
    return manifests.authorizer
