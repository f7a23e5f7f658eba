"""Add the notes about policies to the report of ``usher validate``."""

import os
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from cli.manifests.objects import Manifest
from cli.validation.objects.admission import ValidationSettings
from cli.validation.objects.rbac.options import DEFAULT_NAMESPACE
from cli.validation.objects.suppressions import suppress
from cli.validation.report.findings import DocumentReport, FileReport, Notice, Report, Severity
from cli.validation.report.reporting import field_finding, manifest_report
from cli.validation.repository.build import Builder, Built, find_written
from cli.validation.repository.documents import File
from cli.validation.repository.placement import known_name
from cli.validation.repository.policies.groups import find_groups
from cli.validation.repository.policies.notes import Note, PolicyReview
from cli.validation.repository.policies.unbuilt_targets import UnbuiltTargets
from cli.validation.repository.policies.usage import PolicyUsage
from cli.validation.repository.targets import Target
from rules.mutations import register_responders


def add_policy_notes(
    report: Report,
    files: Mapping[Path, File],
    builds: Mapping[Target, Sequence[Built] | None],
    builder: Builder,
    settings: ValidationSettings,
    mutations: Sequence[str],
) -> None:
    """Apply the policies in the selected ``files`` and their builds. Only those files get notes."""
    manifests = {path: _manifests(file) for path, file in files.items()}
    # Without --namespace, the tool that deploys an object can choose any namespace.
    is_chosen = settings.is_namespace_given or settings.namespace != DEFAULT_NAMESPACE
    namespace = settings.namespace if is_chosen else ""
    groups = list(find_groups(manifests, builds, namespace))
    targets = (each for each, built in builds.items() if built is None and not each.is_as_written)
    unbuilt = UnbuiltTargets(targets, builder, namespace)
    usage = PolicyUsage(groups, unbuilt, settings.namespace)
    usage.search_unbuilt_targets()
    review = PolicyReview(groups, settings)
    adds_responders = register_responders.MUTATION.name in mutations
    denials = list(review.denied_workloads()) if adds_responders else []
    results = [*usage.results(already_named=review.skipped), *denials]
    report.notices += dict.fromkeys(each for each in results if isinstance(each, Notice))
    notes: defaultdict[str, list[DocumentReport]] = defaultdict(list)
    for note in (each for each in results if isinstance(each, Note)):
        path, document = _locate(note, manifests)
        if path is not None and path in files:
            notes[files[path].source.name].append(document)
    report.files = [
        _with_notes(each, notes[each.name]) if each.name in notes else each for each in report.files
    ]


def _manifests(file: File) -> list[Manifest]:
    return [each.manifest for each in file.checked() if each.manifest is not None]


def _locate(
    note: Note, files: Mapping[Path, Sequence[Manifest]]
) -> tuple[Path | None, DocumentReport]:
    """Put a note where its object is written, or else on line 1 of the kustomization."""
    build, origin = note.group.build, note.group.origin(note.manifest)
    candidates = files.get(origin, ()) if origin else ()
    message = note.message
    if build is None:
        written = _before_substitution(note.manifest, candidates)
    else:
        written = find_written(note.manifest, candidates)
        message += f" (in the build of {os.path.relpath(build)})"
    manifest = written or note.manifest
    finding = field_finding(manifest, note.rule, message, note.field, severity=Severity.NOTE)
    finding = next(suppress(note.manifest, [finding]))
    if written is None:
        report = manifest_report(manifest, [replace(finding, line=1, column=1)])
        return build, replace(report, object=known_name(report.object))
    return origin, manifest_report(manifest, [finding])


def _before_substitution(applied: Manifest, written: Iterable[Manifest]) -> Manifest | None:
    same = (each for each in written if each.document is applied.document)
    return next((each for each in same if each.item == applied.item), None)


def _with_notes(file: FileReport, notes: Iterable[DocumentReport]) -> FileReport:
    documents = list(file.documents)
    indexes = {(each.number, each.item, each.object): at for at, each in enumerate(documents)}
    for note in dict.fromkeys(notes):
        index = indexes.get((note.number, note.item, note.object))
        if index is None:
            documents.append(note)
        else:
            findings = [*documents[index].findings, *note.findings]
            findings.sort(key=lambda finding: (finding.line, finding.column))
            documents[index] = replace(documents[index], findings=tuple(findings))
    return replace(file, documents=tuple(documents))
