"""Copies the dependencies of pyproject.toml into requirements/*.in.

Dependabot compiles a lock file again only if it has such an input file. Otherwise it changes single
pins, and misses the packages that their new versions need.
"""

import tomllib
from pathlib import Path
from typing import Final

from tools import ROOT

_HEADER: Final = "# Generated from pyproject.toml by `make lock`."


def input_files() -> dict[Path, str]:
    pyproject = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    project = pyproject["project"]
    groups = {
        **pyproject["dependency-groups"],
        "runtime": project["dependencies"],
        # The group of this name only refers to the extra.
        "dev": ["-r runtime.in", *project["optional-dependencies"]["dev"]],
    }
    return {
        ROOT / "requirements" / f"{name}.in": "\n".join([_HEADER, *lines, ""])
        for name, lines in groups.items()
    }


if __name__ == "__main__":
    for path, text in input_files().items():
        path.write_text(text, encoding="utf-8")
