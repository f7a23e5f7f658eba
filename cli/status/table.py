"""Terminal output of ``usher status``."""

from collections.abc import Iterator
from datetime import datetime
from typing import Final

from rich.console import RenderableType
from rich.text import Text

from cli.connection.leadership import describe_leader, describe_pause
from cli.status import formatting
from cli.status.overview import Overview, Phase, PodEviction
from cli.status.remaining import PodOnCordonedNode
from cli.status.rows import PodRow, PodTable, eviction_row
from cli.status.summary import summarize
from cli.terminal.times import format_due_time
from rules.text.times import format_time

_WARNING: Final = "bold yellow"


def render(overview: Overview, *, height: int | None = None) -> RenderableType:
    """Render the controller's state and the pods, in at most ``height`` lines."""
    now = overview.now
    rows = [eviction_row(e, now, tuple(_eviction_detail_lines(e, now))) for e in overview.evictions]
    rows += map(_remaining_pod_row, overview.remaining)
    return PodTable(list(_heading(overview)), rows, height)


def _remaining_pod_row(remaining: PodOnCordonedNode) -> PodRow:
    state = Text(remaining.state, "yellow" if remaining.state == "blocked" else "")
    return PodRow("/".join(remaining.pod), "", state, remaining.message, (f"on {remaining.node}",))


def _heading(overview: Overview) -> Iterator[Text]:
    if (leadership := overview.leadership) is not None:
        style = "" if leadership.leader else _WARNING
        yield Text(f"Controller: {describe_leader(leadership, overview.now)}", style)
        if pause := describe_pause(leadership, overview.now):
            yield Text(f"Controller: {pause}", _WARNING)
    for reason in overview.unknown:
        yield Text(f"Unknown: {reason}", _WARNING)
    yield Text(summarize(overview))


def _eviction_detail_lines(eviction: PodEviction, now: datetime) -> Iterator[str]:
    if eviction.hold is not None and eviction.hold.limit is not None:
        yield f"limit {format_due_time(eviction.hold.limit, now)}"
    if eviction.phase is Phase.WAITING and (turn := eviction.turn) is not None:
        times = ", ".join(formatting.describe_turn_times(turn, now))
        yield f"{times}; next: {formatting.describe_next_responder(turn)}"
    facts = [f"on {eviction.node}"] if eviction.node else []
    if requesters := formatting.requesters(eviction, now):
        facts.append(f"requested by {requesters}")
    if (deadline := eviction.deadline) is not None:
        is_ahead = deadline > now and eviction.phase is not Phase.FAILED
        due = format_due_time(deadline, now) if is_ahead else format_time(deadline)
        facts.append(f"deadline {due}")
    if facts:
        yield "; ".join(facts)
