"""Formats conformance results as text, JSON or JUnit XML."""

import json
from collections.abc import Iterator, Sequence
from xml.etree.ElementTree import Element, SubElement

import click

from cli.conformance.requirements import PAGE
from cli.conformance.running import ScenarioResult
from cli.terminal.xml_reports import junit_report


def result_lines(result: ScenarioResult) -> Iterator[str]:
    """Format one scenario's result, quoting each violated requirement."""
    if result.skipped:
        yield f"{click.style('skipped', fg='yellow')}  {result.name}: {result.skipped}"
        return
    word, color = ("failed", "red") if result.faults else ("passed", "green")
    verdict = click.style(word, fg=color)
    yield f"{verdict}   {result.name}: {result.title} ({result.seconds:.0f} s)"
    for fault in result.faults:
        yield f"         {fault.found}"
        yield f'         {PAGE}: "{fault.sentence}"'


def summary(results: Sequence[ScenarioResult]) -> str:
    """Count the passed, failed and skipped scenarios in one line."""
    failed = sum(bool(result.faults) for result in results)
    skipped = sum(bool(result.skipped) for result in results)
    passed = len(results) - failed - skipped
    return f"{len(results)} scenarios: {passed} passed, {failed} failed, {skipped} skipped"


def as_json(responder: str, results: Sequence[ScenarioResult]) -> str:
    scenarios = [
        {
            "name": result.name,
            "title": result.title,
            "skipped": result.skipped or None,
            "seconds": round(result.seconds, 1),
            "faults": [
                {"found": fault.found, "sentence": str(fault.sentence)} for fault in result.faults
            ],
        }
        for result in results
    ]
    return json.dumps({"responder": responder, "scenarios": scenarios}, indent=2)


def as_junit(responder: str, results: Sequence[ScenarioResult]) -> str:
    """Return a JUnit report with one test case per scenario."""
    suite = Element("testsuite", name=responder)
    for result in results:
        seconds = f"{result.seconds:.1f}"
        case = SubElement(suite, "testcase", name=result.name, classname=responder, time=seconds)
        if result.skipped:
            SubElement(case, "skipped", message=result.skipped)
        for fault in result.faults:
            failure = SubElement(case, "failure", type=fault.sentence.name, message=fault.found)
            failure.text = f"{PAGE}: {fault.sentence}"
    return junit_report("usher conformance", [suite])
