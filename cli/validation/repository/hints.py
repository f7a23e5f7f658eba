"""Find the paths that scripts, templates and other tools may deploy. None of them is certain."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from cli.validation.repository.applications import Application, Reading, places_of
from cli.validation.repository.tree import Tree
from cli.validation.repository.variables import AS_WRITTEN, Variables

SCRIPT_ENDINGS: Final = (".sh", ".bash", ".mk", "Makefile", "justfile", "Jenkinsfile")
_WORD: Final = r"""["']?(?P<path>(?>\{\{.*?\}\}|<<.*?>>|\$\(.*?\)|[^\s"';|&)\]}]|(?<=\w)\})+)"""
_is_command = re.compile(r"\b(?:kubectl|oc)\s(?:.*\s)?(?:apply|create)\s").search
_ARGUMENT: Final = re.compile(
    r"\s(?P<flag>-[fk]|--filename|--kustomize|kustomize build|kustomize)[ =]+(?:-\S+ +)*" + _WORD
)
_PATH_FIELD: Final = re.compile(r"""\b(?:path|dir|subPath)["']?:[ ]*""" + _WORD)
_LIST_ITEM: Final = re.compile(r"^\s*- +" + _WORD + r"""["']?\s*$""", re.MULTILINE)
_REMOTE_BASE: Final = re.compile(
    r"""(?:(?<=\w)//|github\.com[/:][\w.-]+/[\w.-]+/+)(?P<path>[^\s"',?\]]+)"""
)
_OTHER_TOOLS: Final = (
    "skaffold/",
    "fleet.cattle.io/",
    "configsync.gke.io/",
    "fluxcd.controlplane.io/",
    "kappctrl.k14s.io/",
)


def may_have_hint(text: str) -> bool:
    return any(word in text for word in ("kubectl", "oc ", *_OTHER_TOOLS))


def find_hints(tree: Tree, file: Path, text: str) -> Iterator[Application]:
    """Yield what the kubectl commands in a file, or the objects of other tools, may deploy."""
    for line in text.replace("\\\n", " ").splitlines():
        if (
            ("apply" in line or "create" in line)
            and _is_command(line)
            and not line.lstrip().startswith("#")
        ):
            yield from _from_command(tree, file, line)
    if any(re.search(f"(?m)^apiVersion: *{re.escape(group)}", text) for group in _OTHER_TOOLS):
        yield from from_path_fields(tree, file, text)
        for item in _LIST_ITEM.finditer(text):
            yield from _may_deploy(tree, file, item["path"], Reading.FLUX)


def from_remote_bases(tree: Tree, file: Path, text: str) -> Iterator[Application]:
    """Yield what a kustomization's remote bases may deploy, as their URL may be this repository."""
    for found in _REMOTE_BASE.finditer(re.sub(r"#.*", "", text)):
        yield from _may_deploy(tree, file, found["path"], Reading.ARGO_CD)


def anything(tree: Tree, file: Path) -> Iterator[Application]:
    """Yield what a path that cannot be known may deploy."""
    return _may_deploy(tree, file, "*", Reading.ARGO_CD)


def from_path_fields(tree: Tree, file: Path, text: str) -> Iterator[Application]:
    """Yield what a file that cannot be read as objects, such as a chart template, may deploy."""
    for found in _PATH_FIELD.finditer(text):
        yield from _may_deploy(tree, file, found["path"], Reading.FLUX)


def _from_command(tree: Tree, file: Path, command: str) -> Iterator[Application]:
    # A further program in the pipe may replace placeholders.
    variables = AS_WRITTEN if command.count("|") <= 1 else None
    for found in _ARGUMENT.finditer(f" {command}"):
        path = found["path"]
        reading = Reading.ARGO_CD
        if found["flag"] in ("-f", "--filename"):
            is_recursive = re.search(r"\s(-R|--recursive)\b", command)
            reading = Reading.FILES_RECURSIVELY if is_recursive else Reading.FILES
        # Most scripts apply some file that a variable names, which says nothing about the others.
        if any(re.fullmatch(r"\w[\w.-]*", part) for part in path.split("/")):
            yield from _may_deploy(tree, file, path, reading, variables)


def _may_deploy(
    tree: Tree, file: Path, path: str, reading: Reading, variables: Variables | None = None
) -> Iterator[Application]:
    for place, _ in places_of(tree, path, is_from_root=False):
        yield Application(file, place, reading, is_certain=False, variables=variables)
