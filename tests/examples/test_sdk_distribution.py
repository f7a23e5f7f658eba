"""How the SDK is shipped, and the code in its README."""

import zipfile

import pytest
from hatchling.builders.wheel import WheelBuilder

from tests.examples.shell import ROOT, blocks


@pytest.mark.slow
def test_wheel_contains_the_sdk_and_never_requires_it_by_name(tmp_path):
    with zipfile.ZipFile(next(WheelBuilder(str(ROOT)).build(directory=str(tmp_path)))) as wheel:
        assert "usher_responder/runner.py" in wheel.namelist()
        (metadata,) = (name for name in wheel.namelist() if name.endswith("/METADATA"))
        assert b"Requires-Dist: usher" not in wheel.read(metadata)


async def test_readme_code_runs():
    names = {"__name__": "readme"}
    exec("\n".join(blocks((ROOT / "sdk/README.md").read_text(), "python")), names)
    await names["test_a_replica_is_promoted"]()
    assert names["fail_over"].undo is names["fail_over"].undo_completed is names["restore"]
