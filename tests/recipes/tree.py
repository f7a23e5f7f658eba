"""A copy of the repository, on which the code blocks of a recipe are carried out in order.

| Block | Meaning |
|---|---|
| ``console`` | Run each line that starts with ``$``. |
| ``diff`` | Edit the file that the first line names as ``# path``. ``@@`` separates hunks. |
| any other | Write the file that the first line names as ``# path``. |
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
PRODUCT = (
    "rules",
    "drain",
    "cluster",
    "webhook",
    "controller",
    "certs",
    "cli",
    "sdk/usher_responder",
)
SLOW_TARGETS = ("docs", "kustomize")
"""The make targets that only the extended run follows."""
_BIN = Path(sys.executable).parent
_IGNORED = shutil.ignore_patterns(".git", ".venv", ".*cache", ".hypothesis", ".coverage*")
_OUTPUT_DIRECTORIES = ("build", "dist", "site")


def recipe_blocks(title):
    """Return the language and text of each code block in a section of README.md."""
    text = Path(__file__).with_name("README.md").read_text(encoding="utf-8")
    section = text.partition(f"\n## {title}\n")[2].partition("\n## ")[0]
    found = re.findall(r"^( *)```(\w+)\n(.*?)^\1```$", section, re.MULTILINE | re.DOTALL)
    assert found, f"README.md has no code under '## {title}'"
    return [
        (language, re.sub(f"^{indent}", "", code, flags=re.MULTILINE))
        for indent, language, code in found
    ]


class Tree:
    def __init__(self, directory):
        self.root = directory / "usher"
        shutil.copytree(ROOT, self.root, ignore=_ignore)

    def follow(self, title, *, skipped_targets=()):
        """Carry out the section ``title``, apart from the make targets in ``skipped_targets``."""
        for language, code in recipe_blocks(title):
            if language == "console":
                for line in re.findall(r"^\$ (.*)", code, re.MULTILINE):
                    self._run_line(line, skipped_targets)
                continue
            header, _, body = code.partition("\n")
            assert header.startswith("# "), f"the block must start with '# path': {header}"
            path = self.root / header.removeprefix("# ")
            if language == "diff":
                body = _patched(path.read_text(encoding="utf-8"), body)
            path.write_text(body, encoding="utf-8")

    def run(self, program, *arguments, check=True):
        """Run make or a program of the virtual environment in the copy, and return its output."""
        if program == "make":  # `setup` would install the copy into the virtual environment
            command = ["make", "--old-file=setup", f"BIN={_BIN}", *arguments]
        else:
            command = [_BIN / Path(program).name, *arguments]
        environment = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("PYTEST_", "COV", "MAKE"))
        }
        environment["PYTHONPATH"] = f"{self.root}{os.pathsep}{self.root / 'sdk'}"
        result = subprocess.run(
            command, cwd=self.root, env=environment, capture_output=True, text=True, check=False
        )
        output = result.stdout + result.stderr
        assert result.returncode == 0 or not check, f"{program} {shlex.join(arguments)}:\n{output}"
        return output

    def changed_product_files(self):
        """Return the product's Python files that are new or differ from the repository's."""
        files = (path for package in PRODUCT for path in (self.root / package).rglob("*.py"))
        names = (path.relative_to(self.root) for path in files)
        return sorted(
            str(name)
            for name in names
            if not (ROOT / name).exists()
            or (ROOT / name).read_bytes() != (self.root / name).read_bytes()
        )

    def lint(self):
        files = self.changed_product_files()
        self.run("ruff", "format", "--diff", *files)
        self.run("ruff", "check", *files)

    def check_types_and_layers(self):
        self.run("mypy", *self.changed_product_files())
        self.run("make", "layers")

    def _run_line(self, line, skipped_targets):
        program, *arguments = shlex.split(line, comments=True)
        if program == "make":
            arguments = [each for each in arguments if each not in skipped_targets]
        if arguments:
            self.run(program, *arguments)


def _ignore(directory, names):
    outputs = _OUTPUT_DIRECTORIES if Path(directory) == ROOT else ()
    return {*_IGNORED(directory, names), *outputs}


def _patched(text, diff):
    for hunk in re.split(r"^@@.*\n", diff, flags=re.MULTILINE):
        lines = hunk.splitlines()
        old = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("+"))
        new = "".join(f"{line[1:]}\n" for line in lines if not line.startswith("-"))
        assert text.count(old) == 1, f"the recipe's lines must occur once in the file:\n{old}"
        text = text.replace(old, new)
    return text
