"""Pictures of docs/ show what the code says, and are described to who can't see them."""

from pathlib import Path
from typing import Final

import pytest

from tests.examples.shell import ROOT
from tools.generate.pictures import pictures

DOCS: Final = ROOT / "docs"


@pytest.mark.parametrize("name", pictures())
def test_it_is_up_to_date(name: str) -> None:
    assert (DOCS / name).read_text(encoding="utf-8") == pictures()[name], "run 'make docs'"


@pytest.mark.parametrize("path", sorted(DOCS.glob("*.svg")), ids=lambda path: path.name)
def test_it_stands_on_a_page_and_fetches_nothing(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    assert "url(http" not in text
    assert "@import" not in text
    pages = [page.read_text(encoding="utf-8") for page in DOCS.glob("*.md")]
    assert any(f".]({path.name})" in page for page in pages)
