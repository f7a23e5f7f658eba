"""Validate the documents of a file or a build, with the values that they have when applied."""

import re
from collections.abc import Callable
from dataclasses import replace
from enum import Enum, auto
from functools import partial
from typing import Final, NamedTuple

from cli.manifests.objects import Manifest, nested_value
from cli.manifests.sources import Source
from cli.validation._embedded import as_chart_values
from cli.validation._placeholders import Placeholder, validate_around
from cli.validation._repository.variables import Variables
from cli.validation.admission import ValidationSettings, validate_manifest
from cli.validation.findings import DocumentReport, Severity
from cli.validation.reporting import report_unreadable
from cli.validation.run import _read_parts

_ENCRYPTED: Final = Placeholder(
    re.compile(r"ENC\[AES256_GCM,[^\]]*\]?"), "SOPS has encrypted this value", Severity.WARNING
)


class Role(Enum):
    """How a kustomization uses a file."""

    RESOURCE = auto()
    PATCH = auto()
    INPUT = auto()
    KUSTOMIZATION = auto()


class Checked(NamedTuple):
    """A document and its findings. ``manifest`` is None if it could not be parsed."""

    manifest: Manifest | None
    report: DocumentReport


class File:
    """A parsed file. Its findings depend on how it is used, and on the variables."""

    def __init__(
        self, source: Source, settings: ValidationSettings, *, is_only: bool, is_deployment: bool
    ) -> None:
        self.source = source
        self._settings = settings
        self._is_deployment = is_deployment
        self._parts, self._alone = _read_parts(source, settings, is_only=is_only)
        self._checked: dict[tuple[Role, Variables | None], list[Checked]] = {}

    @property
    def is_unparsable(self) -> bool:
        return any(not isinstance(each, Manifest) or each.value is None for each in self._parts)

    def checked(
        self, role: Role = Role.RESOURCE, variables: Variables | None = None
    ) -> list[Checked]:
        if variables is None and self._sets_fields(role):
            variables = Variables()  # A build would have them as they are written.
        if variables is not None and not self._has_variables():
            variables = None
        if (role, variables) not in self._checked:
            self._checked[role, variables] = self.checked_with(self._settings, role, variables)
        return self._checked[role, variables]

    def checked_with(
        self, settings: ValidationSettings, role: Role, variables: Variables | None
    ) -> list[Checked]:
        validate = partial(validate_manifest, terms=settings, alone=self._alone)
        if self._is_deployment:
            validate = partial(
                validate_as_applied, settings=settings, variables=variables, alone=self._alone
            )
        return [
            Checked(part, _validate_in_role(part, role, validate))
            if isinstance(part, Manifest)
            else Checked(None, report_unreadable(part))
            for part in self._parts
        ]

    def _sets_fields(self, role: Role) -> bool:
        """Whether Kustomize copies values from the file into objects."""
        if role != Role.INPUT:
            return role != Role.RESOURCE
        manifests = (each for each in self._parts if isinstance(each, Manifest))
        return any(each.name.api_version == "builtin" for each in manifests)

    def _has_variables(self) -> bool:
        return any("${" in str(each.value) for each in self._parts if isinstance(each, Manifest))


def validate_as_applied(
    manifest: Manifest,
    *,
    settings: ValidationSettings,
    variables: Variables | None,
    alone: bool = False,
) -> DocumentReport:
    """Substitute the known variables. The values that are still not final get a warning."""
    unknown = None
    if variables is not None:
        unknown = variables.unknown_in(manifest)
        settings = replace(settings, has_final_variables=unknown is None)
        manifest = variables.substitute(manifest)
    validate: Callable[[Manifest], DocumentReport]
    validate = partial(validate_manifest, terms=settings, alone=alone)
    if unknown is not None:
        validate = partial(validate_around, unknown, validate=validate)
    if nested_value(manifest.value, "sops", "mac") is None:
        return validate(manifest)
    decrypted = {key: value for key, value in manifest.value.items() if key != "sops"}
    return validate_around(_ENCRYPTED, replace(manifest, value=decrypted), validate)


def _validate_in_role(
    manifest: Manifest, role: Role, validate: Callable[[Manifest], DocumentReport]
) -> DocumentReport:
    """Validate a patch or an input also as chart values, because its kind may mean nothing."""
    if role not in (Role.PATCH, Role.INPUT) or not isinstance(manifest.value, dict):
        return validate(manifest)
    as_values = validate(replace(as_chart_values(manifest), problems=()))
    if role == Role.INPUT and not (manifest.name.api_version and "metadata" in manifest.value):
        return as_values
    report = validate(manifest)
    known = {(each.rule, each.message) for each in report.findings}
    errors = (each for each in as_values.findings if each.severity == Severity.ERROR)
    more = tuple(each for each in errors if (each.rule, each.message) not in known)
    return replace(report, findings=report.findings + more)
