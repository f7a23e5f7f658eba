"""Development tools: benchmarks, generators, test binaries, the playground and releases."""

from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parents[1]
"""The repository."""
