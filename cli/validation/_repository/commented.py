"""Judge a template whose statements are in YAML comments.

Parsing it gives all its branches at once. Each value is as it will be applied, but it is unknown
which fields and items an object ends up with.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from cli.manifests.objects import Manifest
from cli.validation import checks
from cli.validation._mentions import split_documents
from cli.validation._placeholders import has_commented_statements
from cli.validation._repository.documents import File
from cli.validation.findings import DocumentReport, Finding, Severity
from rules.api import RESPONDERS_ANNOTATION
from rules.field import ErrorType

_VALUE_ERRORS: Final = (ErrorType.INVALID, ErrorType.NOT_SUPPORTED, ErrorType.TOO_LONG)
_SPELLING_CHECKS: Final = (checks.KNOWN_FIELDS, checks.KNOWN_KIND, checks.FIELD_TYPES)


def commented_templates(text: str) -> list[range]:
    """Return the lines of each document that is such a template."""
    if not has_commented_statements(text):
        return []
    return [lines for lines, each in split_documents(text) if has_commented_statements(each)]


def without_structural_errors(
    file: File, documents: Sequence[DocumentReport], templates: Sequence[range]
) -> Iterator[DocumentReport]:
    """Drop the findings in ``templates`` that rendering may remove."""
    written = file.checked()
    for document, (manifest, _) in zip(documents, written, strict=False):
        findings = (
            each
            for each in document.findings
            if not any(each.line in lines for lines in templates) or _stands(each, manifest)
        )
        yield replace(document, findings=tuple(findings))
    yield from documents[len(written) :]  # What the file builds.


def _stands(finding: Finding, manifest: Manifest | None) -> bool:
    if manifest is None or finding.rule == checks.JSON_VALUES:
        return False
    if finding.severity != Severity.ERROR or finding.rule in _SPELLING_CHECKS:
        return True
    if RESPONDERS_ANNOTATION in finding.field:  # The whole list is one value.
        return True
    return finding.type in _VALUE_ERRORS and manifest.field_position(finding.field).members is None


def without_lines(text: str, templates: Sequence[range]) -> str:
    """Return the other documents of a file."""
    return "".join(each for lines, each in split_documents(text) if lines not in templates)
