"""Write the manual's table of platforms: ``python -m tools.generate.platforms``."""

from pathlib import Path
from typing import Final

from cli.forecast.prediction.platforms import PLATFORMS, Platform
from rules.text.times import format_duration

PAGE: Final = Path(__file__).parents[2] / "docs" / "drain-tools.md"
_START: Final = "<!-- 'make docs' generates this table. -->\n\n"
_HEADINGS: Final = (
    "Platform",
    "When it retries",
    "Default limit for each node",
    "At the limit",
    "To change the limit, set",
)


def current_table() -> str:
    """Return the table that the page should have."""
    rule = "|---" * len(_HEADINGS) + "|"
    return "\n".join([_row(*_HEADINGS), rule, *map(_platform_row, PLATFORMS)])


def with_table(page: str, table: str) -> str:
    """Replace the table that follows the generator's comment."""
    before, rest = page.split(_START)
    _, _, after = rest.partition("\n\n")
    return f"{before}{_START}{table}\n\n{after}"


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


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"


def _capitalize(text: str) -> str:
    return text[:1].upper() + text[1:]


if __name__ == "__main__":
    PAGE.write_text(with_table(PAGE.read_text(encoding="utf-8"), current_table()), encoding="utf-8")
