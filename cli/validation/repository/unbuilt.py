"""Tell the user which kustomizations were not built, and whether that matters."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator

from cli.validation.objects.mentions import has_mention
from cli.validation.objects.patch_targets import OWN_KINDS
from cli.validation.report.findings import Notice
from cli.validation.repository.files import parsable_manifests
from cli.validation.repository.kustomizations import Kustomization, Patch
from rules.text.texts import printable


class Unbuilt:
    def __init__(self) -> None:
        self._names: defaultdict[tuple[str, bool], dict[str, None]] = defaultdict(dict)
        self._components: list[str] = []
        self._unreadable: list[str] = []

    def add(self, name: str, reason: str, *, is_warning: bool) -> None:
        self._names[reason, is_warning][name] = None

    def add_unused_component(self, name: str) -> None:
        self._components.append(name)

    def add_unreadable(self, name: str) -> None:
        self._unreadable.append(name)

    def notices(self) -> Iterator[Notice]:
        for (reason, is_warning), names in self._names.items():
            message = f"not built, so patches were not applied: {', '.join(names)}: {reason}"
            yield Notice(printable(message), is_warning)
        if self._components:
            unused = ", ".join(self._components)
            yield Notice(f"not built, because nothing here uses these components: {unused}")
        if self._unreadable:
            paths = ", ".join(self._unreadable)
            yield Notice(f"not searched for overlays, because they could not be read: {paths}")


def has_own_object(text: str) -> bool:
    """Whether a resource file has an object of Usher's API."""
    manifests = parsable_manifests("resource", text) if has_mention(text) else ()
    return any(has_mention(each.name.api_version) for each in manifests)


def patches_usher(found: Kustomization, texts: Iterable[str]) -> bool:
    """Whether a kustomization patches Usher's objects or fields. ``texts`` are its files."""
    whole = "\n".join(texts)
    return any(_changes_usher(patch, whole) for patch in found.own_patches)


def _changes_usher(patch: Patch, whole: str) -> bool:
    if has_mention(patch.text) or patch.targets_usher or patch.kind in OWN_KINDS:
        return True
    return any(patch.may_change(kind) and re.search(rf"\b{kind}\b", whole) for kind in OWN_KINDS)
