"""Where the schemas of the commands' output formats are."""

from pathlib import Path
from typing import Final

SCHEMAS: Final = Path(__file__).parent / "schemas"
