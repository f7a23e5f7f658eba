"""Find the directories that Flux and Argo CD deploy, and what they add to them."""

import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

from cli.manifests.objects import Manifest, nested_value, read_manifests
from cli.validation._repository.files import read_text, real_path, repository_root

_FLUX: Final = ("kustomize.toolkit.fluxcd.io", "Kustomization")
_ARGO_CD: Final = ("argoproj.io", "Application")
_MAY_HAVE_APPLICATION: Final = re.compile(r"kustomize\.toolkit\.fluxcd\.io/v|argoproj\.io/v")


class Application(NamedTuple):
    """A Flux Kustomization, or one source of an Argo CD Application."""

    file: Path
    directory: Path
    components: list[str]
    """Relative to ``directory``."""
    patches: list[Any]


def find_applications(files: Iterable[Path]) -> Iterator[Application]:
    for file in files:
        text = read_text(file) or ""
        if not _MAY_HAVE_APPLICATION.search(text):
            continue
        for part in read_manifests(file.name, text.encode()):
            if isinstance(part, Manifest):
                yield from _applications(file, part)


def _applications(file: Path, manifest: Manifest) -> Iterator[Application]:
    kind = (manifest.group_version[0], manifest.name.kind)
    spec = nested_value(manifest.value, "spec")
    if kind == _FLUX:
        sources = [spec]
    elif kind == _ARGO_CD:
        sources = [nested_value(spec, "source"), *_list(spec, "sources")]
    else:
        return
    for source in sources:
        path = nested_value(source, "path")
        if isinstance(path, str) and "\0" not in path:
            options = source if kind == _FLUX else nested_value(source, "kustomize")
            yield Application(
                file,
                real_path(repository_root(file.parent) / path.lstrip("/")),
                [each for each in _list(options, "components") if isinstance(each, str)],
                _list(options, "patches"),
            )


def _list(mapping: Any, key: str) -> list[Any]:
    value = nested_value(mapping, key)
    return value if isinstance(value, list) else []
