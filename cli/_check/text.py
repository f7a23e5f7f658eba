"""Text output of ``usher check``. Lines break only between words, so names can be copied."""

import textwrap
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Final

from rich.text import Text

from cli._check.report import NodeReport, Outcome, Problem, Report, WorkloadReport
from rules.texts import pluralize, printable
from rules.times import format_duration

_COMPONENTS: Final = {"gate": "Gate", "controller": "Controller", "podWebhook": "Pod webhook"}
_PROTECTIONS: Final = {"wait": "wait policy ", "responder": "", "pdb": "PDB "}
_NOT_INSTALLED: Final = ("api-not-served", "gate-not-registered", "gate-not-answering", "no-leader")
_MAX_SUBJECTS: Final = 5
"""The most subjects named per message. JSON output lists them all."""
_split: Final = partial(textwrap.wrap, break_long_words=False, break_on_hyphens=False)
_Row = tuple[str, WorkloadReport | NodeReport, Sequence[str]]


def render(report: Report, width: int = 80) -> Text:
    problems = report.problems
    status = [f"{_COMPONENTS[name]}: {state}" for name, state in report.installation.items()]
    if not report.is_installed:
        problems = tuple(each for each in problems if each.name not in _NOT_INSTALLED)
        status = ["Usher is not installed, so only PDBs protect pods from a drain."]
    lines = list(_findings("Problem", "bold red", problems, width))
    lines += _findings("Note", "bold yellow", report.notes, width)
    lines += [line for each in status for line in _wrap(each, width)]
    workloads = [(f"{w.namespace}/{w.name}", w, _protections(w)) for w in report.workloads]
    lines += _table("WORKLOAD", "PROTECTED BY", workloads, width)
    lines += _table("NODE", "HELD BY", [(n.name, n, n.causes) for n in report.nodes], width)
    lines += [Text(), Text("Free capacity on the other nodes is not simulated.")]
    count, other = len({each.name for each in problems}), "" if report.is_installed else " else"
    summary = f"{pluralize(count, 'problem')} to fix." if count else f"Nothing{other} to fix."
    return Text("\n").join([*lines, Text(summary, "bold red" if count else "bold green")])


def _wrap(text: str, width: int, first: str = "", rest: str = "  ") -> list[Text]:
    """Also escape text from the cluster, which must be neither markup nor a control sequence."""
    lines = _split(printable(text), width, initial_indent=first, subsequent_indent=rest)
    return [Text(line.lstrip() if len(line) > width else line) for line in lines]


def _findings(kind: str, style: str, found: Iterable[Problem], width: int) -> Iterator[Text]:
    causes: defaultdict[str, defaultdict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    for each in found:
        names = ", ".join(each.subjects[:_MAX_SUBJECTS])
        if (more := len(each.subjects) - _MAX_SUBJECTS) > 0:
            names += f" and {more} more"
        names += ": each" * (len(each.subjects) > 1)
        causes[each.name][each.remedy].append(f"{names} {each.message}")
    for name, remedies in causes.items():
        yield Text(f"{kind}: {name}", style)
        for remedy, messages in remedies.items():
            for sentence in (*messages, f"Remedy: {remedy}"):
                yield from _wrap(sentence, width, "  ", "    ")
        yield Text()


def _protections(workload: WorkloadReport) -> list[str]:
    return [
        _PROTECTIONS[kind] + name + (f" ({pluralize(n, 'pod')})" * (n < workload.pods))
        for (kind, name), n in workload.protections.items()
    ]


def _table(title: str, last: str, rows: Sequence[_Row], width: int) -> Iterator[Text]:
    """A name or a last column that does not fit its row gets lines of its own."""
    heading = f"  PODS  DRAIN      UP TO   {last}"
    room = max([len(title), *(len(name) for name, _, _ in rows if len(name + heading) <= width)])
    yield from (Text(), Text(title.ljust(room) + heading, "bold")) if rows else ()
    for name, row, details in rows:
        is_blocked, shown = row.outcome is Outcome.BLOCKED, printable(name)
        hold = format_duration(row.longest_hold) if row.longest_hold and not is_blocked else "-"
        if len(shown) > room:
            yield Text(shown)
            shown = ""
        line = f"{shown:{room}}  {row.pods:<4}  {row.outcome:9}  {hold:6}"
        rest = printable(", ".join(details)) or "-"
        fits = len(f"{line}  {rest}") <= width
        yield Text(f"{line}  {rest}" if fits else line.rstrip(), "yellow" if is_blocked else "")
        yield from () if fits else _wrap(rest, width, "  ")
