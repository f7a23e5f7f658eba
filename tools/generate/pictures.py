"""Draws pictures of docs/ from what they show: python -m tools.generate.pictures

They look as docs/architecture.svg does, whose style they take.
"""

import re
from collections.abc import Iterator
from html import escape
from io import StringIO
from typing import Final, NamedTuple

from rich.console import Console, RenderableType

from cli.forecast.report.text import render as render_check
from cli.status.table import render
from rules.model.api import ResponderState
from rules.model.lifecycle.states import TRANSITIONS
from tools import ROOT
from tools.generate import check_scene, hold_picture
from tools.generate.status_scene import overview

_DOCS: Final = ROOT / "docs"
_COLUMNS: Final = 106
"""Enough for the longest row of ``usher check``."""
_HEAD: Final = re.compile(r"<style>.*</defs>", re.DOTALL)


_ATTRIBUTES: Final = (
    'role="img" aria-labelledby="title description" font-size="15" '
    "font-family=\"system-ui, -apple-system, 'Segoe UI', sans-serif\""
)
_LIFE: Final = "marker-end: none; stroke-dasharray: 3 5"


class _Arrow(NamedTuple):
    """Who says what to whom."""

    source: str
    target: str
    text: str


_PARTIES: Final = ("drain tool", "API server", "gate", "controller", "responder")
_DRAIN: Final = (
    _Arrow("drain tool", "API server", "evict db-0"),
    _Arrow("API server", "gate", "admission review"),
    _Arrow("gate", "API server", "EvictionRequest"),
    _Arrow("API server", "drain tool", "429: wait for failover"),
    _Arrow("controller", "API server", "Eviction: failover is Active"),
    _Arrow("API server", "responder", "turn starts"),
    _Arrow("responder", "API server", "heartbeats, completion"),
    _Arrow("drain tool", "API server", "retry: evict db-0"),
    _Arrow("gate", "API server", "allowed"),
    _Arrow("API server", "drain tool", "201: db-0 is evicted"),
)
_REASONS: Final = {
    ResponderState.ACTIVE: "its turn starts",
    ResponderState.COMPLETED: "it reports completion",
    ResponderState.INTERRUPTED: "timeout, or the pod is gone",
    ResponderState.CANCELED: "all requests are withdrawn",
}
"""Why a responder comes to a state."""


def pictures() -> dict[str, str]:
    """File in docs/ → its content."""
    return {
        "check.svg": _terminal("check", render_check(check_scene.report(), _COLUMNS)),
        "drain.svg": _drain(),
        "eviction.svg": _eviction(),
        "hold-clock.svg": _picture(
            960,
            hold_picture.HEIGHT,
            "The atMost timeout of a hold",
            hold_picture.description(),
            list(hold_picture.parts()),
        ),
        "responder-states.svg": _states(),
        "status.svg": _terminal("status", render(overview())),
    }


def _drain() -> str:
    """Time goes down; each party has a line."""
    height, first = 110 + 44 * len(_DRAIN), 100
    places = {party: 95 + 192 * number for number, party in enumerate(_PARTIES)}
    parts = [
        f'<path class="line" style="{_LIFE}" d="M{x} 70 V{height - 20}"/>'
        f'<rect class="box" x="{x - 75}" y="24" width="150" height="46" rx="8"/>'
        f'<text class="head" x="{x}" y="53" text-anchor="middle">{party}</text>'
        for party, x in places.items()
    ]
    for number, arrow in enumerate(_DRAIN):
        y, source, target = first + 22 + 44 * number, places[arrow.source], places[arrow.target]
        # Texts stand beside the API server, where there is room on the side of the other party.
        other = source if arrow.target == "API server" else target
        middle = places["API server"] + (96 if other > places["API server"] else -96)
        parts.append(f'<path class="line" d="M{source} {y} H{target}"/>')
        parts.append(_text(middle, y - 8, f"{number + 1}. {arrow.text}"))
    said = ". ".join(f"{arrow.source} to {arrow.target}: {arrow.text}" for arrow in _DRAIN)
    return _picture(960, height, "A drain through the gate", said, parts)


def _eviction() -> str:
    """From left to right: a request, two responders inside the Eviction, and the pod's end."""
    parts = [
        '<rect class="usher" x="250" y="50" width="460" height="150" rx="10"/>',
        '<text class="head" x="480" y="78" text-anchor="middle">Eviction</text>',
        *_card(24, "box", "EvictionRequest", "a client asks to evict", "the pod db-0"),
        *_card(274, "part", "First responder", "promotes another", "database replica"),
        *_card(504, "part", "Second responder", "uploads the pod's", "last logs"),
        *_card(754, "box", "Pod db-0", "gets SIGTERM", "only now"),
        '<path class="line" d="M206 138 H246"/>',
        '<path class="line" d="M456 138 H500"/>',
        '<path class="line" d="M710 138 H750"/>',
    ]
    steps = {
        115: "1. A client requests",
        480: "2. The pod's responders prepare it, one after another",
        845: "3. The pod is evicted",
    }
    parts += [
        f'<text class="head" x="{x}" y="34" text-anchor="middle">{escape(step)}</text>'
        for x, step in steps.items()
    ]
    description = (
        "A client creates an EvictionRequest for the pod db-0. An Eviction tracks the pod's two "
        "responders: the first promotes another database replica, and the second uploads the "
        "pod's last logs. Only then is the pod evicted."
    )
    return _picture(960, 224, "The life of an eviction", description, parts)


def _card(x: int, style: str, title: str, *lines: str) -> Iterator[str]:
    middle = x + 91
    yield f'<rect class="{style}" x="{x}" y="94" width="182" height="88" rx="8"/>'
    yield f'<text class="head" x="{middle}" y="122" text-anchor="middle">{title}</text>'
    for number, line in enumerate(lines):
        yield _text(middle, 146 + 18 * number, line)


def _states() -> str:
    """From left to right, as responders go."""
    ends = sorted(TRANSITIONS[ResponderState.ACTIVE] - {ResponderState.ACTIVE})
    parts = [*_state(30, 130, ResponderState.INACTIVE), *_state(330, 130, ResponderState.ACTIVE)]
    parts += ['<path class="line" d="M180 155 H324"/>']
    parts += [_text(252, 145, _REASONS[ResponderState.ACTIVE])]
    for number, state in enumerate(ends):
        y = 30 + 100 * number
        parts += _state(780, y, state)
        parts += [f'<path class="line" d="M480 155 L520 {y + 25} H774"/>']
        parts += [_text(647, y + 15, _REASONS[state])]
    said = ". ".join(f"{state}: {reason}" for state, reason in _REASONS.items())
    return _picture(960, 310, "The states of a responder", said, parts)


def _state(x: int, y: int, name: str) -> Iterator[str]:
    yield f'<rect class="part" x="{x}" y="{y}" width="150" height="50" rx="25"/>'
    yield f'<text class="head" x="{x + 75}" y="{y + 31}" text-anchor="middle">{name}</text>'


def _text(x: int, y: int, text: str) -> str:
    return f'<text class="small" x="{x}" y="{y}" text-anchor="middle">{escape(text)}</text>'


def _picture(width: int, height: int, title: str, description: str, parts: list[str]) -> str:
    found = _HEAD.search((_DOCS / "architecture.svg").read_text(encoding="utf-8"))
    if found is None:
        raise ValueError("docs/architecture.svg: must have a style and definitions")
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" {_ATTRIBUTES}>',
        f'  <title id="title">{title}</title>',
        f'  <desc id="description">{escape(description)}</desc>',
        f"  {found[0]}",
        f'  <rect class="paper" x="1" y="1" width="{width - 2}" height="{height - 2}" rx="12"/>',
        *(f"  {part}" for part in parts),
        "</svg>",
    ]
    return "\n".join(lines) + "\n"


def _terminal(command: str, output: RenderableType) -> str:
    """A terminal with a command's output, in the reader's fonts."""
    console = Console(record=True, width=_COLUMNS, force_terminal=True, file=StringIO())
    console.print(output)
    text = console.export_svg(title=f"usher {command}", unique_id=command)
    return re.sub(r"@font-face \{.*?\}\s*", "", text, flags=re.DOTALL)


if __name__ == "__main__":
    for name, content in pictures().items():
        (_DOCS / name).write_text(content, encoding="utf-8")
