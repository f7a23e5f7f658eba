"""Write the manual's two tables of platforms: ``python -m tools.generate.platforms``."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from cli._forecast.prediction.platforms import PLATFORMS, Marker, Platform
from rules._text.times import format_duration

_DOCS: Final = Path(__file__).parents[2] / "docs"
_START: Final = "<!-- 'make docs' generates this table. -->\n\n"
_HEADINGS: Final = (
    "Platform",
    "When it retries",
    "Default limit for each node",
    "At the limit",
    "To change the limit, set",
)


def current_tables() -> dict[Path, str]:
    """Return the table that each page should have."""
    markers = (_row(each.name, _describe(each.marker)) for each in PLATFORMS if each.marker)
    return {
        _DOCS / "drain-tools.md": _table(_HEADINGS, map(_platform_row, PLATFORMS)),
        _DOCS / "forecast.md": _table(("Platform", "Its nodes have"), markers),
    }


def with_table(page: str, table: str) -> str:
    """Replace the table that follows the generator's comment."""
    before, rest = page.split(_START)
    _, _, after = rest.partition("\n\n")
    return f"{before}{_START}{table}\n\n{after}"


def _table(headings: Sequence[str], rows: Iterable[str]) -> str:
    return "\n".join([_row(*headings), "|---" * len(headings) + "|", *rows])


def _platform_row(platform: Platform) -> str:
    at_limit = platform.at_limit
    if platform.setting and not platform.limit:
        at_limit = f"if you set a limit, {at_limit}"
    return _row(
        f"[{platform.name}]({platform.link})",
        platform.retries,
        format_duration(platform.limit) if platform.limit else "No limit",
        f"{_capitalize(at_limit)}.",
        _capitalize(platform.setting) or "No setting",
    )


def _describe(marker: Marker) -> str:
    text = f"{marker.name}={marker.value}" if marker.value else marker.name
    return f"{marker.kind.value} `{text}`"


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def _capitalize(text: str) -> str:
    return text[:1].upper() + text[1:]


if __name__ == "__main__":
    for path, current in current_tables().items():
        path.write_text(with_table(path.read_text(encoding="utf-8"), current), encoding="utf-8")
