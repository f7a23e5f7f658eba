"""Print the status as a table, lines or JSON, once or continuously."""

import asyncio
import json
from typing import Any, Final

import click
from rich.console import Console
from rich.live import Live

from cli.status.as_json import change_json, overview_json
from cli.status.changes import changes
from cli.status.lines import change_line, overview_lines
from cli.status.live import StatusCache
from cli.status.overview import Overview, PodFilter
from cli.status.summary import describe_scope
from cli.status.table import render
from cli.terminal.log_lines import echo_inert
from rules.text.hazards import find_hazards

_TICK_SECONDS: Final = 1.0
"""How often the table is redrawn to update ages."""
_DEBOUNCE_SECONDS: Final = 0.2
"""The minimum time between updates, because a drain changes hundreds of objects at once."""


def show(overview: Overview, *, as_json: bool) -> None:
    console = Console()
    if as_json:
        echo_inert(json.dumps(overview_json(overview), indent=2))
    elif _is_interactive(console):
        console.print(render(overview))
        _explain_hazards(overview)
    else:
        echo_inert("\n".join(overview_lines(overview)))
        if overview.evictions:  # otherwise the lines have a summary
            _print_scope(overview.selection)
        _explain_hazards(overview)
        _print_read_errors(overview)


async def follow(observer: StatusCache[Any], selection: PodFilter, *, as_json: bool) -> None:
    """Print the status and every change until cancelled."""
    console = Console()
    async with observer.run_informers():
        if _is_interactive(console) and not as_json:
            await _watch_as_table(observer, selection, console)
        else:
            await _watch_as_lines(observer, selection, as_json=as_json)


async def _watch_as_table(cache: StatusCache[Any], selection: PodFilter, console: Console) -> None:
    with Live(console=console, auto_refresh=False, vertical_overflow="ellipsis") as live:
        while True:
            live.update(render(cache.overview(selection), height=console.height), refresh=True)
            await asyncio.sleep(_DEBOUNCE_SECONDS)
            await cache.wait_for_change(_TICK_SECONDS)


async def _watch_as_lines(cache: StatusCache[Any], selection: PodFilter, *, as_json: bool) -> None:
    before = None
    if not as_json:
        _print_scope(selection)
    while True:
        after = cache.overview(selection)
        for change in changes(before, after):
            echo_inert(json.dumps(change_json(change)) if as_json else change_line(change))
        if before is None or before.unknown != after.unknown:
            _print_read_errors(after)
        before = after
        await asyncio.sleep(_DEBOUNCE_SECONDS)
        await cache.wait_for_change()


def _is_interactive(console: Console) -> bool:
    return console.is_terminal and not console.is_dumb_terminal


def _print_scope(scope: PodFilter) -> None:
    if where := describe_scope(scope):
        echo_inert(f"Showing only the evictions{where}.", err=True)


def _explain_hazards(overview: Overview) -> None:
    """Explain the short warnings in the remedies. Standard output keeps one line for each pod."""
    messages = [each.message for each in overview.remaining]
    of_protected = [each.message for each in overview.remaining if each.is_protected]
    for hazard in find_hazards(messages, of_protected):
        click.echo(f"{hazard.label} {hazard.explanation}", err=True)


def _print_read_errors(overview: Overview) -> None:
    for reason in overview.unknown:
        echo_inert(f"unknown: {reason}", err=True)
