"""The parts of docs/hold-clock.svg: two timelines of a held pod's clock."""

from collections.abc import Iterator, Sequence
from datetime import timedelta
from html import escape
from typing import Final, NamedTuple

from drain.hold.clock import LONGEST_SILENCE

HEIGHT: Final = 335
_AT_MOST: Final = 4
_RESET_HOURS: Final = LONGEST_SILENCE // timedelta(hours=1)


class _Moment(NamedTuple):
    hour: int
    lines: Sequence[str]
    is_running: bool
    """Whether the clock runs from this moment to the next."""


_FIRST_HOUR: Final = 9
_START: Final = _Moment(_FIRST_HOUR, ("First denied", "eviction"), is_running=True)
_STOP: Final = _Moment(10, ("The drain", "stops"), is_running=True)
_LIMIT: Final = ("Usher releases", "the pod")
_EXAMPLES: Final = {
    f"A busy pod with atMost: {_AT_MOST}h. The drain returns within two hours.": (
        _START,
        _STOP,
        _Moment(11, ("The drain", "returns"), is_running=True),
        _Moment(_START.hour + _AT_MOST, _LIMIT, is_running=False),
    ),
    "The same pod. The drain returns after more than two hours.": (
        _START,
        _STOP,
        _Moment(_STOP.hour + _RESET_HOURS, ("The timeout", "is reset"), is_running=False),
        _Moment(13, ("The drain", "returns"), is_running=True),
        _Moment(13 + _AT_MOST, _LIMIT, is_running=False),
    ),
}


def description() -> str:
    """Say the same as the picture, for a screen reader."""
    sentences = []
    for title, moments in _EXAMPLES.items():
        sentences.append(title)
        sentences.extend(f"{each.hour:02}:00: {' '.join(each.lines)}." for each in moments)
    return " ".join(sentences)


def parts() -> Iterator[str]:
    for number, (title, moments) in enumerate(_EXAMPLES.items()):
        yield from _timeline(40 + 160 * number, title, moments)


def _timeline(y: int, title: str, moments: Sequence[_Moment]) -> Iterator[str]:
    def x(moment: _Moment) -> int:
        return 75 + 101 * (moment.hour - _FIRST_HOUR)

    yield _text(20, y, title, "head", "start")
    start = None
    for moment in moments:
        if moment.is_running:
            start = start or moment
        elif start:
            yield from _bar(x(start), x(moment), y + 16, moment.hour - start.hour)
            start = None
        yield f'<path class="line" style="marker-end: none" d="M{x(moment)} {y + 44} v12"/>'
        yield from _lines(x(moment), y + 73, (f"{moment.hour:02}:00", *moment.lines))


def _bar(left: int, right: int, top: int, hours: int) -> Iterator[str]:
    yield f'<rect class="usher" x="{left}" y="{top}" width="{right - left}" height="28" rx="6"/>'
    yield _text((left + right) // 2, top + 19, f"The timeout runs for {hours} hours")


def _lines(x: int, y: int, lines: Sequence[str]) -> Iterator[str]:
    return (_text(x, y + 18 * number, line) for number, line in enumerate(lines))


def _text(x: int, y: int, text: str, style: str = "small", anchor: str = "middle") -> str:
    return f'<text class="{style}" x="{x}" y="{y}" text-anchor="{anchor}">{escape(text)}</text>'
