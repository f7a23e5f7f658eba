"""Recognize unparsable files that are never applied, such as templates and JSON with comments."""

import re
from pathlib import Path
from typing import Final

from cli.manifests.objects import Manifest, read_manifests
from cli.validation._embedded import mentions_usher
from cli.validation._repository.files import is_chart_template, read_text
from cli.validation._repository.tree import kustomization_file

_OBJECT: Final = re.compile(r"""(^|[{,])[ \t"']*(apiVersion|kind)["']?\s*:""", re.MULTILINE)
_TEMPLATE: Final = re.compile(r"\{[{%]")


def is_unparsable_and_unused(path: Path) -> bool:
    """Whether to leave out a file that is in a directory and that no kustomization lists."""
    text = read_text(path)
    # A search finds a chart's templates only if the user names their directory.
    if text is None or mentions_usher(text) or is_chart_template(path):
        return False
    is_manifest = _OBJECT.search(text) and not _TEMPLATE.search(text)
    if is_manifest and kustomization_file(path.parent) is None:
        return False
    return any(
        not isinstance(part, Manifest) or part.value is None
        for part in read_manifests(path.name, text.encode())
    )
