"""A lazy import hides no error, and loses no side effect."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

from tests.layout.packages import PACKAGES
from tools import ROOT

_SOURCES = {
    ".".join(path.relative_to(root).with_suffix("").parts).removesuffix(".__init__"): path
    for root, packages in ((ROOT, PACKAGES), (ROOT / "sdk", ("usher_responder",)))
    for package in packages
    for path in (root / package).rglob("*.py")
}

_IMPORT_EVERYTHING = """
import importlib, sys, types
for name in sys.argv[1:]:
    module = importlib.import_module(name)
    for key, value in list(vars(module).items()):
        if isinstance(value, types.LazyImportType):
            getattr(module, key)
"""


def _import_everything(*modules, folder=ROOT):
    command = [sys.executable, "-W", "error", "-c", _IMPORT_EVERYTHING, *modules]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)


def test_every_module_imports_and_every_lazy_name_resolves():
    assert len(_SOURCES) > 500
    run = _import_everything("kube_usher", *_SOURCES)
    assert run.returncode == 0, run.stderr


@pytest.mark.parametrize("statement", ["import missing", "from json import missing"])
def test_broken_lazy_import_is_found(tmp_path: Path, statement):
    (tmp_path / "broken.py").write_text(f"lazy {statement}\n", encoding="utf-8")
    assert "'missing'" in _import_everything("broken", folder=tmp_path).stderr


def _registrations(source):
    """Yield the imported objects whose methods a module calls, or decorates with, as it loads."""
    body = ast.parse(source).body
    imported = {
        alias.asname or alias.name
        for statement in body
        if isinstance(statement, ast.ImportFrom)
        for alias in statement.names
    }
    for statement in body:
        is_expression = isinstance(statement, ast.Expr)
        for node in (
            [statement.value] if is_expression else getattr(statement, "decorator_list", [])
        ):
            owner, dot, _ = ast.unparse(node).partition("(")[0].partition(".")
            if owner in imported and (dot or is_expression):
                yield owner


def test_no_module_registers_anything_in_another():
    """A command imports a module only when it uses one of its names, which may be never."""
    found = {name: [*_registrations(path.read_bytes())] for name, path in _SOURCES.items()}
    assert {name: owners for name, owners in found.items() if owners} == {}


@pytest.mark.parametrize("use", ["TABLE.append(1)", "@TABLE.add('a')\ndef a(): ...", "TABLE(1)"])
def test_registration_is_found(use):
    assert [*_registrations(f"from other import TABLE\n{use}")] == ["TABLE"]
