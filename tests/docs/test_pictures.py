"""The pictures in docs/ match the code, and have text descriptions."""

import re
from html import unescape
from pathlib import Path
from typing import Final

import pytest

from tests.examples.shell import ROOT
from tools.generate.pictures import pictures

DOCS: Final = ROOT / "docs"


@pytest.mark.parametrize("name", pictures())
def test_generated_picture_is_up_to_date(name: str) -> None:
    assert (DOCS / name).read_text(encoding="utf-8") == pictures()[name], "run 'make docs'"


@pytest.mark.parametrize("path", sorted(DOCS.glob("*.svg")), ids=lambda path: path.name)
def test_picture_is_used_on_a_page_and_loads_no_external_resource(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    assert "url(http" not in text
    assert "@import" not in text
    pages = [page.read_text(encoding="utf-8") for page in DOCS.glob("*.md")]
    assert any(f".]({path.name})" in page for page in pages)


def test_each_workload_in_the_picture_of_usher_check_has_its_protection_on_its_own_row() -> None:
    lines = unescape((DOCS / "check.svg").read_text(encoding="utf-8")).replace("\xa0", " ")
    last_cells = re.findall(r" held +\d\S*?(?: +([^<]*))?</text>", lines)
    assert last_cells
    assert all(last_cells)
