"""What a package index shows and ships of the two Python distributions."""

import re
import tarfile
import zipfile

import pytest
from hatchling.builders.sdist import SdistBuilder
from hatchling.builders.wheel import WheelBuilder

from tools import ROOT

_LINK_TARGET = re.compile(
    r"""(?:\]\(|^\[[^\]]+\]: *|\b(?:href|src)=["'])([^\s)"']+)""", re.MULTILINE
)


@pytest.mark.parametrize("project", [".", "sdk"])
def test_description_has_no_relative_link(project):
    description = WheelBuilder(str(ROOT / project)).metadata.core.readme
    assert "lifecycle.k8s.io" in description
    targets = _LINK_TARGET.findall(description)
    assert [target for target in targets if not target.startswith(("https://", "#"))] == []


def test_sdk_wheel_and_sdist_contain_the_license(tmp_path):
    expected = (ROOT / "LICENSE").read_bytes()
    with zipfile.ZipFile(_build_sdk(WheelBuilder, tmp_path)) as wheel:
        (name,) = (name for name in wheel.namelist() if name.endswith("/licenses/LICENSE"))
        assert wheel.read(name) == expected
    with tarfile.open(_build_sdk(SdistBuilder, tmp_path)) as sdist:
        (name,) = (name for name in sdist.getnames() if name.endswith("/LICENSE"))
        assert sdist.extractfile(name).read() == expected


def _build_sdk(builder, folder):
    return next(builder(str(ROOT / "sdk")).build(directory=str(folder)))
