"""Load the ``policies`` of a test case, and reject those that a cluster would not take."""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from cli.cases.deployments import Deployed, Deployments
from cli.cases.manifests import load_with_sources
from cli.manifests.boundary import repository_of
from cli.manifests.objects import Manifest, nested_value
from cli.terminal.exits import InputError
from cli.validation.objects.admission import ValidationSettings, report_malformed
from cli.validation.report.findings import DocumentReport, Severity
from cli.validation.repository.documents import validate_as_applied
from cli.validation.repository.files import is_in_chart_templates
from cli.validation.repository.kustomizations import Reader
from cli.validation.repository.policies.matching import (
    GivenPolicy,
    find_namespaces,
    find_policies,
    policy_model,
)
from cli.validation.repository.tree import kustomization_file
from rules.text.texts import printable


class Definition(NamedTuple):
    """A policy, as one overlay or application deploys it."""

    given: GivenPolicy
    deployed: Deployed
    unknown_fields: tuple[str, ...]
    """The fields whose values have a placeholder."""

    def is_omitted_for(self, workload: Deployed) -> bool:
        """A policy that its kustomization omits applies to samples, but to nothing deployed."""
        return bool(self.deployed.how_to_deploy) and workload.target is not None

    @property
    def names(self) -> set[str]:
        """A case can use the name in the file or in the build, with or without the kind."""
        written = self.deployed.written.name
        return {self.given.name, str(self.given), written.name, f"{written.kind}/{written.name}"}

    @property
    def written_spec(self) -> Any:
        return nested_value(self.deployed.written.value, "spec")


class PolicyFiles(NamedTuple):
    definitions: Sequence[Definition]
    unbuilt: Sequence[Deployed]
    """The policies that only a failed build could show."""
    namespaces: Sequence[Deployed]
    """The Namespaces in the same files."""


def load_policies(
    entries: Sequence[Any],
    field: str,
    folder: Path,
    settings: ValidationSettings,
    deployments: Deployments,
) -> PolicyFiles:
    """Read paths and inline objects, which the case file has at ``field``. Raises InputError."""
    definitions: list[Definition] = []
    unbuilt: list[Deployed] = []
    namespaces: list[Deployed] = []
    for index, entry in enumerate(entries):
        place = str(folder / entry) if isinstance(entry, str) else f"{field}[{index}]"
        objects = list(load_with_sources(entry, folder, nulls=False))
        for source, manifest in objects:
            if not policy_model(manifest):  # It may be a policy with a misspelled kind.
                _raise_for_error(report_malformed(manifest), source.name if source else "", place)
        wanted = [(source, each) for source, each in objects if _is_policy_or_namespace(each)]
        if not wanted:
            message = f"{place}: has no ResponderPolicy, ClusterResponderPolicy or Namespace"
            raise InputError(printable(message))
        for each in deployments.of(wanted):
            if not policy_model(each.manifest):
                namespaces.append(each)
            elif each.failure:
                unbuilt.append(each)
            else:
                definitions += _read_policy(_warn_if_omitted(each), place, settings)
    _check_conflicts(definitions, field)
    return PolicyFiles(definitions, unbuilt, namespaces)


def _is_policy_or_namespace(manifest: Manifest) -> bool:
    return bool(policy_model(manifest) or find_namespaces([manifest]))


def _warn_if_omitted(policy: Deployed) -> Deployed:
    """Warn if nothing deploys a policy that has a kustomization beside or above it."""
    if policy.path is None or policy.target is not None:
        return policy
    nearest = _omitting_kustomization(policy.path)
    if nearest is None:
        return policy
    file, resources = os.path.relpath(policy.path), f"the resources of {os.path.relpath(nearest)}"
    name = policy.written.name
    return policy._replace(
        warning=f"{name} protects nothing, because no build has {file}; check {resources}",
        how_to_deploy=f"add {file} to a build, for example to {resources}",
    )


def _omitting_kustomization(path: Path) -> Path | None:
    """Return the nearest kustomization of a file that is in no known build.

    Return None if the search for builds could have missed what deploys the file.
    """
    if is_in_chart_templates(path):
        return None
    if root := repository_of(path.parent):
        folders = (each for each in path.parents if each.is_relative_to(root))
        return next(filter(None, map(kustomization_file, folders)), None)
    # Outside a repository, the builds that use a Component are unknown.
    beside = kustomization_file(path.parent)
    return beside if beside and path not in Reader().read(beside).resources else None


def _read_policy(policy: Deployed, place: str, settings: ValidationSettings) -> list[Definition]:
    """A placeholder is no error, unless it is known to be deployed as it is."""
    variables = policy.target.variables if policy.target else None
    report = validate_as_applied(policy.manifest, settings=settings, variables=variables)
    file = printable(os.path.relpath(policy.path)) if policy.path else ""
    if policy.build:  # A build has no lines that a user could open.
        file, place = "", f"{file} (in the build of {printable(policy.build)})"
    _raise_for_error(report, file, place)
    found = list(find_policies([policy.placed], settings.namespace))
    unknown = [each for each in report.findings if each.unchecked and each.field]
    if unknown and not found:
        raise InputError(f"{file or place}: {unknown[0].text} ({report.object})")
    fields = tuple(dict.fromkeys(each.field for each in unknown if each.field.startswith("spec")))
    return [Definition(each, policy, fields) for each in found]


def _raise_for_error(report: DocumentReport, file: str, place: str) -> None:
    """Name the line in ``file``, or else only ``place``."""
    for finding in report.findings:
        if finding.severity == Severity.ERROR and finding.suppressed is None:
            where = f"{file}:{finding.line}" if file else place
            raise InputError(f"{where}: {finding.text} ({report.object})")


def _check_conflicts(definitions: Sequence[Definition], field: str) -> None:
    """Only overlays and variables may give a policy several versions."""
    seen: dict[tuple[str | None, str], Definition] = {}
    for each in definitions:
        first = seen.setdefault((each.given.namespace, each.given.name), each)
        is_same = each.given.policy.spec == first.given.policy.spec
        if not is_same and each.written_spec != first.written_spec:
            message = f"{each.given} is defined in two ways; give those of one cluster"
            raise InputError(f"{field}: {message}")
