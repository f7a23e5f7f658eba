"""Plain-text output for pipes: one line per pod or per change."""

from collections.abc import Iterator
from datetime import datetime

from cli.connection.leadership import Leadership, describe_leader, describe_pause
from cli.status import formatting
from cli.status.changes import GONE, STAYING, StatusChange
from cli.status.overview import Overview, Phase, PodEviction
from cli.status.remaining import PodOnCordonedNode
from cli.status.summary import summarize
from rules.text.texts import printable
from rules.text.times import format_duration, format_time

_OUTCOMES = {GONE: "gone", STAYING: "stays on its node"}


def overview_lines(overview: Overview) -> Iterator[str]:
    """Yield a line for the controller and one for each pod."""
    if overview.leadership is not None:
        yield f"controller: {describe_leader(overview.leadership, overview.now)}"
        if pause := describe_pause(overview.leadership, overview.now):
            yield f"controller: {pause}"
    if not overview.evictions:
        yield summarize(overview)
    for eviction in overview.evictions:
        age = format_duration(overview.now - eviction.waiting_since)
        yield f"{_pod_line(eviction, overview.now)}; for {age}"
    yield from map(_remaining_pod_line, overview.remaining)


def change_line(change: StatusChange) -> str:
    about = change.about
    if isinstance(about, Leadership):
        text = f"controller: {describe_leader(about, change.time)}"
        if pause := describe_pause(about, change.time):
            text += f"; {pause}"
    elif change.outcome:
        text = f"{'/'.join(about.pod)}: {_OUTCOMES[change.outcome]}"
    elif isinstance(about, PodOnCordonedNode):
        text = _remaining_pod_line(about)
    else:
        text = _pod_line(about, change.time)
    return printable(f"{format_time(change.time)} {text}")


def _pod_line(eviction: PodEviction, now: datetime) -> str:
    node = f" on {eviction.node}" if eviction.node else ""
    text = f"{'/'.join(eviction.pod)}{node}: {formatting.describe_state(eviction)}"
    if message := formatting.status_message(eviction):
        text += f': "{message}"'
    if eviction.phase is Phase.WAITING and eviction.turn and not eviction.turn.heartbeat_time:
        text += f"; {eviction.absence(now) or 'no heartbeat'}"
    if requesters := formatting.requesters(eviction, None):
        text += f"; requested by {requesters}"
    return printable(text)


def _remaining_pod_line(remaining: PodOnCordonedNode) -> str:
    text = f"{'/'.join(remaining.pod)} on {remaining.node}: {remaining.state}"
    return printable(f'{text}: "{remaining.message}"' if remaining.message else text)
