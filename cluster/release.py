"""Which Usher this is."""

from typing import Final

VERSION: Final = "0.2.0"
"""Of everything that is released together; pyproject.toml reads it here."""
