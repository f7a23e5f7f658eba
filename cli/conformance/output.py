"""Formats conformance results as text, JSON or JUnit XML."""

import json
from collections.abc import Iterator, Sequence

import click

from cli.conformance.requirements import PAGE
from cli.conformance.running import ScenarioResult
from cli.validation._output.junit import xml_attr, xml_text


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


def as_junit(responder: str, results: Sequence[ScenarioResult]) -> Iterator[str]:
    """Yield the lines of a JUnit report with one test case per scenario."""
    failed = sum(bool(result.faults) for result in results)
    skipped = sum(bool(result.skipped) for result in results)
    counts = f'tests="{len(results)}" failures="{failed}" errors="0"'
    yield '<?xml version="1.0" encoding="UTF-8"?>'
    yield f'<testsuites name="usher conformance" {counts}>'
    yield f'  <testsuite name={xml_attr(responder)} {counts} skipped="{skipped}">'
    for result in results:
        identity = f"name={xml_attr(result.name)} classname={xml_attr(responder)}"
        yield f'    <testcase {identity} time="{result.seconds:.1f}">'
        if result.skipped:
            yield f"      <skipped message={xml_attr(result.skipped)}/>"
        for fault in result.faults:
            attributes = f"type={xml_attr(fault.sentence.name)} message={xml_attr(fault.found)}"
            yield f"      <failure {attributes}>{xml_text(f'{PAGE}: {fault.sentence}')}</failure>"
        yield "    </testcase>"
    yield "  </testsuite>"
    yield "</testsuites>"
