"""Terminal output of a running drain."""

from collections.abc import Iterator

from rich.console import RenderableType
from rich.text import Text

from cli.connection.leadership import describe_leader, describe_pause
from cli.drain.planning import DrainProgress, estimate_time_left
from cli.status.overview import Overview
from cli.status.rows import PodRow, PodTable, eviction_row
from rules.text.texts import printable
from rules.text.times import format_duration


def render(progress: DrainProgress, height: int) -> RenderableType:
    """Render the summary and the pods, longest wait first, for a terminal of ``height`` lines."""
    overview = progress.overview
    heading = [Text(warning, "bold yellow") for warning in warnings(overview)]
    rows = [
        PodRow("/".join(left.pod), "", Text("not evicted", "red"), printable(left.reason))
        for left in progress.standing.left
    ]
    rows += [eviction_row(eviction, overview.now) for eviction in overview.evictions]
    return PodTable([*heading, Text(summary_line(progress), "bold")], rows, height)


def summary_line(progress: DrainProgress) -> str:
    """Summarize the pod counts and the estimated time left."""
    overview, state = progress
    count = state.gone + len(state.unfinished) + len(state.left)
    parts = [f"{state.gone} of {count} pods are gone"]
    if state.left:
        parts.append(f"{len(state.left)} not evicted")
    if state.skipped:
        parts.append(f"{len(state.skipped)} still terminating")
    # The estimate covers only started pods, so it would mislead while others are queued.
    estimate = None if state.causes else estimate_time_left(overview.evictions, overview.now)
    if estimate is not None and estimate.is_expected:
        parts.append(f"responders expect to finish in {format_duration(estimate.left)}")
    elif estimate is not None:
        parts.append(f"responders time out in {format_duration(estimate.left)} without heartbeats")
    return "; ".join(parts)


def warnings(overview: Overview) -> Iterator[str]:
    """Report a missing or paused controller, and resources that cannot be read."""
    leadership = overview.leadership
    if leadership is not None and not (leadership.leader or leadership.stood_down):
        yield f"Controller: {describe_leader(leadership, overview.now)}"
    if leadership is not None and (pause := describe_pause(leadership, overview.now)):
        yield f"Controller: {pause}"
    yield from (f"Unknown: {reason}" for reason in overview.unknown)
