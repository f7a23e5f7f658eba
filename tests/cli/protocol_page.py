"""The manifests that docs/responders.md prints."""

from pathlib import Path

PAGE = (Path(__file__).parents[2] / "docs" / "responders.md").read_text(encoding="utf-8")


def _printed(mark: str) -> str:
    """The YAML block of the page that begins with ``mark``."""
    return mark + PAGE.partition(f"```yaml\n{mark}")[2].partition("```")[0]


STORED = _printed("# stored.yaml")
