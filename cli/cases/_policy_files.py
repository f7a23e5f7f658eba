"""Load the ``policies`` of a test case, and reject those that a cluster would not take."""

from collections.abc import Iterator, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

from cli.cases._manifests import load_with_sources
from cli.exits import InputError
from cli.manifests.objects import Manifest
from cli.validation._policies.matching import (
    GivenPolicy,
    PolicySet,
    find_namespaces,
    find_policies,
    policy_model,
)
from cli.validation.admission import ValidationSettings, report_malformed, validate_manifest
from cli.validation.findings import Severity
from rules._text.texts import printable


class PolicyFiles(NamedTuple):
    policies: PolicySet
    namespaces: dict[str, list[Any]]
    """The labels of the Namespaces in the same files."""


def load_policies(
    entries: Sequence[Any], field: str, folder: Path, default_namespace: str, now: datetime
) -> PolicyFiles:
    """Read paths and inline objects, which the case file has at ``field``. Raises InputError."""
    settings = ValidationSettings(now=now, namespace=default_namespace)
    manifests: list[Manifest] = []
    for index, entry in enumerate(entries):
        place = str(folder / entry) if isinstance(entry, str) else f"{field}[{index}]"
        found = list(_valid_manifests(entry, place, folder, settings))
        if not (any(map(policy_model, found)) or find_namespaces(found)):
            message = f"{place}: has no ResponderPolicy, ClusterResponderPolicy or Namespace"
            raise InputError(printable(message))
        manifests += found
    policies: dict[tuple[str | None, str], GivenPolicy] = {}
    for each in find_policies(manifests, default_namespace):
        if policies.setdefault((each.namespace, each.name), each).policy.spec != each.policy.spec:
            raise InputError(f"{field}: {each} is defined in two ways; give those of one cluster")
    return PolicyFiles(PolicySet(policies.values()), find_namespaces(manifests))


def _valid_manifests(
    entry: Any, place: str, folder: Path, settings: ValidationSettings
) -> Iterator[Manifest]:
    for source, manifest in load_with_sources(entry, folder, nulls=False):
        if policy_model(manifest):
            report = validate_manifest(manifest, settings, alone=False)
        else:  # It may be a policy with a misspelled kind.
            report = report_malformed(manifest)
        for finding in report.findings:
            if finding.severity == Severity.ERROR and finding.suppressed is None:
                where = f"{source.name}:{finding.line}" if source else place
                raise InputError(f"{where}: {finding.text} ({report.object})")
        yield manifest
