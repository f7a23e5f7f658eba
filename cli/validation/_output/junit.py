"""Writes findings as JUnit XML, with a suite per file and a test case per object.

Findings that fail the run are failures, and unreadable input is an error. Other findings go to the
test case's output, and notices to a separate suite. Source: Jenkins' xUnit plugin schema.
"""

import html
import re
from collections.abc import Iterator, Sequence
from typing import Final

from cli.validation._output.positions import format_position
from cli.validation.findings import DocumentReport, FileReport, Report

_not_xml: Final = re.compile(r"[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
"""Characters that XML 1.0 forbids even when escaped (§ 2.2)."""


def render(report: Report) -> Iterator[str]:
    cases = list(report.documents)
    yield '<?xml version="1.0" encoding="UTF-8"?>'
    yield f'<testsuites name="usher validate"{_test_count_attributes(report, cases)}>'
    for file in report.files:
        counts = _test_count_attributes(report, file.documents)
        skipped = sum(_is_skipped(report, document) for document in file.documents)
        name = xml_attr(file.name)
        yield f'  <testsuite name={name}{counts} skipped="{skipped}" file={name}>'
        for document in file.documents:
            yield from _test_case(report, file, document)
        yield "  </testsuite>"
    if report.notices:
        message = "\n".join(notice.message for notice in report.notices)
        yield f'  <testsuite name="notices"{_test_count_attributes(report, [])}>'
        yield f"    <system-out>{xml_text(message)}</system-out>"
        yield "  </testsuite>"
    yield "</testsuites>"


def _test_count_attributes(report: Report, documents: Sequence[DocumentReport]) -> str:
    broken = sum(any(found.broken for found in document.findings) for document in documents)
    failed = sum(any(map(report.is_failure, document.findings)) for document in documents) - broken
    return f' tests="{len(documents)}" failures="{failed}" errors="{broken}"'


def _is_skipped(report: Report, document: DocumentReport) -> bool:
    """A viewer would hide the failure of a skipped test case."""
    return document.skipped and not any(map(report.is_failure, document.findings))


def _test_case(report: Report, file: FileReport, document: DocumentReport) -> Iterator[str]:
    item = "" if document.item is None else f" item {document.item}"
    name = f"{document.object} (document {document.number}{item})".strip()
    yield f"    <testcase name={xml_attr(name)} classname={xml_attr(file.name)}>"
    if _is_skipped(report, document):
        yield '      <skipped message="no rules exist for this kind"/>'
    for finding in document.findings:
        message = f"{finding.text} [{finding.rule}]"
        body = xml_text(f"{format_position(file, finding)}: {message}")
        if not report.is_failure(finding):
            word = finding.severity if finding.suppressed is None else "suppressed"
            yield f"      <system-out>{word}: {body}</system-out>"
            continue
        tag = "error" if finding.broken else "failure"
        attributes = f"type={xml_attr(finding.rule)} message={xml_attr(message)}"
        yield f"      <{tag} {attributes}>{body}</{tag}>"
    yield "    </testcase>"


def xml_attr(words: str) -> str:
    """Escape and quote an XML attribute value."""
    return f'"{xml_text(words)}"'


def xml_text(words: str) -> str:
    """Escape XML text, replacing forbidden characters. A CI runner finds no command in it."""
    text = html.escape(_not_xml.sub("\ufffd", words))
    return text.replace("##", "#&#35;").replace("::", ":&#58;")
