"""Decide which findings in a kustomization's files count.

The files supply line numbers, and the build decides what is applied. Without a build, only the
findings that no patch could change are errors.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from enum import Enum, auto
from typing import Final, NamedTuple

from cli.manifests.objects import Manifest
from cli.validation import checks
from cli.validation.findings import DocumentReport, Finding, Severity
from rules.api import Pod
from rules.policy._warnings import EFFECTIVE_POLICY

_REQUIRED: Final = "FieldValueRequired"
_SYNTAX_CHECKS: Final = (checks.READABLE_FILE, checks.JSON_VALUES)


class Role(Enum):
    """How a kustomization uses a file."""

    RESOURCE = auto()
    PATCH = auto()
    INPUT = auto()
    KUSTOMIZATION = auto()


class Checked(NamedTuple):
    """A document and its findings. ``manifest`` is None if it could not be parsed."""

    manifest: Manifest | None
    report: DocumentReport


def judge(
    finding: Finding,
    source: Checked,
    role: Role,
    built: Sequence[DocumentReport] | None,
    patched_kinds: set[str],
) -> Finding | None:
    """Return what remains of a finding in a file, given the ``built`` objects, if any."""
    if role == Role.INPUT:
        return _in_generator_input(finding, source)
    if role == Role.KUSTOMIZATION:
        return finding  # about a whole annotation, which is invalid wherever it is set
    if built is None:
        return _without_build(finding, source, role, patched_kinds)
    if _is_written(finding, source, role) and any(
        _reappears(finding, source.report, role, each, document)
        for document in built
        for each in document.findings
    ):
        return finding
    return _absent_from_build(finding, role)


def introduced_by_build(
    built: Sequence[DocumentReport], sources: Sequence[tuple[Role, Checked]]
) -> Iterator[DocumentReport]:
    """Yield the built objects that have findings, or responders, which no file accounts for."""
    written = [
        (finding, source.report, role)
        for role, source in sources
        for finding in source.report.findings
        if role != Role.INPUT and _is_written(finding, source, role)
    ]
    validated = [
        source.report
        for role, source in sources
        if role == Role.RESOURCE and not source.report.skipped
    ]
    for document in built:
        findings = tuple(
            replace(finding, line=1, column=1)  # The build has no lines that a user could open.
            for finding in document.findings
            if not any(_reappears(*each, finding, document) for each in written)
        )
        if findings or not (
            document.skipped or any(may_be_source(each, document) for each in validated)
        ):
            yield replace(document, findings=findings)


def most_severe(findings: Sequence[Finding]) -> Finding | None:
    return min(findings, key=lambda finding: list(Severity).index(finding.severity), default=None)


def may_be_source(source: DocumentReport, built: DocumentReport) -> bool:
    """Whether a built object may come from a resource. Kustomize adds prefixes and suffixes."""
    return source.object.kind == built.object.kind and source.object.name in built.object.name


def _reappears(
    finding: Finding, source: DocumentReport, role: Role, other: Finding, built: DocumentReport
) -> bool:
    """Whether a finding in a file is the ``other`` one in a built object."""
    if (finding.rule, finding.message) != (other.rule, other.message):
        return False
    if (finding.severity, finding.suppressed) != (other.severity, other.suppressed):
        return False
    if role == Role.RESOURCE:
        return finding.field == other.field and may_be_source(source, built)
    # JSON patches and commonAnnotations have their own field paths.
    return finding.field == other.field or source.object.kind != built.object.kind


def _absent_from_build(finding: Finding, role: Role) -> Finding | None:
    """Return what remains of a finding that the build does not have."""
    if role == Role.PATCH:
        return None
    if finding.rule in _SYNTAX_CHECKS or finding.severity == Severity.NOTE:
        return finding
    message = f"{finding.message}; Kustomize changes this before it is applied"
    return replace(finding, message=message, severity=Severity.NOTE, broken=False)


def _without_build(
    finding: Finding, source: Checked, role: Role, kinds: set[str]
) -> Finding | None:
    """Return what remains of a finding if there is no build. Patches change the given ``kinds``."""
    if source.manifest is None or finding.rule in _SYNTAX_CHECKS:
        return finding
    if not _is_written(finding, source, role):
        return None
    is_missing = finding.type == _REQUIRED and "[" not in finding.field
    if role == Role.RESOURCE and is_missing and source.report.object.kind in kinds:
        message = f"{finding.message}, unless a patch sets it"
        return replace(finding, message=message, severity=Severity.WARNING)
    return finding


def _in_generator_input(finding: Finding, source: Checked) -> Finding | None:
    """Keep only what is found in chart values, such as an invalid list in ``podAnnotations``."""
    return None if finding.broken or source.report.object.kind else finding


def _is_written(finding: Finding, source: Checked, role: Role) -> bool:
    """Whether a finding is about what a file says, not about what a partial object omits."""
    patch = source.manifest
    if role != Role.PATCH or patch is None:
        return True
    if "$" in finding.field or finding.field in ("metadata.name", "metadata.namespace"):
        return False  # a directive such as $patch, or a name that the patch's target overrides
    if finding.rule in (checks.KNOWN_KIND, checks.STORED_OBJECT, EFFECTIVE_POLICY):
        return False
    if patch.kind_schema is None or patch.kind_schema.model is Pod:
        return True
    # Kustomize replaces the lists of custom resources as a whole.
    return "[" in finding.field or patch.field_position(finding.field).members is None
