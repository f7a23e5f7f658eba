"""The overview of ``usher status`` as a terminal shows it."""

from io import StringIO

from rich.console import Console

from cli.status.overview import Overview
from cli.status.table import render


def drawn(shown: Overview, width: int, *, color: bool = False) -> str:
    file = StringIO()
    console = Console(file=file, width=width, force_terminal=color, no_color=not color)
    console.print(render(shown))
    return file.getvalue()
