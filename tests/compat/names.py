"""Record the public Python names of a release, and check them against the current code.

To record a release, run this file in a checkout of it:

    PYTHONPATH=.:sdk python -P path/to/names.py > names.txt

New names are private unless the docs offer them: the name, its module or its package starts with an
underscore, and is not recorded.

A line holds a module, then its names. `f(a,b=,*,c)` is a callable with an optional `b` and a
keyword-only `c`. `.member` belongs to the class before it.
"""

import ast
import inspect
from enum import EnumType
from importlib import import_module
from pathlib import Path

PACKAGES = ("certs", "cli", "cluster", "controller", "rules", "webhook", "sdk/usher_responder")


def signature(value):
    if isinstance(value, EnumType) or not (inspect.isroutine(value) or inspect.isclass(value)):
        return None
    if getattr(value, "__pydantic_complete__", None) is False:
        value.model_rebuild()  # a model has its signature only after its first use
    try:
        return inspect.signature(value)
    except (TypeError, ValueError, NameError):
        return None


def parameters(value):
    if (found := signature(value)) is None:
        return ""
    words = []
    for each in found.parameters.values():
        if each.kind is each.KEYWORD_ONLY and "*" not in words:
            words.append("*")
        if each.kind not in {each.VAR_KEYWORD, each.VAR_POSITIONAL}:
            name = "_" if each.kind is each.POSITIONAL_ONLY or each.name == "self" else each.name
            words.append(name + ("" if each.default is each.empty else "="))
    return f"({','.join(words)})"


def defined(body):
    for node in body:
        match node:
            case (
                ast.FunctionDef(name=name)
                | ast.AsyncFunctionDef(name=name)
                | ast.ClassDef(name=name)
                | ast.Assign(targets=[ast.Name(id=name)])
                | ast.AnnAssign(target=ast.Name(id=name))
            ) if not name.startswith("_"):
                yield name, node


def public_modules(root=Path()):
    """Yield the name and file of every module whose path has no private part."""
    for package in PACKAGES:
        for file in sorted((root / package).rglob("*.py")):
            name = ".".join(file.relative_to(root).with_suffix("").parts)
            name = name.removeprefix("sdk.").removesuffix(".__init__")
            if "._" not in name:
                yield name, file


def record(module_name, path):
    module = import_module(module_name)
    nodes = dict.fromkeys(vars(module).get("__all__", ()))
    nodes.update(defined(ast.parse(path.read_bytes()).body))
    yield module_name
    for name, node in nodes.items():
        value = getattr(module, name)
        if type(value).__name__ in {"TypeVar", "ParamSpec", "Logger", "BoundLoggerLazyProxy"}:
            continue
        call = "" if isinstance(node, ast.Assign | ast.AnnAssign) else parameters(value)
        yield name + call
        if isinstance(node, ast.ClassDef):
            fields = call.strip("()").replace("=", "").split(",")
            for member in dict(defined(node.body)):
                if member not in fields and hasattr(value, member):
                    yield f".{member}{parameters(getattr(value, member))}"


def call_problem(value, recorded):
    """Return why a call that the recorded parameters allowed would fail now, or None."""
    if not callable(value):
        return "is not callable"
    if (now := signature(value)) is None:
        return None
    before, _, after = recorded.partition("*")
    positional, keywords = ([word for word in part.split(",") if word] for part in (before, after))
    current = [each for each in now.parameters.values() if each.kind <= each.POSITIONAL_OR_KEYWORD]
    for old, new in zip(positional, current, strict=False):
        if not old.startswith("_") and old.rstrip("=") != new.name:
            return f"takes {new.name} in place of {old}"
    try:
        now.bind(*positional, **{word.rstrip("="): None for word in keywords})
        now.bind(
            *(word for word in positional if "=" not in word),
            **{word: None for word in keywords if "=" not in word},
        )
    except TypeError as error:
        return f"was ({recorded}): {error}"
    return None


def problems(line):
    """Yield (name, problem) for everything on a recorded line that no longer works."""
    path, *words = line.split()
    try:
        module = import_module(path)
    except ImportError as error:
        yield path, str(error)
        return
    owner = ""
    for word in words:
        name, is_call, recorded = word.removesuffix(")").partition("(")
        if not name.startswith("."):
            parent, owner, label = module, name, f"{path}:{name}"
        elif hasattr(module, owner):
            parent, name, label = getattr(module, owner), name[1:], f"{path}:{owner}{name}"
        else:
            continue
        if not hasattr(parent, name):
            if is_call or name not in getattr(parent, "__annotations__", ()):
                yield label, "is missing"
        elif is_call and (problem := call_problem(getattr(parent, name), recorded)):
            yield label, problem


if __name__ == "__main__":
    for found_module in public_modules():
        print(*record(*found_module))
