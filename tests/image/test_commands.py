"""The files that the Dockerfile's first stage builds, in a folder instead of a container.

Only the paths differ from the real build. ``tests/nodes`` builds and runs the image itself.
"""

import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Final

import pytest

from tests.image.dockerfile import ROOT, Stage, read
from tools.binaries.network import download_environment

pytestmark = pytest.mark.slow

BUILD: Final[Stage] = read()[0]
_BASE: Final = Path(sys._base_executable)  # type: ignore[attr-defined]
_EPOCH: Final = 1_700_000_000


class Image:
    """The file system that the first stage leaves behind, below ``root``."""

    def __init__(self, root: Path, sources: Path) -> None:
        self.root = root
        self.sources = sources
        self.tree = root / "opt" / "usher"
        # A stand-in for the base image: a private Python with pip.
        subprocess.run([_BASE, "-m", "venv", "--symlinks", root / "usr"], check=True)
        (root / "tmp").mkdir()
        (root / "opt").mkdir()

    def build(self) -> None:
        """Run every instruction of the stage that builds."""
        source = self.root / "src"
        source.mkdir()
        # The tests' Python environment variables do not apply in the image.
        environment = {
            k: v for k, v in download_environment().items() if not k.startswith("PYTHON")
        }
        environment |= {"PATH": f"{self.root}/usr/bin:{os.environ['PATH']}"}
        environment |= {"SOURCE_DATE_EPOCH": str(_EPOCH)}
        for instruction in BUILD.instructions:
            if instruction.name == "COPY":
                *paths, target = instruction.words
                for path in paths:
                    _copy(self.sources / path, source / target)
            elif instruction.name == "RUN":
                script = self._moved(instruction.value)
                subprocess.run(["sh", "-euc", script], cwd=source, env=environment, check=True)

    def _moved(self, script: str) -> str:
        root = str(self.root)
        for old, new in (
            ("/opt/usher", str(self.tree)),
            ("/tmp/wheels", f"{root}/tmp/wheels"),
        ):
            script = re.sub(rf"(?<![\w/]){re.escape(old)}", new, script)
        return script


def _copy(path: Path, target: Path) -> None:
    if path.is_dir():
        shutil.copytree(path, target, ignore=shutil.ignore_patterns("__pycache__"))
    else:
        target.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, target)


def _bytes(tree: Path) -> dict[str, str]:
    """Path → what is there: a link's target, or a file's hash."""
    return {
        str(path.relative_to(tree)): str(path.readlink())
        if path.is_symlink()
        else hashlib.sha256(path.read_bytes()).hexdigest()
        for path in sorted(tree.rglob("*"))
        if path.is_symlink() or path.is_file()
    }


@pytest.fixture(scope="module")
def sources(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """What .dockerignore lets through, as it is now: the working tree may change meanwhile."""
    sources = tmp_path_factory.mktemp("sources")
    for copy in BUILD.all("COPY"):
        for path in copy.words[:-1]:
            _copy(
                ROOT / path, sources / path if (ROOT / path).is_dir() else (sources / path).parent
            )
    return sources


@pytest.fixture(scope="module")
def image(tmp_path_factory: pytest.TempPathFactory, sources: Path) -> Image:
    image = Image(tmp_path_factory.mktemp("image"), sources)
    image.build()
    return image


def test_image_contains_no_build_or_test_tools(image: Image) -> None:
    programs = {path.name for path in (image.tree / "bin").iterdir() if path.is_file()}
    assert {name for name in programs if not name.startswith("python")} == {"usher"}
    site = next(image.tree.glob("lib/python3*/site-packages"))
    for tool in ("pip", "setuptools", "hatchling", "pytest", "mkdocs"):
        assert not (site / tool).exists()


def test_every_file_has_the_source_date_epoch_as_mtime(image: Image) -> None:
    times = {path.lstat().st_mtime for path in image.tree.rglob("*")}
    assert times == {_EPOCH}


def test_every_module_is_precompiled(image: Image) -> None:
    for module in image.tree.rglob("site-packages/**/*.py"):
        cached = module.parent / "__pycache__" / f"{module.stem}.{sys.implementation.cache_tag}.pyc"
        assert cached.exists(), module


@pytest.mark.exhaustive
def test_build_is_reproducible(image: Image) -> None:
    before = _bytes(image.tree)
    image.root.rename(image.root.with_name("first"))
    try:
        # Build at the same path, because it appears in shebang lines and in bytecode.
        second = Image(image.root, image.sources)
        second.build()
        after = _bytes(second.tree)
    finally:
        shutil.rmtree(image.root, ignore_errors=True)
        image.root.with_name("first").rename(image.root)
    assert after == before
