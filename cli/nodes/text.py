"""Render the zone table and the upcoming evictions as text."""

from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final

import click

from cli.nodes.forecast import NodeForecast
from cli.nodes.pdbs import PdbBlockedPod
from controller.add_ons.node_health.planning.simulation import (
    SimulatedEviction,
    SimulationResult,
    ZoneChange,
)
from controller.add_ons.node_health.planning.zones import Zone, ZoneState
from rules.text.texts import pluralize, printable
from rules.text.times import format_time

_MAX_LISTED: Final = 10
"""The most entries in a list. '-o json' has all of them."""
_HEADER: Final = ("ZONE", "STATE", "NODES", "UNHEALTHY", "RATE", "WAITING")
_COLORS: Final = {ZoneState.NORMAL: "green", ZoneState.PARTIAL: "yellow", ZoneState.FULL: "red"}
_STATE_COLUMN: Final = 1


def render(outlook: NodeForecast) -> Iterator[str]:
    """Yield the zone table and upcoming evictions, or a simulation's events, as colored lines."""
    if outlook.is_simulated:
        yield from _simulation_event_lines(outlook.simulation)
        yield ""
        yield from _simulation_summary(outlook.simulation)
    else:
        yield from _zone_table(outlook)
        yield from _pdb_blocked_lines(outlook.refusals or ())
        if not outlook.is_paused:
            yield from _next_evictions(outlook.simulation)


def rate_text(rate: float) -> str:
    """Format an eviction rate, given in nodes per second."""
    if rate <= 0:
        return "stopped"
    return f"{rate:g} nodes/s" if rate >= 1 else f"1 node in {1 / rate:.4g} s"


def _zone_table(forecast: NodeForecast) -> Iterator[str]:
    plan = forecast.plan
    header = _HEADER if forecast.token_buckets is None else (*_HEADER, "BUDGET")
    rows: list[tuple[tuple[str, ...], ZoneState | None]] = [(header, None)]
    for zone, status in plan.status.zones.items():
        waiting = len(plan.queues[zone]) + sum(turn.node.zone == zone for turn in plan.turns)
        cells: tuple[str, ...] = (
            printable(str(zone)),
            status.state,
            str(status.nodes),
            f"{status.unhealthy} ({status.unhealthy_fraction:.0%})",
            rate_text(status.rate),
            str(waiting),
        )
        if forecast.token_buckets is not None:
            cells += (f"{forecast.token_buckets[zone]:.0%}",)
        rows.append((cells, status.state))
    widths = [max(map(len, column)) for column in zip(*(cells for cells, _ in rows), strict=True)]
    for cells, state in rows:
        padded = [f"{cell:{width}}" for cell, width in zip(cells, widths, strict=True)]
        if state is not None:
            padded[_STATE_COLUMN] = click.style(padded[_STATE_COLUMN], fg=_COLORS[state])
        yield "  ".join(padded).rstrip()
    if plan.status.is_down:
        yield "No node is healthy: the control plane may be partitioned. Nothing is evicted."


def _pdb_blocked_lines(refusals: Sequence[PdbBlockedPod]) -> Iterator[str]:
    if not refusals:
        return
    yield ""
    yield click.style("Would not be evicted, because a PodDisruptionBudget refuses:", bold=True)
    for pod, node, budget, reason in refusals[:_MAX_LISTED]:
        name = f"{pod.namespace}/{pod.name}"
        yield printable(f"  {name} on {node}: {budget}: {reason}")
    if len(refusals) > _MAX_LISTED:
        yield f"  and {pluralize(len(refusals) - _MAX_LISTED, 'more pod')}"


def _next_evictions(simulation: SimulationResult) -> Iterator[str]:
    until = format_time(simulation.end)
    yield ""
    if not simulation.departures:
        yield f"Nothing would be evicted until {until}."
        return
    yield click.style(f"Would be evicted until {until}, if nothing changes:", bold=True)
    for eviction in simulation.departures[:_MAX_LISTED]:
        yield f"  {_node_eviction_line(eviction, 'to evict')}"
    if len(simulation.departures) > _MAX_LISTED:
        yield f"  and {pluralize(len(simulation.departures) - _MAX_LISTED, 'more node')}"


def _simulation_event_lines(simulation: SimulationResult) -> Iterator[str]:
    lines = [(change.time, 0, _zone_change_line(change)) for change in simulation.zone_changes]
    lines += [
        (item.time, 1, _node_eviction_line(item, "no longer to evict"))
        for item in simulation.withdrawals
    ]
    lines += [
        (item.time, 2, _node_eviction_line(item, "to evict")) for item in simulation.departures
    ]
    yield from (line for _, _, line in sorted(lines))


def _zone_change_line(change: ZoneChange) -> str:
    status = change.status
    state = click.style(status.state, fg=_COLORS[status.state])
    share = f"{status.unhealthy} of {status.nodes} nodes unhealthy"
    return f"{_line_prefix(change.time, change.zone)}  {state}: {share}; {rate_text(status.rate)}"


def _simulation_summary(simulation: SimulationResult) -> Iterator[str]:
    yield click.style(f"Until {format_time(simulation.end)}:", bold=True)
    for zone in sorted(simulation.waiting):
        waiting = pluralize(simulation.waiting[zone], "node")
        totals = zone_eviction_totals(simulation, zone)
        yield f"  {printable(str(zone))}: {totals}; {waiting} waiting"


def zone_eviction_totals(simulation: SimulationResult, zone: Zone) -> str:
    """Summarize the evictions that a simulation requested and withdrew in one zone."""
    rounds = [item.pods for item in simulation.departures if item.zone == zone]
    withdrawn = sum(item.pods for item in simulation.withdrawals if item.zone == zone)
    requested = pluralize(sum(rounds), "eviction")
    return f"{requested} requested in {pluralize(len(rounds), 'round')}, {withdrawn} withdrawn"


def _node_eviction_line(eviction: SimulatedEviction, action: str) -> str:
    pods = pluralize(eviction.pods, "pod")
    prefix = _line_prefix(eviction.time, eviction.zone)
    return f"{prefix}  {printable(eviction.node)}: {pods} {action}"


def _line_prefix(time: datetime, zone: Zone) -> str:
    return f"{format_time(time)}  {printable(str(zone))}"
