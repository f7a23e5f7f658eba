"""Text output of the preflight: a table of pods, followed by the findings."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from rich.console import Group, RenderableType
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from cli.preflight.check import DrainEffect
from cli.preflight.results import PreflightResult
from cluster.key import Key
from rules.texts import pluralize, printable
from rules.times import format_duration

_HEADINGS: Final = {
    DrainEffect.WARN: ("Warnings:", "bold"),
    DrainEffect.BLOCK: ("Blocked:", "bold yellow"),
    DrainEffect.REFUSE: ("Cannot drain:", "bold red"),
}
"""The most severe findings come last, next to the prompt."""
_MAX_NAMES: Final = 5
"""The most pods named per finding. JSON output lists them all."""


def render(outlooks: Sequence[PreflightResult]) -> RenderableType:
    """Render the pods that would be evicted, and the findings."""
    evicted = [result for result in outlooks if not result.is_skipped]
    parts: list[RenderableType] = [Text(_summary_line(outlooks, evicted))]
    if evicted:
        parts += ["", _pod_table(evicted)]
    return Group(*parts, *render_findings(evicted))


def render_findings(outlooks: Sequence[PreflightResult]) -> Iterator[RenderableType]:
    """Render the preflight findings, grouped into warnings, blocked pods and fatal problems."""
    for effect, (heading, style) in _HEADINGS.items():
        found = [
            (result.pod.key, f"{finding.text} [{finding.reason}]")
            for result in outlooks
            for finding in result.remarks
            if finding.effect is effect
        ]
        if found:
            yield Text(f"\n{heading}", style)
            yield from group_by_message(found)


def group_by_message(found: Iterable[tuple[Key, str]]) -> Iterator[RenderableType]:
    """Render one paragraph per distinct message, naming the pods that it applies to."""
    pods: defaultdict[str, list[str]] = defaultdict(list)
    for pod, text in found:
        pods[text].append("/".join(pod))
    for text, names in pods.items():
        yield Padding(
            Text(f"{_format_pod_names(names)} {printable(text)}"), (0, 0, 0, 2), expand=False
        )


def _format_pod_names(names: Sequence[str]) -> str:
    more = len(names) - _MAX_NAMES
    listed = ", ".join(names[:_MAX_NAMES])
    if more > 0:
        listed += f" and {more} more"
    return f"{listed}: each" if len(names) > 1 else listed


def _summary_line(results: Sequence[PreflightResult], evicted: Sequence[PreflightResult]) -> str:
    nodes = dict.fromkeys(result.pod.spec.node_name for result in results)
    where = f" on {', '.join(nodes)}" if nodes else ""
    skipped = f", {len(results) - len(evicted)} skipped" if len(evicted) < len(results) else ""
    return f"{pluralize(len(evicted), 'pod')} to evict{where}{skipped}."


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
