"""Text output of ``usher check``. The problems come last, next to the prompt."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from rich.console import Group, RenderableType
from rich.padding import Padding
from rich.table import Column, Table
from rich.text import Text

from cli._check.report import NodeReport, Outcome, Problem, Report, WorkloadReport
from rules.texts import pluralize, printable
from rules.times import format_duration

_COMPONENTS: Final = {"gate": "Gate", "controller": "Controller", "podWebhook": "Pod webhook"}
_PROTECTIONS: Final = {"wait": "wait policy ", "responder": "", "pdb": "PDB "}
_MAX_SUBJECTS: Final = 5
"""The most subjects named per problem. JSON output lists them all."""


def render(report: Report) -> RenderableType:
    parts: list[RenderableType] = [
        _text(f"{_COMPONENTS[name]}: {state}") for name, state in report.installation.items()
    ]
    if report.workloads:
        titles = ("WORKLOAD", "PODS", "PROTECTED BY", "DRAIN", "UP TO")
        parts += ["", _table(titles, map(_workload_row, report.workloads))]
    if report.nodes:
        titles = ("NODE", "PODS", "HELD BY", "DRAIN", "UP TO")
        parts += ["", _table(titles, map(_node_row, report.nodes))]
    for problem in report.problems:
        parts += ["", *_problem(problem)]
    count = len(report.problems)
    summary = f"{pluralize(count, 'problem')} to fix." if count else "Nothing to fix."
    return Group(*parts, "", Text(summary, "bold red" if count else "bold green"))


def _text(text: str, style: str = "") -> Text:
    """Escape text from the cluster, which must be neither markup nor a control sequence."""
    return Text(printable(text), style)


def _table(titles: Sequence[str], rows: Iterable[Sequence[Text]]) -> Table:
    # Only the two columns of names wrap.
    columns = (
        Column(title, overflow="fold", no_wrap=number not in (0, 2))
        for number, title in enumerate(titles)
    )
    table = Table(*columns, box=None, pad_edge=False, header_style="bold", padding=(0, 2, 0, 0))
    for row in rows:
        table.add_row(*row)
    return table


def _workload_row(workload: WorkloadReport) -> list[Text]:
    protections = [
        _text(_PROTECTIONS[kind] + name + (f" ({pluralize(n, 'pod')})" * (n < workload.pods)))
        for (kind, name), n in workload.protections.items()
    ]
    name = f"{workload.namespace}/{workload.name}"
    return _row(name, Text("\n").join(protections), workload)


def _node_row(node: NodeReport) -> list[Text]:
    return _row(node.name, _text(node.cause), node)


def _row(name: str, detail: Text, report: WorkloadReport | NodeReport) -> list[Text]:
    is_blocked = report.outcome is Outcome.BLOCKED
    is_limited = report.longest_hold and not is_blocked
    return [
        _text(name),
        Text(str(report.pods)),
        detail or Text("-"),
        Text(report.outcome, "yellow" if is_blocked else ""),
        Text(format_duration(report.longest_hold) if is_limited else "-"),
    ]


def _problem(problem: Problem) -> Iterator[RenderableType]:
    names = ", ".join(problem.subjects[:_MAX_SUBJECTS])
    if (more := len(problem.subjects) - _MAX_SUBJECTS) > 0:
        names += f" and {more} more"
    if len(problem.subjects) > 1:
        names += ": each"
    yield Text(problem.name, "bold yellow")
    for sentence in (f"{names} {problem.message}", f"Remedy: {problem.remedy}"):
        yield Padding(_text(sentence), (0, 0, 0, 2), expand=False)
