"""Every link into the manual leads to a page and a heading, also from messages and the chart."""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from markdown.extensions.toc import slugify

from tests.examples.shell import ROOT

_FOLDERS = (
    "certs charts cli cluster controller docs examples rules sdk tools webhook "
    "tests/gate/model tests/recipes tests/sweep tests/tenant_sweep"
)
_SUFFIXES = {".md", ".py", ".yaml", ".json", ".tpl", ".txt"}
_MARKDOWN_LINK = re.compile(r"\]\(([\w./-]*)(?:#([^)\s]+))?\)")
_MENTION = re.compile(r"(?<![\w/])(docs/[\w/-]+\.md)(?:#([\w-]+))?")
_CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.DOTALL | re.MULTILINE)


def _files() -> Iterator[Path]:
    yield from ROOT.glob("*.md")
    yield from (ROOT / "tests/README.md", ROOT / "tests/compat/README.md")
    for folder in _FOLDERS.split():
        for path in (ROOT / folder).rglob("*"):
            if path.suffix in _SUFFIXES and path.is_file():
                yield path


@cache
def _anchors(page: Path) -> set[str]:
    text = _CODE_BLOCK.sub("", page.read_text(encoding="utf-8"))
    return {slugify(title, "-") for title in re.findall(r"^#+ (.+)", text, re.MULTILINE)}


def _links(path: Path) -> Iterator[tuple[Path, str]]:
    """Yield the target and the anchor of each link, and of each mention such as docs/surge.md."""
    text = path.read_text(encoding="utf-8")
    for name, anchor in _MENTION.findall(text):
        yield ROOT / name, anchor
    if path.suffix == ".md":
        for name, anchor in _MARKDOWN_LINK.findall(_CODE_BLOCK.sub("", text)):
            yield (path.parent / name if name else path), anchor


def test_links_and_mentions_lead_to_existing_pages_and_headings():
    links = [(path, target, anchor) for path in _files() for target, anchor in _links(path)]
    assert {path.suffix for path, _, anchor in links if anchor} >= {".md", ".py", ".yaml"}
    broken = [
        f"{path.relative_to(ROOT)}: {target.name}#{anchor}"
        for path, target, anchor in links
        if not target.exists() or (anchor and anchor not in _anchors(target))
    ]
    assert broken == []
