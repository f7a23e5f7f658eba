"""What the site has beside docs/: the list of decisions, and pages that live elsewhere.

MkDocs calls these functions by their names (``hooks`` in mkdocs.yml).
"""

import re
from pathlib import Path
from typing import Any, Final

from markdown import Extension, Markdown
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

_ROOT: Final = Path(__file__).parents[2]
_EXAMPLES: Final = _ROOT / "examples"
_PLACES: Final = {
    "../examples/": "examples/",
    "../sdk/README.md": "sdk.md",
    "sdk/README.md": "sdk.md",
    "../CHANGELOG.md": "changelog.md",
    "CHANGELOG.md": "changelog.md",
    "../CONTRIBUTING.md": "contributing.md",
    "CONTRIBUTING.md": "contributing.md",
    "../RELEASING.md": "releasing.md",
    "RELEASING.md": "releasing.md",
    "charts/usher/README.md": "values.md",
    "../../docs/": "",
    "docs/": "",
    "../usher)": "values.md)",
    "../kustomize)": "kustomize.md)",
    "../charts/kustomize)": "kustomize.md)",
    "../charts/usher)": "values.md)",
    "adr/)": "decisions.md)",
}
"""How links in docs/ begin → where that is in the site."""
_ELSEWHERE: Final = {
    "index.md": "README.md",
    "changelog.md": "CHANGELOG.md",
    "contributing.md": "CONTRIBUTING.md",
    "releasing.md": "RELEASING.md",
    "sdk.md": "sdk/README.md",
    "values.md": "charts/usher/README.md",
    "kustomize.md": "charts/kustomize/README.md",
}
"""Page → the file that it is."""
_UNPUBLISHED_LINK: Final = re.compile(
    r"\[([^]]+)\]\((?:rules/|controller/|LICENSE|examples/README)[^)]*\)"
)
"""A link of the README to a file that the site lacks, such as source code."""
_NAME: Final = re.compile(r"(?<=<td><code>)[\w.\[\]]+(?=</code>)")
"""A metric, a field or a value at the beginning of a cell."""
_TITLE: Final = re.compile(r"^# (.*)", re.MULTILINE)


class _Nesting(Extension):
    """Lists nest by two spaces, as repositories show them; by itself Markdown wants four."""

    def extendMarkdown(self, md: Markdown) -> None:  # noqa: N802 - its name
        md.tab_length = 2
        for name in ("indent", "code", "olist", "ulist"):
            processor = md.parser.blockprocessors[name]
            # They have taken note of the old length already.
            type(processor).__init__(processor, md.parser)


def on_config(config: MkDocsConfig) -> MkDocsConfig:
    """Read Markdown as repositories do."""
    config.markdown_extensions.append(_Nesting())  # type: ignore[arg-type]
    return config


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add pages and files that live elsewhere."""
    pages = {name: (_ROOT / path).read_text(encoding="utf-8") for name, path in _ELSEWHERE.items()}
    pages["index.md"] = _UNPUBLISHED_LINK.sub(r"\1", pages["index.md"])
    pages["decisions.md"] = _decisions(files)
    for name, content in pages.items():
        files.append(File.generated(config, name, content=content))
    for path in sorted(_EXAMPLES.rglob("*")):
        if path.is_file() and path.name != "__init__.py" and path.suffix not in {".pyc", ".md"}:
            uri = path.relative_to(_ROOT).as_posix()
            files.append(File.generated(config, uri, abs_src_path=str(path)))
    return files


def on_page_markdown(markdown: str, **_: Any) -> str:
    """Lead links to where things are in the site."""
    for place, page in _PLACES.items():
        markdown = markdown.replace(f"]({place}", f"]({page}")
    return markdown


def on_page_content(html: str, **_: Any) -> str:
    """Let long names in tables break between their words."""
    return _NAME.sub(lambda name: re.sub(r"([._])(?=\w)", r"\1<wbr>", name[0]), html)


def _decisions(files: Files) -> str:
    pages = sorted(files.documentation_pages(), key=lambda file: file.src_uri)
    titles = (
        f"- [{title[1]}]({file.src_uri})"
        for file in pages
        if re.match(r"adr/\d", file.src_uri) and (title := _TITLE.search(file.content_string))
    )
    return "\n".join(["# Design decisions", "", *titles, ""])
