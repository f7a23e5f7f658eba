"""Validate the selected files, and the kustomizations that use them."""

import os
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Final

from cli.manifests.objects import Manifest
from cli.manifests.sources import STANDARD_INPUT, Source, find_sources, search
from cli.progress import with_progress_bar
from cli.settings.validate import ValidateOptions
from cli.validation._repository import files, verdicts
from cli.validation._repository.build import BuildError, build
from cli.validation._repository.kustomizations import Kustomization
from cli.validation._repository.old import old_build
from cli.validation._repository.placeholders import excuse_placeholders
from cli.validation._repository.selection import find_kustomizations, source_path
from cli.validation._repository.unparsable import is_unparsable_and_unused
from cli.validation._repository.verdicts import Checked, Role
from cli.validation.admission import ValidationSettings, validate_manifest
from cli.validation.findings import DocumentReport, FileReport, Finding, Notice, Report
from cli.validation.run import _validate_parts
from rules.request import Operation
from rules.texts import printable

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
        self._sources = [(source_path(source), source) for source in sources]
        self._selected = dict(self._sources)
        self._named = {
            path
            for path, source in self._sources
            if source.path in options.paths and source.path != STANDARD_INPUT
        }
        self._checked: dict[Path, list[Checked]] = {}
        """The findings in each file as it is written."""
        self._verdicts: defaultdict[Path, list[tuple[Finding, Finding]]] = defaultdict(list)
        """What each kustomization makes of those findings. The most severe verdict counts."""
        self._roles: defaultdict[Path, set[Role]] = defaultdict(set)
        self._built: defaultdict[Path, list[DocumentReport]] = defaultdict(list)
        """The built objects to report under each kustomization file."""
        self._unbuilt: defaultdict[str, list[str]] = defaultdict(list)
        """The kustomizations that were not built, by reason."""
        self._unused_components: list[str] = []

    def add_to(self, report: Report) -> None:
        """Validate everything, and add the results and what was left out to ``report``."""
        for path, _ in with_progress_bar(self._sources, "Validating"):
            self._check_file(path)
        for kustomization in self._kustomizations():
            self._check_kustomization(kustomization)
        unselected = sorted({*self._verdicts, *self._built} - self._selected.keys())
        left_out: defaultdict[str, list[str]] = defaultdict(list)
        for path, source in [*self._sources, *((path, self._source(path)) for path in unselected)]:
            documents = (*self._final_documents(path), *self._built.get(path, ()))
            if self._is_unparsable_rbac(path):
                as_written = tuple(each.report for each in self._check_file(path))
                report.files.append(FileReport(source.name, as_written))
            elif reason := self._reason_to_leave_out(path, documents):
                left_out[reason].append(source.name)
            else:
                report.files.append(FileReport(source.name, documents))
        report.left_out_by_reason = dict(left_out)
        report.left_out += tuple(name for names in left_out.values() for name in names)
        for reason, names in self._unbuilt.items():
            message = f"not built, so patches were not applied: {', '.join(names)}: {reason}"
            report.notices.append(Notice(printable(message), is_warning=True))
        if self._unused_components:
            names = self._unused_components
            message = f"not built, because nothing here uses these components: {', '.join(names)}"
            report.notices.append(Notice(message))

    @property
    def _is_deployment(self) -> bool:
        """Whether the input is meant to be applied, unlike a dump, a patch or a deletion."""
        options = self._options
        is_other_write = options.patch or options.subresource
        return not (options.stored or is_other_write or options.operation == Operation.DELETE)

    def _kustomizations(self) -> list[Kustomization]:
        if not self._is_deployment or (self._is_only and self._options.old):
            return []
        on_disk = [path for path, source in self._sources if source.path != STANDARD_INPUT]
        return find_kustomizations(on_disk, self._named)

    @cached_property
    def _uses_flux_variables(self) -> bool:
        folders = {path.parent for path, source in self._sources if source.path != STANDARD_INPUT}
        roots = set(map(files.repository_root, folders))
        texts = (files.read_text(file) or "" for root in roots for file in files.files_below(root))
        return any("postBuild" in text and "toolkit.fluxcd.io" in text for text in texts)

    @cached_property
    def _rbac_files(self) -> set[Path]:
        return set(map(source_path, find_sources(self._options.rbac)))

    def _is_unparsable_rbac(self, path: Path) -> bool:
        """Such a file turns the identity guards off, so its error is never excused."""
        manifests = (each.manifest for each in self._check_file(path))
        is_unparsable = any(each is None or each.value is None for each in manifests)
        return is_unparsable and path in self._selected and path in self._rbac_files

    def _source(self, path: Path) -> Source:
        return self._selected.get(path) or Source(os.path.relpath(path))

    def _check_file(self, path: Path) -> list[Checked]:
        if path not in self._checked:
            parts = _validate_parts(self._source(path), self._settings, is_only=self._is_only)
            self._checked[path] = [
                self._excuse(part, found) if isinstance(part, Manifest) else Checked(None, found)
                for part, found in parts
            ]
        return self._checked[path]

    def _excuse(self, manifest: Manifest, found: DocumentReport) -> Checked:
        if found.findings and self._is_deployment:
            found = excuse_placeholders(manifest, found, lambda: self._uses_flux_variables)
        return Checked(manifest, found)

    def _check_kustomization(self, kustomization: Kustomization) -> None:
        roles = (
            dict.fromkeys(kustomization.inputs, Role.INPUT)
            | dict.fromkeys(kustomization.patches, Role.PATCH)
            | dict.fromkeys(kustomization.kustomizations, Role.KUSTOMIZATION)
            | dict.fromkeys(kustomization.resources, Role.RESOURCE)
        )
        texts = {path: text for path in roles if (text := files.read_text(path)) is not None}
        roles = {path: roles[path] for path in sorted(texts)}
        for path, role in roles.items():
            self._roles[path].add(role)
        # A build takes up to seconds, and most kustomizations have nothing for it to decide.
        has_findings = any(
            source.report.findings
            for path in roles.keys() & self._selected.keys()
            if roles[path] != Role.INPUT
            for source in self._check_file(path)
        )
        built = None
        if has_findings or any(map(files.mentions_usher, texts.values())):
            built = self._build(kustomization)
        else:
            roles = {path: role for path, role in roles.items() if path in self._selected}
        sources = [
            (path, role, source)
            for path, role in roles.items()
            if role != Role.INPUT or path in self._selected
            for source in self._check_file(path)
        ]
        for path, role, source in sources:
            for finding in source.report.findings:
                verdict = verdicts.judge(finding, source, role, built, kustomization.patched_kinds)
                if verdict is not None and self._is_reported(path, kustomization):
                    self._verdicts[path].append((finding, verdict))
        if built is not None:
            self._add_introduced(kustomization, built, sources)

    def _add_introduced(
        self,
        kustomization: Kustomization,
        built: Sequence[DocumentReport],
        sources: Sequence[tuple[Path, Role, Checked]],
    ) -> None:
        """Report what only the build has, if a selected file can have caused it."""
        changes_all = not (kustomization.patches | kustomization.kustomizations).isdisjoint(
            self._selected
        )
        selected = [source.report for path, _, source in sources if path in self._selected]
        written = [(role, source) for _, role, source in sources]
        for document in verdicts.introduced_by_build(built, written):
            if changes_all or any(verdicts.may_be_source(each, document) for each in selected):
                self._built[kustomization.file].append(document)

    def _is_reported(self, path: Path, kustomization: Kustomization) -> bool:
        """Whether a file is selected, or is used by a selected kustomization and not excluded."""
        if path in self._selected:
            return True
        return kustomization.file in self._selected and bool(
            search([self._source(path).path], self._options.exclude).files
        )

    def _build(self, kustomization: Kustomization) -> list[DocumentReport] | None:
        """Validate what a kustomization applies. Return None if it cannot be built."""
        name = self._source(kustomization.file).name
        if kustomization.is_component:
            self._unused_components.append(name)
            return None
        try:
            manifests = build(kustomization)
            folders = [files.real_path(path) for path in self._options.paths]
            stored = old_build(kustomization, folders, self._options.old)
        except BuildError as error:
            self._unbuilt[str(error)].append(name)
            return None
        settings = self._settings if stored is None else replace(self._settings, stored=stored)
        return [
            self._excuse(manifest, validate_manifest(manifest, settings, alone=False)).report
            for manifest in manifests
        ]

    def _final_documents(self, path: Path) -> Iterator[DocumentReport]:
        for _, document in self._check_file(path):
            if path not in self._roles:
                yield document
                continue
            judged = self._verdicts.get(path, ())
            findings = [
                verdicts.most_severe([verdict for each, verdict in judged if each is finding])
                for finding in document.findings
            ]
            yield replace(document, findings=tuple(filter(None, findings)))

    def _reason_to_leave_out(self, path: Path, documents: Sequence[DocumentReport]) -> str:
        findings = [finding for document in documents for finding in document.findings]
        if path in self._roles:
            return _INPUTS if self._roles[path] == {Role.INPUT} and not findings else ""
        if not findings or self._source(path).path == STANDARD_INPUT:
            return ""
        if path in self._named:
            return _TEMPLATES if files.is_chart_template(path) else ""
        return _UNPARSABLE if self._is_deployment and is_unparsable_and_unused(path) else ""
