"""Text output of ``usher check``. Lines break only between words, so names can be copied."""

import re
import textwrap
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from typing import Final, NamedTuple

from rich.text import Text

from cli.forecast.catalog import FINDINGS
from cli.forecast.prediction.interruptions import INTERRUPTED, describe_interruptions
from cli.forecast.prediction.outages import OutageRemedy
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.report.model import (
    NodeReport,
    Problem,
    Report,
    Scope,
    Verdict,
    WorkloadReport,
)
from cli.terminal.log_lines import inert
from rules.text.hazards import IF_IT_CAN_RUN_TWICE, SURGE_DOCS, Hazard, find_hazards
from rules.text.texts import and_more, pluralize, printable
from rules.text.times import format_duration

_COMPONENTS: Final = {"gate": "Gate", "controller": "Controller", "podWebhook": "Pod webhook"}
_PROTECTIONS: Final = {"wait": "wait policy ", "responder": "", "pdb": "PDB "}
_NOT_INSTALLED: Final = ("api-not-served", "gate-not-registered", "gate-not-answering", "no-leader")
_SKIPPED_CHECKS: Final = (
    "not-checked",
    "unchecked-replacement",
    "missing-permission",
    "unreadable-object",
)
_UNAPPLIED_PROTECTION: Final = (
    "excluded-namespace",
    "missing-responders",
    "single-replicas-unprotected",
    "unreadable-responders",
)
"""The workloads of these findings have a policy or a responder that the table may not show."""
_OUTAGE_REMEDIES: Final = {
    OutageRemedy.POLICY: f"remedy: keepAvailable with surge, {IF_IT_CAN_RUN_TWICE}",
    OutageRemedy.REPLICA: f"remedy: a second ready replica, {IF_IT_CAN_RUN_TWICE}",
    OutageRemedy.ACCEPT: "surge cannot replace the only pod of a StatefulSet",
    OutageRemedy.PDB: "remedy: a PDB that keeps one pod",
    OutageRemedy.EVICTION: "remedy: see never-evicted",
    OutageRemedy.ROOM: "a quota or the nodes leave no room for a second pod",
    OutageRemedy.NONE: "a second pod cannot run beside the first",
}
"""The verdict has separate lines for the pods that fit no node, and for denied replacements."""
_HIGHER_MAXIMUM: Final = (
    f"remedy: keepAvailable with surge and an autoscaler maximum of 2, {IF_IT_CAN_RUN_TWICE}"
)
_MAX_OUTAGE_NAMES: Final = 2
_MAX_NAMES: Final = 5
"""The most names in one finding. Wide output has none of these limits."""
_MAX_VERDICT_NAMES: Final = 10
_MAX_ROWS: Final = 10
_HASH_SUFFIX: Final = re.compile(r"(?<=-)[0-9a-f]{16,}$")
"""Ends the names of what an operator creates for each node."""
_WHOLE_CLUSTER: Final = Scope()
_split: Final = partial(textwrap.wrap, break_long_words=False, break_on_hyphens=False)


class _Row(NamedTuple):
    name: str
    report: WorkloadReport | NodeReport
    details: Sequence[str]


class _Layout(NamedTuple):
    width: int
    is_wide: bool

    def wrap(self, text: str, first: str = "", rest: str = "  ", style: str = "") -> list[Text]:
        """Also escape text from the cluster, so that it is no markup or control sequence."""
        lines = _split(printable(text), self.width, initial_indent=first, subsequent_indent=rest)
        return [Text(inert(line), style) for line in lines]

    def labeled(self, label: str, style: str, text: str) -> list[Text]:
        lines = self.wrap(f"{label} {text}")
        lines[0].stylize(style, 0, len(label))
        return lines

    def names(self, subjects: Sequence[str], limit: int = _MAX_NAMES) -> str:
        if self.is_wide:
            return ", ".join(subjects)
        groups: defaultdict[str, list[str]] = defaultdict(list)
        for subject in subjects:
            groups[_HASH_SUFFIX.sub("*", subject)].append(subject)
        shown = list(groups.items())[:limit]
        names = [f"{key} ({len(each)})" if each[1:] else each[0] for key, each in shown]
        return and_more(names, len(subjects) - sum(len(each) for _, each in shown))


def render(
    report: Report, width: int = 80, *, is_wide: bool = False, scope: Scope = _WHOLE_CLUSTER
) -> Text:
    layout, problems = _Layout(width, is_wide), report.problems
    status = ". ".join(f"{_COMPONENTS[name]}: {text}" for name, text in report.installation.items())
    if not report.is_installed:
        problems = tuple(each for each in problems if each.name not in _NOT_INSTALLED)
        status = "Usher is not installed, so no policy or responder protects a pod"
    summary, style = _summary(report, problems, _describe_scope(scope, layout))
    hazards = _hazards(report, [*problems, *_shown_notes(report, layout)])
    sections = [
        list(_findings("Problem", "bold red", problems, layout)),
        list(_notes(report, layout)),
        list(_explain(hazards, layout)),
        layout.wrap(f"{status}.") + list(_workloads(report, layout)),
        list(_nodes(report, layout)),
        [*_verdict(report.verdict, hazards, layout), *layout.wrap(summary, style=style)],
    ]
    return Text("\n\n").join(Text("\n").join(lines) for lines in sections if lines)


def _findings(kind: str, style: str, found: Iterable[Problem], layout: _Layout) -> Iterator[Text]:
    """Group the findings by name, and then by remedy."""
    groups: defaultdict[str, defaultdict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
    omitted = Counter[str]()
    for each in found:
        if each.name in groups and FINDINGS[each.name].is_abridged and not layout.is_wide:
            omitted[each.name] += len(each.subjects)
            continue
        names = layout.names(each.subjects) + (": each" if len(each.subjects) > 1 else "")
        groups[each.name][each.remedy].append(f"{names} {each.message}.")
    for name, remedies in groups.items():
        more = f" (-o wide shows {omitted[name]} more)" if omitted[name] else ""
        yield Text(f"{kind}: {name}{more}", style)
        for remedy, messages in remedies.items():
            end = "" if remedy.endswith("?") else "."
            sentences = [*messages, f"Remedy: {remedy}{end}"]
            for paragraph in sentences if len(messages) > 1 else [" ".join(sentences)]:
                for line in layout.wrap(paragraph, "  ", "    "):
                    line.highlight_words(["Remedy:"], "bold")
                    yield line


def _shown_notes(report: Report, layout: _Layout) -> list[Problem]:
    return [n for n in report.notes if layout.is_wide or not FINDINGS[n.name].is_wide_only]


def _notes(report: Report, layout: _Layout) -> Iterator[Text]:
    """The notes about kubectl's flags share one line, unless the output is wide."""
    brief = [] if layout.is_wide else [n for n in report.notes if FINDINGS[n.name].flag]
    notes = (each for each in _shown_notes(report, layout) if each not in brief)
    yield from _findings("Note", "bold yellow", notes, layout)
    if flags := sorted({FINDINGS[each.name].flag for each in brief}):
        yield from layout.wrap(f"Note: the drain needs {' '.join(flags)}.")
    ignored = Counter(each.name for each in report.ignored for _ in each.subjects)
    if counts := ", ".join(f"{name} ({count})" for name, count in ignored.items()):
        yield from layout.wrap(f"Ignored: {counts}.")


def _hazards(report: Report, found: Sequence[Problem]) -> list[Hazard]:
    """Find the hazards that the remedies warn of. A node or a policy stands for any workload."""
    is_unknown = any(each.outcome is Outcome.UNKNOWN for each in report.workloads)
    protected = {f"{w.namespace}/{w.name}": _is_protected(w) for w in report.workloads}
    has_any = any(protected.values())
    of_protected = {
        each.remedy
        for each in found
        if is_unknown
        or each.name in _UNAPPLIED_PROTECTION
        or any(protected.get(subject, has_any) for subject in each.subjects)
    }
    return find_hazards({each.remedy for each in found}, of_protected)


def _explain(hazards: Iterable[Hazard], layout: _Layout) -> Iterator[Text]:
    for hazard in hazards:
        yield from layout.labeled(hazard.label, "bold", hazard.explanation)


def _is_protected(workload: WorkloadReport) -> bool:
    return any(each.kind != "pdb" for each in workload.protections)


def _workloads(report: Report, layout: _Layout) -> Iterator[Text]:
    """List the workloads that Usher protects. The verdict names all others that need attention."""
    rows = [_Row(f"{w.namespace}/{w.name}", w, _protections(w)) for w in report.workloads]
    if layout.is_wide:
        yield from _table("WORKLOAD", "PROTECTED BY", rows, layout)
        return
    protected, evicted = [], 0
    going_down = {*report.verdict.goes_down, *report.verdict.may_go_down}
    going_down.update(report.verdict.not_checked)
    going_down.update(each.subject for each in report.verdict.outages)
    going_down.update(each.subject for each in report.verdict.interruptions)
    for row, workload in zip(rows, report.workloads, strict=True):
        if _is_protected(workload):
            protected.append(row)
        elif workload.outcome is Outcome.EVICTED and row.name not in going_down:
            evicted += 1
    protected.sort(key=lambda row: row.report.longest_hold, reverse=True)
    yield from _table("WORKLOAD", "PROTECTED BY", protected[:_MAX_ROWS], layout)
    counts = [f"{pluralize(evicted, 'other workload')} with no expected outage"]
    if unknown := sum(each.outcome is Outcome.UNKNOWN for each in report.workloads):
        counts = [f"{pluralize(unknown, 'workload')} with unknown protection"]
    if more := len(protected[_MAX_ROWS:]):
        counts.insert(0, f"{more} more protected")
    yield from layout.wrap(f"{', '.join(counts)}; -o wide lists all.")


def _nodes(report: Report, layout: _Layout) -> Iterator[Text]:
    if layout.is_wide:
        rows = [_Row(node.name, node, node.causes) for node in report.nodes]
        yield from _table("NODE", "HELD BY", rows, layout)


def _verdict(verdict: Verdict, explained: Sequence[Hazard], layout: _Layout) -> Iterator[Text]:
    is_pool = verdict.together is not None
    until = "" if is_pool else " during their node's drain"
    goes_down = tuple(sorted(set(verdict.goes_down) - set(verdict.stays_down)))
    for label, subjects, style in (
        ("Will fail the drain:", verdict.fails, "bold red"),
        ("Will hang the drain:", _hangs(verdict), "bold red"),
        ("May hang it:", verdict.may_hang, "bold yellow"),
        ("Pods go down and stay down:", verdict.stays_down, "bold red"),
        (f"Pods go down{until}:", goes_down, "bold red"),
        (f"Pods may go down{until}:", verdict.may_go_down, "bold yellow"),
        ("An operator must move:", verdict.operator_moves, "bold"),
    ):
        if subjects:
            yield from layout.labeled(label, style, layout.names(subjects, _MAX_VERDICT_NAMES))
    yield from _outages(verdict, explained, layout)
    if verdict.interruptions:
        text = describe_interruptions(verdict.interruptions, layout.names)
        yield from layout.labeled(INTERRUPTED, "bold yellow", text)
    if names := layout.names(verdict.runs_twice, _MAX_OUTAGE_NAMES):
        text = (
            f"{names}. Surge starts the new pod before the old one stops. If a workload must "
            f"never run twice, opt it out: {SURGE_DOCS}."
        )
        yield from layout.labeled("Will briefly run twice:", "bold", text)
    yield from layout.wrap(_duration(verdict))


def _hangs(verdict: Verdict) -> tuple[str, ...]:
    fails = set(verdict.fails)
    return tuple(each for each in verdict.hangs if each not in fails)


def _outages_by_remedy(verdict: Verdict) -> dict[str, list[str]]:
    groups = defaultdict[str, list[str]](list)
    capped = set(verdict.capped)
    for remedy, text in _OUTAGE_REMEDIES.items():
        for subject in (each.subject for each in verdict.outages if each.remedy is remedy):
            needs_maximum = remedy is OutageRemedy.REPLICA and subject in capped
            groups[_HIGHER_MAXIMUM if needs_maximum else text].append(subject)
    return groups


def _outages(verdict: Verdict, explained: Sequence[Hazard], layout: _Layout) -> Iterator[Text]:
    groups = _outages_by_remedy(verdict)
    parts = [
        f"{layout.names(subjects, _MAX_OUTAGE_NAMES)} ({remedy})"
        for remedy, subjects in groups.items()
    ]
    if parts:
        yield from layout.labeled("No ready pod for a time:", "bold yellow", f"{'; '.join(parts)}.")
    yield from _explain((each for each in find_hazards(groups) if each not in explained), layout)


def _duration(verdict: Verdict) -> str:
    """The verdict's times leave out the pods that hang the drain, so they are no limit for it."""
    time = f"up to {format_duration(verdict.in_turn)} in total, one node at a time"
    if verdict.together is not None and verdict.together != verdict.in_turn:
        time += f", or {format_duration(verdict.together)} for all nodes at once"
    if not verdict.hangs:
        return f"Holds and grace periods take {time}."
    others = f" Other holds and grace periods take {time}." if verdict.in_turn else ""
    if not _hangs(verdict):
        return f"The drain fails at the first denied eviction.{others}"
    return f"The hang has no time limit.{others}"


def _describe_scope(scope: Scope, layout: _Layout) -> str:
    where = f" in namespace {scope.namespace}" if scope.namespace else ""
    if scope.selector:
        return f"{where} on {pluralize(len(scope.nodes), 'node')} with {scope.selector}"
    return f"{where} on {layout.names(scope.nodes)}" if scope.nodes else where


def _summary(report: Report, problems: Iterable[Problem], where: str) -> tuple[str, str]:
    """Return the last sentence and its style."""
    if count := len({(each.name, subject) for each in problems for subject in each.subjects}):
        return f"{pluralize(count, 'problem')} to fix{where}.", "bold red"
    is_all_clear = report.is_installed and not report.ignored
    summary = "Nothing to fix" if is_all_clear else "Nothing else to fix"
    verdict, caveats = report.verdict, []
    goes_down = verdict.goes_down or verdict.outages
    if goes_down or verdict.may_go_down:
        caveats.append("pods go down" if goes_down else "pods may go down")
    if verdict.interruptions:
        caveats.append("Jobs are interrupted")
    if caveats:
        summary = "No problem found" if is_all_clear else "No other problem found"
    has_skipped_checks = any(each.name in _SKIPPED_CHECKS for each in report.notes + report.ignored)
    if has_skipped_checks or verdict.may_hang or verdict.has_unknown_operator:
        caveats.append("the check cannot rule out a hang")
    if caveats:
        return f"{summary}{where}, but {', and '.join(caveats)}.", "bold yellow"
    return f"{summary}{where}.", "bold green"


def _protections(workload: WorkloadReport) -> list[str]:
    return [
        _PROTECTIONS[kind] + name + (f" ({pluralize(n, 'pod')})" if n < workload.pods else "")
        for (kind, name), n in workload.protections.items()
    ]


def _table(title: str, last: str, rows: Sequence[_Row], layout: _Layout) -> Iterator[Text]:
    """A long name shifts only its own row. What still does not fit gets a line of its own."""
    if not rows:
        return
    heading = f"  PODS  DRAIN      UP TO   {last}"
    cells = [(printable(row.name), _columns(row.report), _details(row)) for row in rows]
    room = _name_width(len(title), [*cells, (title, heading, "")], layout.width)
    yield Text(title.ljust(room) + heading, "bold")
    for row, (name, columns, details) in zip(rows, cells, strict=True):
        style = "yellow" if row.report.outcome is Outcome.BLOCKED else ""
        line = name.ljust(room) + columns
        if len(line.rstrip()) > layout.width:
            yield Text(name)
            line = " " * room + columns
        if len(line + details) <= layout.width:
            yield Text(line + details, style)
        else:
            yield Text(line.rstrip(), style)
            yield from layout.wrap(details, "  ") if row.details else ()


def _columns(report: WorkloadReport | NodeReport) -> str:
    is_timed = report.longest_hold and report.outcome is not Outcome.BLOCKED
    hold = format_duration(report.longest_hold) if is_timed else "-"
    return f"  {report.pods:<4}  {report.outcome:9}  {hold:6}  "


def _details(row: _Row) -> str:
    return inert(printable(", ".join(row.details))) or "-"


def _name_width(least: int, cells: Sequence[tuple[str, str, str]], width: int) -> int:
    """Return the widest first column with which no row wraps.

    If a row wraps in any case, only the heading has to fit. It is the last of ``cells``.
    """
    spare = [width - len(columns + details) for _, columns, details in cells]
    can_all_fit = all(len(cell[0]) <= room for cell, room in zip(cells, spare, strict=True))
    limit = min(spare) if can_all_fit else spare[-1]
    return max([least, *(len(name) for name, _, _ in cells if len(name) <= limit)])
