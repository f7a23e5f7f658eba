"""The pictures in docs/ match the code, and have text descriptions."""

import re
from pathlib import Path
from typing import Final

import pytest

from rules._hold.phases import Step, next_phase
from rules._hold.record import Phase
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


def test_hold_picture_has_an_arrow_for_every_transition_and_no_other() -> None:
    picture = (DOCS / "hold-phases.svg").read_text(encoding="utf-8")
    arrows = re.findall(r'data-from="(.*?)" data-to="(.*?)"', picture)
    drawn = [(source, target) for sources, target in arrows for source in sources.split()]
    transitions = {
        (source.name, target.name)
        for source in Phase
        for target in (next_phase(source, step) for step in Step)
        if target is not source
    }
    assert sorted(drawn) == sorted(transitions)
    assert all(f">{phase.value}</text>" in picture for phase in Phase if phase.value)
