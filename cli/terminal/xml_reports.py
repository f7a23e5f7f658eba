"""Write JUnit reports, and escape text for XML. Source: Jenkins' xUnit plugin schema."""

import html
import re
from collections.abc import Iterable
from typing import Final
from xml.etree import ElementTree as ET

_not_xml: Final = re.compile(r"[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
"""Characters that XML 1.0 forbids even when escaped (§ 2.2)."""


def junit_report(name: str, suites: Iterable[ET.Element]) -> str:
    """Count the test cases of each ``testsuite`` element, and return the whole document."""
    root = ET.Element("testsuites", name=name)
    for suite in suites:
        cases = suite.findall("testcase")
        suite.attrib.update(_counts(cases), skipped=str(_count_with(cases, "skipped")))
        root.append(suite)
    root.attrib.update(_counts(list(root.iter("testcase"))))
    ET.indent(root)
    return _inert_xml(ET.tostring(root, "unicode", xml_declaration=True))


def _counts(cases: list[ET.Element]) -> dict[str, str]:
    """A test case with an error does not count as a failure too."""
    others = [case for case in cases if case.find("error") is None]
    return {
        "tests": str(len(cases)),
        "failures": str(_count_with(others, "failure")),
        "errors": str(len(cases) - len(others)),
    }


def _count_with(cases: list[ET.Element], tag: str) -> int:
    return sum(case.find(tag) is not None for case in cases)


def xml_text(words: str) -> str:
    return _inert_xml(html.escape(words))


def _inert_xml(xml: str) -> str:
    """Replace forbidden characters, and escape what a CI runner would take for a command."""
    return _not_xml.sub("\ufffd", xml).replace("##", "#&#35;").replace("::", ":&#58;")
