"""Write the reference pages into docs/: ``python -m tools.generate.references``."""

from typing import Final

from tools import ROOT
from tools.generate.references import alerts, api, commands, events, labels

PAGES: Final = {
    "alerts.md": alerts.page,
    "api.md": api.page,
    "commands.md": commands.page,
    "events.md": events.page,
    "labels.md": labels.page,
}

if __name__ == "__main__":
    for name, page in PAGES.items():
        (ROOT / "docs" / name).write_text(page(), encoding="utf-8")
