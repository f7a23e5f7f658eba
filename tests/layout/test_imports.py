"""Tests and tools import each name from the module that is its home."""

import ast
import re
from itertools import accumulate

import pytest

from tools import ROOT

FOLDERS = ("tests", "sdk/tests", "tools")
TEST_MODULE = re.compile(r"(^|\.)(test|optional|verify)_\w+$")


def references(source):
    """Return the dotted names that a module imports, reads from an import, or patches."""
    found, imported, attributes = set(), {}, set()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import | ast.ImportFrom):
            module = getattr(node, "module", None)
            for each in node.names:
                name = f"{module}.{each.name}" if module else each.name
                imported[each.asname or each.name] = name
                found.add(name)
        elif isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
            attributes.add((node.value.id, node.attr))
        elif is_patch(node):
            match node.args:
                case [ast.Constant(str(name)), *_]:
                    found.add(name)
                case [ast.Name(owner), ast.Constant(str(name)), *_]:
                    attributes.add((owner, name))
    return found | {f"{imported[owner]}.{name}" for owner, name in attributes if owner in imported}


def is_patch(node):
    match node:
        case ast.Call(func=ast.Name("patch") | ast.Attribute(attr="patch" | "object" | "setattr")):
            return True
    return False


def with_parents(names):
    """Return ``a``, ``a.b`` and ``a.b.c`` for ``a.b.c``."""
    return {parent for name in names for parent in accumulate(name.split("."), "{}.{}".format)}


def imported_test_modules(names, folder):
    """A file can also import a module of its own folder without a package."""
    return {
        name
        for name in with_parents(names)
        if TEST_MODULE.search(name)
        and any((base / f"{name.replace('.', '/')}.py").exists() for base in (ROOT, folder))
    }


def shims(names):
    return {name for name in names if name.endswith(".*")}


@pytest.fixture(scope="module")
def files():
    """The references of each Python file."""
    paths = (path for folder in FOLDERS for path in (ROOT / folder).rglob("*.py"))
    return {path: references(path.read_bytes()) for path in paths}


def test_nothing_imports_a_test_module(files):
    found = {
        path: modules
        for path, names in files.items()
        if (modules := imported_test_modules(names, path.parent))
    }
    assert found == {}, "move what they share; see tests/README.md#support-code"


def test_no_module_forwards_another_with_a_star_import(files):
    assert [path for path, names in files.items() if shims(names)] == []


@pytest.mark.parametrize(
    ("source", "is_found"),
    [
        ("from tests.gate.test_model import SEEDS", True),
        ("from tests.gate import test_model as other", True),
        ("def later():\n    import tests.gate.optional_karpenter", True),
        ("from . import test_model", True),
        ("from test_model import SEEDS", True),
        ("from tests.gate.scene import gated", False),
        ("from aiohttp.test_utils import TestServer", False),
    ],
)
def test_check_finds_each_way_to_import_a_test_module(source, is_found):
    assert bool(imported_test_modules(references(source), ROOT / "tests/gate")) == is_found
