"""Validate what another tool takes from an object and applies, such as chart values."""

import json
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from cli.manifests.objects import Manifest
from cli.validation.objects.embedded import (
    Embedded,
    Misspelled,
    Responders,
    Steps,
    Unknown,
    find_embedded,
)
from cli.validation.objects.mentions import lines_with_mentions, numbered, unchecked
from cli.validation.objects.misspellings import typo_message
from cli.validation.objects.placeholders import (
    ANY_PLACEHOLDER,
    EXPRESSIONS,
    Placeholder,
    validate_around,
)
from cli.validation.objects.responder_declarations import FIELD, NATIVE
from cli.validation.report import checks
from cli.validation.report.findings import DocumentReport, Finding, Severity
from cli.validation.report.reporting import field_finding
from cluster.files.documents import Document
from cluster.files.positions import json_positions
from rules.field import Path
from rules.model.api import RESPONDERS_ANNOTATION
from rules.pod.responder_lists import annotation_path
from rules.text.texts import printable

LIST_ROOT: Final = Path("template")
"""Where a responder list is put to be validated as that of a pod template."""
type _Validate = Callable[[Manifest], DocumentReport]
_WITHHELD: Final = "the details are not shown, because they could quote the Secret's value"


def carried_placeholder(manifest: Manifest, *, has_final_variables: bool) -> Placeholder:
    """Return what a tool may still replace in the values that an object carries."""
    has_parameters = manifest.name.kind == "Template"  # OpenShift replaces them later.
    return EXPRESSIONS if has_final_variables and not has_parameters else ANY_PLACEHOLDER


def carried_reports(
    manifest: Manifest,
    judged: Collection[Steps],
    placeholder: Placeholder,
    *,
    ineffective: Severity,
    validate_object: _Validate,
    validate_responders: _Validate,
) -> Iterator[DocumentReport]:
    """Yield a report for each mention outside the fields that are already ``judged``.

    ``validate_responders`` gets a pod template at LIST_ROOT that has only a responder list.
    """
    for found in find_embedded(manifest, judged):
        if isinstance(found, Unknown):
            yield DocumentReport(1, skipped=True, findings=tuple(_unknown(manifest, found)))
        elif isinstance(found, Misspelled):
            message = typo_message(RESPONDERS_ANNOTATION)
            typo = field_finding(
                manifest, checks.KNOWN_FIELDS, message, found.path, severity=ineffective
            )
            yield DocumentReport(1, skipped=True, findings=(typo,))
        elif isinstance(found, Embedded):
            report = validate_around(placeholder, found.manifest, validate_object)
            yield _moved(report, manifest, "", found.path)
        else:
            # An inline patch is applied later, by an object that may have variables of its own.
            own = ANY_PLACEHOLDER if found.is_in_string else placeholder
            pod, field = _as_pod(found)
            yield _moved(
                validate_around(own, pod, validate_responders), manifest, field, found.path
            )


def _as_pod(responders: Responders) -> tuple[Manifest, str]:
    """Return a pod with these responders, and the field that holds them."""
    pod: object = {"spec": {FIELD: responders.value}}
    field = LIST_ROOT.child(NATIVE)
    if isinstance(responders.value, str):
        pod = {"metadata": {"annotations": {RESPONDERS_ANNOTATION: responders.value}}}
        field = annotation_path(LIST_ROOT)
    value = {str(LIST_ROOT): pod}
    positions = partial(json_positions, json.dumps(value))
    return Manifest(Document(1, value, positions), value, ()), field


def _moved(report: DocumentReport, outer: Manifest, field: str, path: Path) -> DocumentReport:
    """Move the findings at ``field`` of a carried value to its ``path`` in the outer object."""
    findings, is_secret = [], outer.name.kind == "Secret"
    for finding in report.findings:
        if field:
            moved = Path(path + finding.field.partition(field)[2])
        else:
            moved = path.child(finding.field) if finding.field else path
        at = outer.field_position(moved)
        placed = replace(finding, field=printable(moved), line=at.line, column=at.column)
        may_quote_secret = is_secret and not finding.unchecked
        findings.append(replace(placed, message=_WITHHELD) if may_quote_secret else placed)
    return replace(report, findings=tuple(findings))


def _unknown(manifest: Manifest, found: Unknown) -> Iterator[Finding]:
    position = manifest.field_position(found.path)
    block = numbered(position.text or "", position.text_line)
    for line in list(lines_with_mentions(block, is_yaml=False)) or [position.line]:
        column = position.column if line == position.line else 1
        yield unchecked(found.reason, line, column, found.path)
