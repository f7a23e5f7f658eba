"""The pins have the form that Dependabot reads. Dependabot itself does not run here."""

import re
from fnmatch import fnmatch

import pytest
import yaml

from tests.image.dockerfile import read
from tools import ROOT
from tools.generate.requirements import input_files

CONFIGURATION = yaml.safe_load((ROOT / ".github/dependabot.yml").read_bytes())
UPDATES = {each["package-ecosystem"]: each for each in CONFIGURATION["updates"]}


def test_images_actions_and_requirements_are_updated():
    assert UPDATES.keys() == {"docker", "github-actions", "uv"}


def test_each_base_image_is_written_out_in_a_from_line():
    """Dependabot expands no build argument."""
    written = re.findall(r"^FROM (\S+@sha256:\w+)", (ROOT / "Dockerfile").read_text(), re.MULTILINE)
    assert set(written) == {stage.base for stage in read()}


def test_only_the_build_image_is_held_to_its_minor_version():
    (ignored,) = UPDATES["docker"]["ignore"]
    names = [stage.base.partition("/")[2].partition(":")[0] for stage in read()]
    assert [fnmatch(name, ignored["dependency-name"]) for name in names] == [True, True, False]


@pytest.mark.parametrize(
    "lock", sorted(ROOT.glob("requirements/*.txt")), ids=lambda path: path.stem
)
def test_lock_file_can_be_compiled_again(lock):
    """Dependabot takes uv's flags from the header, and skips a file of more than 500 kB."""
    source = lock.with_suffix(".in")
    assert source.read_text() == input_files()[source], "run `make lock`"
    command = lock.read_text().splitlines()[1]
    for flag in ("--universal", "--python-version 3.15", "--no-strip-extras"):
        assert flag in command
    assert "://" not in command
    assert lock.stat().st_size <= 500_000
