"""A name with a leading underscore is used only in the module that defines it.

If this fails, give the name a plain spelling in a private module, or make it a plain member of
its class. Ruff's SLF001 already forbids access to the private members of other objects.
"""

import ast
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

PACKAGES = (
    "certs",
    "cli",
    "cluster",
    "controller",
    "drain",
    "rules",
    "webhook",
    "sdk/usher_responder",
)
ROOT = Path(__file__).parents[2]
FILES = sorted(file for package in PACKAGES for file in (ROOT / package).rglob("*.py"))
OWN_OBJECT = {"self", "cls", "super()"}


def module_name(file):
    name = ".".join(file.relative_to(ROOT).with_suffix("").parts)
    return name.removeprefix("sdk.").removesuffix(".__init__")


@pytest.fixture(scope="module")
def trees():
    return {module_name(file): ast.parse(file.read_bytes()) for file in FILES}


def is_private(name):
    return name.startswith("_") and not name.endswith("__")


def is_module(name):
    try:
        return find_spec(name) is not None
    except ModuleNotFoundError:
        return False


def private_imports(tree):
    return [
        f"{node.module}:{each.name}"
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom)
        for each in node.names
        if is_private(each.name) and not is_module(f"{node.module}.{each.name}")
    ]


def private_members(definition):
    """Return the private names that a class defines, or reaches through self, cls or super()."""
    names = set()
    for node in definition.body:
        match node:
            case (
                ast.FunctionDef(name=name)
                | ast.AsyncFunctionDef(name=name)
                | ast.Assign(targets=[ast.Name(id=name)])
                | ast.AnnAssign(target=ast.Name(id=name))
            ):
                names.add(name)
    for node in ast.walk(definition):
        if isinstance(node, ast.Attribute) and ast.unparse(node.value) in OWN_OBJECT:
            names.add(node.attr)
    return set(filter(is_private, names))


def test_no_module_imports_a_private_name(trees):
    found = {name: imports for name, tree in trees.items() if (imports := private_imports(tree))}
    assert found == {}


def test_no_class_shares_a_private_member_with_a_base_class_in_another_module(trees):
    members = {
        (name, node.name): private_members(node)
        for name, tree in trees.items()
        for node in tree.body
        if isinstance(node, ast.ClassDef)
    }
    found = {}
    for (module, name), own in members.items():
        for base in getattr(import_module(module), name).__mro__:
            shared = own & members.get((base.__module__, base.__name__), set())
            if shared and base.__module__ != module:
                found[f"{module}:{name}({base.__name__})"] = sorted(shared)
    assert found == {}


def test_product_does_not_silence_ruff_about_private_members():
    silenced = [file for file in FILES if "SLF001" in file.read_text(encoding="utf-8")]
    assert silenced == []


@pytest.mark.parametrize(
    ("source", "found"),
    [
        ("from rules.text.times import _PATTERN", ["rules.text.times:_PATTERN"]),
        (
            "def f():\n    from rules.text.times import _PATTERN as P",
            ["rules.text.times:_PATTERN"],
        ),
        ("from drain.hold.clock import LONGEST_SILENCE", []),
        ("from usher_responder import _turn", []),
    ],
)
def test_private_module_may_be_imported_but_no_private_name(source, found):
    assert private_imports(ast.parse(source)) == found
