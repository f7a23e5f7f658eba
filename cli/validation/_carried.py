"""Validate what another tool takes from an object and applies, such as chart values."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from cli.manifests.objects import Manifest
from cli.validation import checks
from cli.validation._embedded import Annotation, Embedded, find_embedded
from cli.validation._placeholders import (
    EXPRESSIONS,
    EXPRESSIONS_AND_VARIABLES,
    Placeholder,
    validate_around,
    with_stand_ins,
)
from cli.validation.findings import DocumentReport, Finding, Severity
from cli.validation.reporting import field_finding
from cli.validation.responder_declarations import annotations_outside_pods
from rules.field import Path
from rules.texts import printable

_ValidateObject = Callable[[Manifest], DocumentReport]
_ValidateAnnotation = Callable[[Path, str], Iterable[Finding]]


def carried_findings(
    manifest: Manifest,
    *,
    validate_object: _ValidateObject,
    validate_annotation: _ValidateAnnotation,
    has_final_variables: bool,
) -> Iterator[Finding]:
    """Report the errors in carried values. A tool may render them, so placeholders are notes."""
    has_parameters = manifest.name.kind == "Template"  # OpenShift replaces them later.
    is_final = has_final_variables and not has_parameters
    placeholder = EXPRESSIONS if is_final else EXPRESSIONS_AND_VARIABLES
    for key in annotations_outside_pods(manifest, with_placeholders=True):
        annotation = Annotation(key.path, key.value)
        yield from _in_annotation(manifest, annotation, placeholder, validate_annotation)
    for found in find_embedded(manifest):
        if isinstance(found, Annotation):
            # An inline patch is applied later, by an object that may have variables of its own.
            own = EXPRESSIONS_AND_VARIABLES if found.is_in_string else placeholder
            yield from _in_annotation(manifest, found, own, validate_annotation)
        else:
            yield from _in_embedded(manifest, found, placeholder, validate_object)


def _in_annotation(
    outer: Manifest, annotation: Annotation, placeholder: Placeholder, validate: _ValidateAnnotation
) -> Iterator[Finding]:
    if not placeholder.pattern.search(annotation.text):
        yield from validate(annotation.path, annotation.text)
        return
    yield _not_validated(outer, annotation.path, placeholder.reason)
    if readable := with_stand_ins(placeholder, annotation.text):
        for finding in validate(annotation.path, readable):
            if not placeholder.pattern.search(finding.message):
                yield finding


def _in_embedded(
    outer: Manifest, embedded: Embedded, placeholder: Placeholder, validate: _ValidateObject
) -> Iterator[Finding]:
    if embedded.manifest is None:
        yield _not_validated(outer, embedded.path, "this value is not valid YAML")
        return
    for finding in validate_around(placeholder, embedded.manifest, validate).findings:
        path = embedded.path.child(finding.field) if finding.field else embedded.path
        position = outer.field_position(path)
        yield replace(finding, field=printable(path), line=position.line, column=position.column)


def _not_validated(manifest: Manifest, path: Path, reason: str) -> Finding:
    message = f"not validated: {reason}"
    rule = checks.EFFECTIVE_RESPONDERS
    return field_finding(manifest, rule, message, path, severity=Severity.NOTE)
