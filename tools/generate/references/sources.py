"""Reads the product's source code, and the descriptions of the names in it."""

import ast
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import yaml

from tools import ROOT

_PACKAGES: Final = ("certs", "cli", "cluster", "controller", "drain", "rules", "webhook")


def product_nodes() -> Iterator[ast.AST]:
    """Yield every syntax node of the product's packages."""
    for package in _PACKAGES:
        for path in (ROOT / package).rglob("*.py"):
            yield from ast.walk(ast.parse(path.read_bytes()))


def read_descriptions(file: str) -> Any:
    return yaml.safe_load(Path(__file__).with_name(file).read_bytes())


def require_same_names(file: str, *, described: set[str], found: set[str]) -> None:
    """Raise ValueError unless the file describes exactly the names that the product has."""
    path = Path(__file__).with_name(file).relative_to(ROOT)
    if missing := found - described:
        raise ValueError(f"{path} must describe {', '.join(sorted(missing))}")
    if stale := described - found:
        raise ValueError(f"{path} describes what the product lacks: {', '.join(sorted(stale))}")
