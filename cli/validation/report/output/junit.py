"""Writes findings as JUnit XML, with a suite per file and a test case per object.

Findings that fail the run are failures, and unreadable input is an error. Other findings go to the
test case's output, and notices to a separate suite.
"""

from collections.abc import Iterator
from xml.etree.ElementTree import Element, SubElement

from cli.terminal.xml_reports import junit_report
from cli.validation.report.findings import DocumentReport, FileReport, Report
from cli.validation.report.output.positions import format_position


def render(report: Report) -> Iterator[str]:
    yield junit_report("usher validate", _suites(report))


def _suites(report: Report) -> Iterator[Element]:
    for file in report.files:
        suite = Element("testsuite", name=file.name, file=file.name)
        suite.extend([_test_case(report, file, document) for document in file.documents])
        yield suite
    if report.notices:
        suite = Element("testsuite", name="notices")
        SubElement(suite, "system-out").text = "\n".join(each.message for each in report.notices)
        yield suite


def _test_case(report: Report, file: FileReport, document: DocumentReport) -> Element:
    item = "" if document.item is None else f" item {document.item}"
    name = f"{document.object} (document {document.number}{item})".strip()
    case = Element("testcase", name=name, classname=file.name)
    # A viewer would hide the failure of a skipped test case.
    if document.skipped and not any(map(report.is_failure, document.findings)):
        SubElement(case, "skipped", message="no rules exist for this kind")
    for finding in document.findings:
        message = f"{finding.text} [{finding.rule}]"
        body = f"{format_position(file, finding)}: {message}"
        if report.is_failure(finding):
            tag = "error" if finding.broken else "failure"
            SubElement(case, tag, type=finding.rule, message=message).text = body
        else:
            word = finding.severity if finding.suppressed is None else "suppressed"
            SubElement(case, "system-out").text = f"{word}: {body}"
    return case
