"""Run case files, and print the results as text or JUnit XML."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from xml.etree.ElementTree import Element, SubElement

import click

from cli.cases.inputs import SharedInputs
from cli.cases.running import Result, run_cases
from cli.cases.search import find_case_tables
from cli.terminal.exits import CLEAN, VIOLATIONS, InputError
from cli.terminal.log_lines import inert, inert_with_position
from cli.terminal.xml_reports import junit_report
from cluster import clock
from rules.evaluate import EnforcementPolicy
from rules.text.texts import pluralize, printable


def run_suite(files: Sequence[str], policy: EnforcementPolicy, output: str) -> int:
    """Run ``usher test`` and return its exit code."""
    try:
        results = _run_files(files, policy)
    except InputError as error:
        raise InputError("\n".join(map(inert, error.message.splitlines()))) from None
    if output == "text":
        click.echo("\n".join(_as_text(results)))
    else:
        click.echo(junit_report("usher test", _junit_suites(results)))
    failed = any(result.faults for found in results.values() for result in found)
    return VIOLATIONS if failed else CLEAN


def _run_files(files: Sequence[str], policy: EnforcementPolicy) -> dict[str, list[Result]]:
    tables = find_case_tables(files)
    inputs = SharedInputs(tables, clock.now())
    return {
        source.name: list(run_cases(table, Path(source.path).parent, policy, inputs))
        for source, table in tables.items()
    }


def _as_text(results: dict[str, list[Result]]) -> Iterator[str]:
    cases = [(file, each) for file, found in results.items() for each in found]
    for file, result in cases:
        if result.faults or result.warnings:
            verdict = click.style("failed", fg="red") if result.faults else "passed"
            yield inert_with_position(f"{file}: {verdict}: {printable(result.name)}")
        yield from (f"    {inert(printable(fault))}" for fault in result.faults)
        for warning in result.warnings:
            yield f"    {click.style('warning', fg='yellow')}: {inert(printable(warning))}"
    total, failed = len(cases), sum(bool(result.faults) for _, result in cases)
    yield f"{pluralize(total, 'case')}: {total - failed} passed, {failed} failed"


def _junit_suites(results: dict[str, list[Result]]) -> Iterator[Element]:
    for file, found in results.items():
        suite = Element("testsuite", name=file)
        for result in found:
            case = SubElement(suite, "testcase", name=result.name, classname=file)
            for fault in result.faults:
                SubElement(case, "failure", message=fault).text = fault
            for warning in result.warnings:
                SubElement(case, "system-out").text = f"warning: {warning}"
        yield suite
