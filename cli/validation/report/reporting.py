"""Build findings with file positions and escaped text."""

from collections.abc import Iterator, Sequence

from cli.manifests.object_name import ObjectName
from cli.manifests.objects import Manifest
from cli.validation.report import checks
from cli.validation.report.findings import DocumentReport, Finding, Severity
from cluster.files.documents import UnreadableDocument
from rules.field import Path
from rules.text.texts import printable


def report_unreadable(part: UnreadableDocument) -> DocumentReport:
    """Report a part of a file that could not be parsed."""
    finding = Finding(
        rule=checks.READABLE_FILE,
        message=printable(part.message),
        severity=Severity.ERROR,
        line=part.line,
        column=part.column,
        broken=True,
    )
    return DocumentReport(part.number, findings=(finding,))


def manifest_report(
    manifest: Manifest,
    findings: Sequence[Finding],
    *,
    skipped: bool = False,
    unanswered: tuple[str, ...] = (),
    ignores_status: bool = False,
) -> DocumentReport:
    """Build an object's report, with its findings in file order."""
    ordered = sorted(findings, key=lambda finding: (finding.line, finding.column))
    return DocumentReport(
        number=manifest.document.number,
        object=ObjectName(*map(printable, manifest.name)),
        item=manifest.item,
        skipped=skipped,
        findings=tuple(ordered),
        unanswered=unanswered,
        ignores_status=ignores_status,
        template=printable(manifest.document.template),
    )


def yaml_to_json_findings(manifest: Manifest) -> Iterator[Finding]:
    """Report YAML with no unambiguous JSON equivalent, such as duplicate keys."""
    for problem in manifest.problems:
        yield Finding(
            rule=checks.JSON_VALUES,
            message=printable(problem.message),
            severity=Severity.ERROR,
            line=problem.line,
            column=problem.column,
            field=printable(problem.path),
            broken=True,
        )


def field_input_error(manifest: Manifest, rule: str, message: str, path: Path = Path()) -> Finding:
    """Build an error finding for input that cannot be validated at all (exit code 2)."""
    return field_finding(manifest, rule, message, path, severity=Severity.ERROR, broken=True)


def field_warning(manifest: Manifest, rule: str, message: str, path: Path = Path()) -> Finding:
    return field_finding(manifest, rule, message, path, severity=Severity.WARNING)


def field_finding(
    manifest: Manifest,
    rule: str,
    message: str,
    path: Path,
    *,
    severity: Severity,
    type_: str = "",
    broken: bool = False,
) -> Finding:
    position = manifest.field_position(path)
    return Finding(
        rule=rule,
        message=printable(message),
        severity=severity,
        line=position.line,
        column=position.column,
        field=printable(path),
        type=type_,
        broken=broken,
    )
