"""Validate an object apart from the values that a tool replaces before it is applied."""

import copy
import json
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final, NamedTuple

from cli.manifests.objects import Manifest
from cli.validation import checks
from cli.validation.findings import DocumentReport, Finding, Severity
from cluster.files.positions import Step
from rules.pod import readable_annotation

_READABLE_ANNOTATION: Final = readable_annotation.RULE.name
_JSON_STRING: Final = r'"(?:[^"\\]|\\.)*"'
_VALID_PRIORITY: Final = 10000


class Placeholder(NamedTuple):
    """One syntax for values that are not final, and how to report such a value."""

    pattern: re.Pattern[str]
    reason: str
    severity: Severity

    def not_validated(self, finding: Finding) -> Finding:
        message = f"not validated: {self.reason}"
        return replace(finding, message=message, severity=self.severity, broken=False, type="")


VARIABLE: Final = r"(?<!\$)\$\{[A-Za-z_][^}]*\}"
_EXPRESSION: Final = r"\$?\{\{(?s:.*?)\}\}|\$\([^)]*\)|^[?*].*"
"""Go and Jinja templates, Kustomize's vars, and the wildcard patterns of policy engines."""
EXPRESSIONS: Final = Placeholder(re.compile(_EXPRESSION), "this value is a template", Severity.NOTE)
EXPRESSIONS_AND_VARIABLES: Final = EXPRESSIONS._replace(
    pattern=re.compile(f"{_EXPRESSION}|{VARIABLE}")
)


def validate_around(
    placeholder: Placeholder, manifest: Manifest, validate: Callable[[Manifest], DocumentReport]
) -> DocumentReport:
    """Validate a manifest, and excuse only the errors in values that hold a placeholder.

    An error that stops the decoding would hide all others. So its value is taken out, and the rest
    is validated again.
    """
    report = validate(manifest)
    excused: list[Finding] = []
    while step := _next_step(placeholder, manifest, report):
        finding, manifest = step
        excused.append(finding)
        report = validate(manifest)
    removed = [each.field for each in excused if each.rule == checks.FIELD_TYPES]
    findings = [placeholder.not_validated(each) for each in excused]
    for finding in report.findings:
        if _is_in_placeholder(placeholder, manifest, finding):
            findings.append(placeholder.not_validated(finding))
        elif not any(_follows_from_removal(finding, field) for field in removed):
            findings.append(finding)
    findings.sort(key=lambda finding: (finding.line, finding.column))
    return replace(report, findings=tuple(findings))


def with_stand_ins(placeholder: Placeholder, annotation: str) -> str | None:
    """Make a responder list readable by replacing the placeholders outside its JSON strings.

    Return None if it is unreadable even then.
    """

    def stand_in(match: re.Match[str]) -> str:
        if match["string"]:
            return match[0]
        before = annotation[: match.start()].rstrip()
        if not before:
            return "[]"
        if re.search(r'"priority"\s*:$', before):
            return str(_VALID_PRIORITY)
        if before.endswith(":"):
            return json.dumps(match[0])
        return json.dumps({"name": match[0], "priority": _VALID_PRIORITY})

    token = rf"(?P<string>{_JSON_STRING})|\d*(?:(?:{placeholder.pattern.pattern})\d*)+"
    text = re.sub(token, stand_in, annotation)
    try:
        json.loads(text)
    except (ValueError, RecursionError):
        return None
    return text


def _next_step(
    placeholder: Placeholder, manifest: Manifest, report: DocumentReport
) -> tuple[Finding, Manifest] | None:
    """Return an error of decoding that a placeholder causes, and the manifest without it."""
    for finding in report.findings:
        if finding.rule not in (checks.FIELD_TYPES, _READABLE_ANNOTATION):
            continue
        steps, text = _string_at(manifest.value, finding.field)
        if not placeholder.pattern.search(text):
            continue
        if finding.rule == checks.FIELD_TYPES:
            return finding, _with_value(manifest, steps, None)
        readable = with_stand_ins(placeholder, text)
        if readable not in (None, text):
            return finding, _with_value(manifest, steps, readable)
    return None


def _is_in_placeholder(placeholder: Placeholder, manifest: Manifest, finding: Finding) -> bool:
    """Whether a finding is an error that quotes a placeholder, or whose field holds one."""
    if finding.severity != Severity.ERROR:
        return False
    if finding.rule in (checks.JSON_VALUES, checks.KNOWN_FIELDS, _READABLE_ANNOTATION):
        return False
    _, text = _string_at(manifest.value, finding.field)
    return bool(placeholder.pattern.search(finding.message) or placeholder.pattern.search(text))


def _follows_from_removal(finding: Finding, removed_field: str) -> bool:
    """Whether a finding is about a value that was taken out, or about its direct parent."""
    parent = re.sub(r"(\.[^.]+|\[\d+\])$", "", removed_field)
    is_list_item = removed_field.endswith("]")
    is_below = not is_list_item and f"{finding.field}.".startswith(f"{removed_field}.")
    return is_below or finding.field == parent


def _with_value(manifest: Manifest, steps: tuple[Step, ...], new: str | None) -> Manifest:
    """Return a copy in which the value at ``steps`` is replaced, or removed if ``new`` is None."""
    value = parent = copy.deepcopy(manifest.value)
    for step in steps[:-1]:
        parent = parent[step]
    if new is None:
        del parent[steps[-1]]
    else:
        parent[steps[-1]] = new
    return replace(manifest, value=value)


def _string_at(value: Any, field: str) -> tuple[tuple[Step, ...], str]:
    """Return the steps to the string that a field path names, and that string or ""."""
    wanted = field.replace("[", ".").replace("]", "")
    for steps, text in _strings(value, ()):
        if steps and ".".join(map(str, steps)) == wanted:
            return steps, text
    return (), ""


def _strings(value: Any, steps: tuple[Step, ...]) -> Iterator[tuple[tuple[Step, ...], str]]:
    if isinstance(value, str):
        yield steps, value
    elif isinstance(value, dict | list):
        for step, item in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _strings(item, (*steps, step))
