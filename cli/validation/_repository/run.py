"""Validate the selected files, and the kustomizations that use them."""

import os
from collections import defaultdict
from collections.abc import Sequence
from functools import cache, cached_property
from pathlib import Path
from typing import Final

from cli.manifests.sources import STANDARD_INPUT, Source, find_sources
from cli.progress import with_progress_bar
from cli.settings.validate import ValidateOptions
from cli.validation._repository.documents import File, Role
from cli.validation._repository.files import is_chart_template
from cli.validation._repository.judge import Judge
from cli.validation._repository.selection import Selection, source_paths
from cli.validation._repository.unparsable import is_unparsable_and_unused
from cli.validation.admission import ValidationSettings
from cli.validation.findings import DocumentReport, FileReport, Report
from rules.request import Operation

_TEMPLATES: Final = "chart templates, which need 'helm template'"
_INPUTS: Final = "inputs of Kustomize generators and transformers"
_UNPARSABLE: Final = "unparsable files that are templates, not manifests, or unlisted"


class RepositoryRun:
    """One run of ``usher validate`` over its input files."""

    def __init__(
        self,
        sources: Sequence[Source],
        options: ValidateOptions,
        settings: ValidationSettings,
        *,
        is_only: bool,
    ) -> None:
        self._options = options
        self._settings = settings
        self._is_only = is_only
        self._sources = list(zip(source_paths(sources), sources, strict=True))
        self._selected = dict(self._sources)
        self._file_at = cache(self._parse_file)
        selection = Selection(self._selected, options.paths)
        self._judge = Judge(selection, self._file_at, options, settings)

    def add_to(self, report: Report) -> None:
        """Validate everything, and add the results and what was left out to ``report``."""
        for path, _ in with_progress_bar(self._sources, "Validating"):
            self._file_at(path).checked()
        if self._is_deployment:
            self._judge.judge_all()
        unselected = sorted(self._judge.files_with_results - self._selected.keys())
        left_out: defaultdict[str, list[str]] = defaultdict(list)
        for path, source in [*self._sources, *((path, self._source(path)) for path in unselected)]:
            documents = tuple(self._judge.documents(path))
            if self._is_unparsable_rbac(path):
                as_written = tuple(each.report for each in self._file_at(path).checked())
                report.files.append(FileReport(source.name, as_written))
            elif reason := self._reason_to_leave_out(path, documents):
                left_out[reason].append(source.name)
            else:
                report.files.append(FileReport(source.name, documents))
        report.left_out_by_reason = dict(left_out)
        report.left_out += tuple(name for names in left_out.values() for name in names)
        report.notices += self._judge.unbuilt.notices()

    @cached_property
    def _is_deployment(self) -> bool:
        """Whether the input is meant to be applied, unlike a dump, a patch or a deletion."""
        options = self._options
        is_other_write = options.patch or options.subresource
        return not (options.stored or is_other_write or options.operation == Operation.DELETE)

    @cached_property
    def _rbac_files(self) -> set[Path]:
        return set(source_paths(find_sources(self._options.rbac)))

    def _is_unparsable_rbac(self, path: Path) -> bool:
        """Such a file turns the identity guards off, so its error is never excused."""
        is_unparsable = self._file_at(path).is_unparsable
        return is_unparsable and path in self._selected and path in self._rbac_files

    def _source(self, path: Path) -> Source:
        return self._selected.get(path) or Source(os.path.relpath(path))

    def _parse_file(self, path: Path) -> File:
        return File(
            self._source(path),
            self._settings,
            is_only=self._is_only and path in self._selected,
            is_deployment=self._is_deployment,
        )

    def _reason_to_leave_out(self, path: Path, documents: Sequence[DocumentReport]) -> str:
        has_findings = any(document.findings for document in documents)
        if roles := self._judge.roles.get(path):
            return _INPUTS if roles == {Role.INPUT} and not has_findings else ""
        given = self._source(path).path
        if not has_findings or given == STANDARD_INPUT:
            return ""
        if given in self._options.paths:
            return _TEMPLATES if is_chart_template(path) else ""
        return _UNPARSABLE if self._is_deployment and is_unparsable_and_unused(path) else ""
