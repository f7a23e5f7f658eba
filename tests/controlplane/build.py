"""The names from ``tools.binaries`` that tests use to get an executable."""

from tools.binaries import binary_path
from tools.binaries.cache import (
    ASSETS_VARIABLE,
    CACHE_VARIABLE,
    BuildError,
    NoToolchainError,
    cache_folder,
)

__all__ = [
    "ASSETS_VARIABLE",
    "CACHE_VARIABLE",
    "BuildError",
    "NoToolchainError",
    "binary_path",
    "cache_folder",
]
