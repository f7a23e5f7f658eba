"""The SVG output of ``usher nodes``: zone states, unhealthy nodes and evictions over time."""

from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta
from itertools import groupby, pairwise
from typing import Final, NamedTuple

from cli.nodes.forecast import NodeForecast
from cli.nodes.text import rate_text, zone_eviction_totals
from cli.terminal.xml_reports import xml_text
from controller.add_ons.node_health.planning.simulation import SimulationResult, ZoneChange
from controller.add_ons.node_health.planning.zones import Zone, ZoneState
from rules.text.texts import printable
from rules.text.times import format_time

# Lengths are in the picture's own units, which are pixels unless it is scaled.
_WIDTH: Final = 960
_LEFT: Final = 60
_RIGHT: Final = 30
_TOP: Final = 64
_PANEL: Final = 110
_GAP: Final = 46
_TICKS: Final = 6
_CSS_CLASSES: Final = {
    ZoneState.NORMAL: "normal",
    ZoneState.PARTIAL: "partial",
    ZoneState.FULL: "full",
}
_STYLE: Final = """\
<style>
text{fill:#202124}.page{fill:#fff}.quiet{fill:#5f6368}.grid{stroke:#0003}
.normal{fill:#e6f4ea}.partial{fill:#fff1cc}.full{fill:#fbdcd9}
.unhealthy{fill:none;stroke:#b3261e;stroke-width:2.5;stroke-dasharray:7 4}
.evicted{fill:#174ea6;fill-opacity:.35;stroke:#174ea6;stroke-width:1.5}
@media (prefers-color-scheme:dark){
text{fill:#e8eaed}.page{fill:#1f1f1f}.quiet{fill:#bdc1c6}.grid{stroke:#fff3}
.normal{fill:#20382a}.partial{fill:#4a3c10}.full{fill:#54231f}
.unhealthy{stroke:#ff8a80}.evicted{fill:#8ab4f8;stroke:#8ab4f8}
}
</style>"""
"""The stylesheet, which follows the viewer's light or dark theme."""


class _ChartScale(NamedTuple):
    """Maps times and node counts to the x and y coordinates of one zone's chart."""

    start: datetime
    span: timedelta
    top: float
    nodes: int

    def x(self, time: datetime) -> float:
        return round(_LEFT + (time - self.start) / self.span * (_WIDTH - _LEFT - _RIGHT), 1)

    def y(self, count: int) -> float:
        return round(self.top + _PANEL * (1 - count / self.nodes), 1)


def render(outlook: NodeForecast) -> Iterator[str]:
    simulation = outlook.simulation
    zones = sorted({change.zone for change in simulation.zone_changes})
    height = _TOP + len(zones) * (_PANEL + _GAP)
    start, end = format_time(simulation.start), format_time(simulation.end)
    title = f"Node-health evictions from {start} to {end}"
    yield (
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {_WIDTH} {height}" '
        'font-family="sans-serif" font-size="12" role="img">'
    )
    yield f"<title>{title}</title>"
    yield _STYLE
    yield f'<rect class="page" width="{_WIDTH}" height="{height}"/>'
    yield _text_element(_LEFT, 22, title, size=15)
    yield from _legend()
    for position, zone in enumerate(zones):
        yield from _zone_chart(simulation, zone, _TOP + position * (_PANEL + _GAP) + 16)
    yield "</svg>"


def _legend() -> Iterator[str]:
    x = float(_LEFT)
    for state, name in _CSS_CLASSES.items():
        yield f'<rect class="{name} grid" x="{x}" y="36" width="18" height="12"/>'
        yield _text_element(x + 24, 46, state)
        x += 52 + 7 * len(state)
    for label, name, shape in (
        ("unhealthy nodes", "unhealthy", "m0 -6h18"),
        ("nodes being evicted", "evicted", "v-12h18v12Z"),
    ):
        yield f'<path class="{name}" d="M{x} 48{shape}"/>'
        yield _text_element(x + 24, 46, label)
        x += 52 + 7 * len(label)


def _zone_chart(simulation: SimulationResult, zone: Zone, top: float) -> Iterator[str]:
    changes = [change for change in simulation.zone_changes if change.zone == zone]
    evicted = list(_evicted_node_counts(simulation, zone))
    max_nodes = max(1, *(each.status.nodes for each in changes), *(count for _, count in evicted))
    span = max(simulation.end - simulation.start, timedelta(seconds=1))
    scale = _ChartScale(simulation.start, span, top, max_nodes)
    yield _text_element(_LEFT, top - 6, printable(str(zone)), font_weight="bold")
    yield _text_element(
        _WIDTH - _RIGHT, top - 6, zone_eviction_totals(simulation, zone), anchor="end", quiet=True
    )
    yield from _zone_state_bands(changes, simulation.end, scale)
    for tick in range(_TICKS + 1):
        time = simulation.start + span * tick / _TICKS
        x = scale.x(time)
        yield f'<path class="grid" d="M{x} {top}v{_PANEL}"/>'
        elapsed = timedelta(seconds=round((span * tick / _TICKS).total_seconds()))
        anchor = "end" if tick == _TICKS else "middle"
        yield _text_element(x, top + _PANEL + 15, f"+{elapsed}", anchor=anchor, quiet=True)
    for count in (0, max_nodes):
        yield _text_element(_LEFT - 6, scale.y(count) + 4, str(count), anchor="end", quiet=True)
    yield _text_element(_LEFT - 6, scale.y(0) - _PANEL / 2 + 4, "nodes", anchor="end", quiet=True)
    yield f'<path class="evicted" d="{_step_chart_path(evicted, scale)}V{scale.y(0)}Z"/>'
    unhealthy = [(change.time, change.status.unhealthy) for change in changes]
    line = _step_chart_path([*unhealthy, (simulation.end, unhealthy[-1][1])], scale)
    yield f'<path class="unhealthy" d="{line}"/>'


def _evicted_node_counts(
    simulation: SimulationResult, zone: Zone
) -> Iterator[tuple[datetime, int]]:
    """Yield the number of nodes with requested evictions, over time."""
    events = [(item.time, item.node, True) for item in simulation.departures if item.zone == zone]
    events += [
        (item.time, item.node, False) for item in simulation.withdrawals if item.zone == zone
    ]
    evicted: set[str] = set()
    yield simulation.start, 0
    for time, node, is_requested in sorted(events):
        if is_requested:
            evicted.add(node)
        else:
            evicted.discard(node)
        yield time, len(evicted)
    yield simulation.end, len(evicted)


def _zone_state_bands(
    changes: list[ZoneChange], end: datetime, scale: _ChartScale
) -> Iterator[str]:
    """Draw the zone state as background bands, merging changes that only affect the node count."""
    last = ZoneChange(end, changes[-1].zone, changes[-1].status)
    runs = groupby(changes, lambda change: (change.status.state, change.status.rate))
    bands = [next(run) for _, run in runs]
    for band, following in pairwise([*bands, last]):
        left, right = scale.x(band.time), scale.x(following.time)
        rate = rate_text(band.status.rate)
        title = f"{band.status.state}, {rate}"
        yield (
            f'<rect class="{_CSS_CLASSES[band.status.state]} grid" x="{left}" y="{scale.top}" '
            f'width="{round(right - left, 1)}" height="{_PANEL}">'
            f"<title>{title}</title></rect>"
        )
        fitting = [label for label in (title, rate) if right - left > 7 * len(label) + 10]
        if fitting:
            yield _text_element(left + 5, scale.top + 14, fitting[0], quiet=True)


def _step_chart_path(points: Iterable[tuple[datetime, int]], scale: _ChartScale) -> str:
    parts: list[str] = []
    for time, count in points:
        x, y = scale.x(time), scale.y(count)
        parts.append(f"H{x}V{y}" if parts else f"M{x} {y}")
    return "".join(parts)


def _text_element(
    x: float,
    y: float,
    text: str,
    *,
    size: int = 12,
    anchor: str = "start",
    quiet: bool = False,
    font_weight: str = "normal",
) -> str:
    kind = ' class="quiet"' if quiet else ""
    return (
        f'<text{kind} x="{x}" y="{y}" font-size="{size}" font-weight="{font_weight}" '
        f'text-anchor="{anchor}">{xml_text(text)}</text>'
    )
