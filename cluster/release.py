"""Usher's version."""

from typing import Final

VERSION: Final = "0.17.0"
"""Shared by all release artifacts. pyproject.toml reads it from here."""
