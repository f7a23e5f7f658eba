"""Substitute variables as Flux does after a build.

Source: github.com/fluxcd/pkg/kustomize, SubstituteVariables.
"""

import re
from dataclasses import dataclass, replace
from typing import Any, Final, Self

import yaml

from cli.manifests.objects import Manifest, nested_value, read_manifests
from cli.validation.objects.placeholders import VARIABLE, Placeholder

_DISABLED: Final = "kustomize.toolkit.fluxcd.io/substitute"
_REFERENCE: Final = re.compile(
    r"(?<!\$)\$\{(?P<name>[A-Za-z_]\w*)(?::?[-=](?P<default>[^${}]*))?\}"
)
"""A variable with an optional default. Other expressions, such as ``${a:0:2}``, stay unknown."""
_NAME: Final = re.compile(r"\$\{(\w+)")


@dataclass(frozen=True, slots=True)
class Variables:
    """What the object that deploys a file substitutes in it. By default, that is nothing."""

    is_active: bool = False
    values: tuple[tuple[str, str], ...] = ()
    has_sources: bool = False
    """Whether ConfigMaps or Secrets in the cluster define more variables."""
    inherited: frozenset[str] = frozenset()
    """The variables in the object's own patches that its parent takes from the cluster."""
    is_last_step: bool = True
    """False if something may still replace variables in the values that an object carries."""

    @classmethod
    def from_flux(cls, spec: Any, parent: Variables | None) -> Self:
        post_build = nested_value(spec, "postBuild")
        given = nested_value(post_build, "substitute")
        items = given.items() if isinstance(given, dict) else ()
        values = tuple((name, str(value).replace("\n", "")) for name, value in items)
        has_sources = bool(nested_value(post_build, "substituteFrom"))
        is_always = nested_value(post_build, "substituteStrategy") == "Always"
        inherited: list[str] = []
        if parent is not None and parent.has_sources:
            inherited = _NAME.findall(str([nested_value(spec, "patches"), given]))
        is_active = bool(values) or has_sources or is_always
        return cls(is_active, values, has_sources, frozenset(inherited))

    def applies_to(self, manifest: Manifest) -> bool:
        switches = (
            nested_value(manifest.value, "metadata", part, _DISABLED)
            for part in ("labels", "annotations")
        )
        return self.is_active and "disabled" not in switches

    def unknown_in(self, manifest: Manifest) -> Placeholder | None:
        """Describe the variables that remain after :meth:`substitute` but are replaced later."""
        if self.applies_to(manifest):
            pattern = VARIABLE
        elif self.inherited:
            pattern = rf"\$\{{(?:{'|'.join(sorted(self.inherited))})\b[^}}]*\}}"
        else:
            return None
        reason = "Flux substitutes a variable in this value"
        return Placeholder(re.compile(pattern), reason)

    def undefined_in(self, manifest: Manifest) -> list[str]:
        """Return the variables without a value. Flux drops or refuses them, by its version."""
        if self.has_sources or not self.applies_to(manifest):
            return []
        references = _REFERENCE.finditer(str(manifest.value))
        names = {each["name"] for each in references if each["default"] is None}
        return sorted(names - dict(self.values).keys() - self.inherited)

    def substitute(self, manifest: Manifest) -> Manifest:
        """Replace the variables whose values are known. The others, and those in keys, stay."""
        if not self.applies_to(manifest):
            return manifest
        return replace(manifest, value=self._in_value(manifest.value))

    def _in_value(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {key: self._in_value(item) for key, item in value.items()}
        if isinstance(value, list):
            return list(map(self._in_value, value))
        if not isinstance(value, str) or (text := _REFERENCE.sub(self._value_of, value)) == value:
            return value
        return _parse_value(text) if _is_unquoted(value) else text

    def _value_of(self, reference: re.Match[str]) -> str:
        values = dict(self.values)
        name = reference["name"]
        if name in self.inherited or (self.has_sources and name not in values):
            return reference[0]
        return values.get(name) or reference["default"] or ""


AS_WRITTEN: Final = Variables(is_last_step=False)
"""For what kubectl gets from a pipe or a script."""


def _is_unquoted(text: str) -> bool:
    """Flux substitutes in YAML that it has written itself, with quotes only where they must be."""
    return not yaml.safe_dump(text, allow_unicode=True).startswith(("'", '"'))


def _parse_value(text: str) -> Any:
    for part in read_manifests("value", f"value: {text}".encode(errors="replace")):
        if isinstance(part, Manifest):
            return nested_value(part.value, "value")
    return text
