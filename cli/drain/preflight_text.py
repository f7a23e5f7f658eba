"""Text output of the preflight: a table of pods, followed by the findings."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from rich.console import Group, RenderableType
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from cli.forecast.prediction.interruptions import INTERRUPTED, Interruption, describe_interruptions
from cli.forecast.preflight.check import DrainEffect
from cli.forecast.preflight.results import PreflightResult
from drain.objects.key import Key
from rules.text.hazards import find_hazards
from rules.text.texts import list_first, pluralize, printable
from rules.text.times import format_duration
lazy from cli.forecast.prediction.outages import Outage

_HEADINGS: Final = {
    DrainEffect.WARN: ("Warnings:", "bold"),
    DrainEffect.BLOCK: ("Blocked:", "bold yellow"),
    DrainEffect.REFUSE: ("Cannot drain:", "bold red"),
}
_REFUSAL_REMINDER: Final = "The drain would not start; see 'Cannot drain' above."
_MAX_NAMES: Final = 5
"""The most pods named per finding. JSON output lists them all."""


def render(
    outlooks: Sequence[PreflightResult],
    *,
    is_dry_run: bool = True,
    interruptions: Collection[Interruption] = (),
    outages: Sequence[Outage] = (),
    nodes: Sequence[str] = (),
    scope: str = "",
) -> RenderableType:
    """Render what keeps the drain from starting. A dry run adds the pods and other findings.

    The summary names ``nodes`` if they have no pod at all, and ends with ``scope``.
    """
    targets = [result for result in outlooks if not result.is_skipped]
    evicted = [result for result in targets if not result.is_kept]
    refusals = _render_section(targets, DrainEffect.REFUSE)
    if not is_dry_run:
        hazards = _render_hazards(targets, [DrainEffect.REFUSE])
        return Group(*refusals, *(["", *hazards] if hazards else []), "", "Nothing was changed.")
    sections: list[list[RenderableType]] = [
        refusals,
        [Text(f"{_summary_line(outlooks, evicted, nodes)}{scope}.")],
        [_pod_table(evicted)] if evicted else [],
        _render_section(targets, DrainEffect.WARN, interruptions),
        _render_section(targets, DrainEffect.BLOCK),
        _render_outages(outages),
        _render_hazards(targets, _HEADINGS),
        [Text(_REFUSAL_REMINDER, "bold red")] if refusals else [],
    ]
    parts = [part for section in sections if section for part in ("", *section)]
    return Group(*parts[1:])


def _render_outages(outages: Sequence[Outage]) -> list[RenderableType]:
    names = printable(_list_names([each.subject for each in outages]))
    text = f" {names}. Run 'usher check' for the remedies."
    return [Text.assemble(("No ready pod for a time:", "bold yellow"), text)] if outages else []


def render_findings(
    outlooks: Sequence[PreflightResult], *, interruptions: Collection[Interruption] = ()
) -> Iterator[RenderableType]:
    """Render the preflight findings, grouped into warnings, blocked pods and fatal problems."""
    for effect in _HEADINGS:
        if section := _render_section(outlooks, effect, interruptions):
            yield ""
            yield from section
    if hazards := _render_hazards(outlooks, _HEADINGS):
        yield ""
        yield from hazards


def _render_hazards(
    results: Sequence[PreflightResult], effects: Collection[DrainEffect]
) -> list[RenderableType]:
    """Explain the short warnings in the remedies of the findings with one of ``effects``."""
    found = {
        (finding.remedy, result.is_protected)
        for result in results
        for finding in result.remarks
        if finding.effect in effects
    }
    remedies = [remedy for remedy, _ in found]
    of_protected = [remedy for remedy, is_protected in found if is_protected]
    return [
        Text.assemble((hazard.label, "bold"), f" {hazard.explanation}")
        for hazard in find_hazards(remedies, of_protected)
    ]


def _render_section(
    results: Sequence[PreflightResult],
    effect: DrainEffect,
    interruptions: Collection[Interruption] = (),
) -> list[RenderableType]:
    """Render the findings with ``effect`` under their heading, or nothing if there are none."""
    found = [
        (result.pod.key, f"{finding.text} [{finding.reason}]")
        for result in results
        for finding in result.remarks
        if finding.effect is effect
    ]
    paragraphs = list(group_by_message(found))
    if interruptions and effect is DrainEffect.WARN:
        line = f"{INTERRUPTED} {describe_interruptions(interruptions, _list_names)}"
        paragraphs.insert(0, _indented(line))
    return [Text(*_HEADINGS[effect]), *paragraphs] if paragraphs else []


def group_by_message(found: Iterable[tuple[Key, str]]) -> Iterator[RenderableType]:
    """Render one paragraph per distinct message, naming the pods that it applies to."""
    pods: defaultdict[str, list[str]] = defaultdict(list)
    for pod, text in found:
        pods[text].append("/".join(pod))
    for text, names in pods.items():
        each = ": each" if len(names) > 1 else ""
        yield _indented(f"{_list_names(names)}{each} {text}")


def _indented(text: str) -> Padding:
    return Padding(Text(printable(text)), (0, 0, 0, 2), expand=False)


def _list_names(names: Sequence[str]) -> str:
    return list_first(names, _MAX_NAMES)


def _summary_line(
    results: Sequence[PreflightResult], evicted: Sequence[PreflightResult], drained: Sequence[str]
) -> str:
    nodes = dict.fromkeys(result.pod.spec.node_name for result in results) or drained
    where = f" on {', '.join(nodes)}" if nodes else ""
    parts = [f"{pluralize(len(evicted), 'pod')} to evict{where}"]
    if skipped := sum(result.is_skipped for result in results):
        parts.append(f"{skipped} skipped")
    if kept := sum(result.is_kept for result in results):
        parts.append(f"{kept} not evicted")
    return ", ".join(parts)


def _pod_table(results: Sequence[PreflightResult]) -> Table:
    table = Table(box=None, pad_edge=False, header_style="bold", padding=(0, 2, 0, 0))
    table.add_column("POD", overflow="fold")
    table.add_column("RESPONDERS", overflow="fold")
    table.add_column("PDB ALLOWS", overflow="fold")
    table.add_column("TIMEOUT", no_wrap=True)
    for result in results:
        allowed = (f"{b.metadata.name}: {b.status.disruptions_allowed}" for b in result.budgets)
        table.add_row(
            "/".join(result.pod.key),
            "\n".join(result.responders) or "-",
            "\n".join(allowed) or "-",
            format_duration(result.total_timeout) if result.total_timeout else "-",
        )
    return table
