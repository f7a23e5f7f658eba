"""The chart as it is published: it names its image, and tells Artifact Hub what is in it."""

import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import yaml

from cli.crd import definitions
from tools.release.sources import ROOT

PLATFORMS: Final = ("linux/amd64", "linux/arm64")
_REGISTRY: Final = re.compile(r'^(image:\n(?:  .*\n)*?  registry: )""$', re.MULTILINE)
_LOCAL_LINK: Final = re.compile(r"\[([^\]]+)\]\((?:\.\./)+[^)]*\)")
_ENTRY: Final = re.compile(r"^- (.*(?:\n  .*)*)", re.MULTILINE)


def prepare(folder: Path, version: str, notes: str, registry: str = "") -> Path:
    """Copy the chart into ``folder``, ready to be packaged; returns where it is.

    ``notes`` are the changelog's entries below headings of kinds; ``registry`` is where the image
    will be.
    """
    chart = folder / "usher"
    shutil.copytree(ROOT / "charts" / "usher", chart)
    values = chart / "values.yaml"
    text, count = _REGISTRY.subn(rf'\1"{registry}"', values.read_text(encoding="utf-8"))
    if count != 1:
        raise ValueError(f"{values.name}: must have one image.registry, which is empty")
    values.write_text(text, encoding="utf-8")
    readme = chart / "README.md"
    # There is no repository around a package.
    readme.write_text(_LOCAL_LINK.sub(r"\1", readme.read_text(encoding="utf-8")), encoding="utf-8")
    about = yaml.safe_load((chart / "Chart.yaml").read_bytes())
    about["annotations"] |= {
        f"artifacthub.io/{name}": yaml.safe_dump(value, sort_keys=False, allow_unicode=True)
        for name, value in _annotations(version, notes, registry)
    }
    (chart / "Chart.yaml").write_text(yaml.safe_dump(about, sort_keys=False), encoding="utf-8")
    return chart


def _annotations(version: str, notes: str, registry: str) -> Iterator[tuple[str, Any]]:
    yield "crds", [_definition(each["spec"]) for each in definitions()]
    yield "changes", list(_changes(notes))
    if registry:
        image = f"{registry}/usher:{version}"
        yield "images", [{"name": "usher", "image": image, "platforms": list(PLATFORMS)}]


def _definition(spec: dict[str, Any]) -> dict[str, str]:
    (version,) = spec["versions"]
    return {
        "kind": spec["names"]["kind"],
        "version": version["name"],
        "name": f"{spec['names']['plural']}.{spec['group']}",
        "displayName": spec["names"]["kind"],
        "description": version["schema"]["openAPIV3Schema"]["description"],
    }


def _changes(notes: str) -> Iterator[dict[str, str]]:
    for section in re.split(r"^### ", notes, flags=re.MULTILINE)[1:]:
        kind, _, entries = section.partition("\n")
        if kind.startswith(("Upgrade from", "Roll back to")):
            continue
        for entry in _ENTRY.findall(entries):
            yield {"kind": kind.strip().lower(), "description": " ".join(entry.split())}
