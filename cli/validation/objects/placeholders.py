"""Recognize placeholders, and validate an object apart from the values that hold one."""

import copy
import json
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial, reduce
from operator import getitem
from typing import Any, Final, NamedTuple

from cli.manifests.objects import Manifest, read_manifests
from cli.validation.objects.mentions import concerns_usher
from cli.validation.report import checks
from cli.validation.report.findings import DocumentReport, Finding, Severity
from cluster.files.positions import Step
from rules.field import ErrorType
from rules.pod import readable_annotation

_READABLE_ANNOTATION: Final = readable_annotation.RULE.name
_JSON_STRING: Final = r'"(?:[^"\\]|\\.)*"'
_VALID_PRIORITY: Final = 10000


class Placeholder(NamedTuple):
    """The syntax of values that are not final, and the reason to report for them."""

    pattern: re.Pattern[str]
    reason: str
    can_be_syntax: bool = False
    """Whether it can also stand for JSON's own punctuation, such as the comma of a loop."""

    def unchecked(self, finding: Finding) -> Finding:
        message = f"unchecked: {self.reason}"
        return replace(
            finding, message=message, severity=Severity.NOTE, broken=False, type="", unchecked=True
        )


# No valid name, label, duration or time has a bracket, a dollar sign or a percent sign. So text
# between such delimiters is a placeholder, whichever tool they belong to.
_TEXT: Final = r"(?s:(?!\{\{|\{%|\{#|<%).)*?"
_EXPRESSION: Final = "|".join(
    (
        rf"\$?\{{\{{(?!\{{){_TEXT}\}}\}}",
        rf"\{{[%#]{_TEXT}[%#]\}}",
        rf"<%{_TEXT}%>",
        r"<<[^<>\n]+>>",
        r"\(\([^()\n].{0,200}?\)\)",
        r'\[\[(?![\[\]{"]).{1,200}?\]\]',
        r"\$\([^)\n]{0,200}\)",
        r"\$\{\w+[.(\[][^}\n]{0,200}\}",
    )
)
"""Templates, which a controller may still render when the object is in the cluster."""
VARIABLE: Final = r"(?<!\$)\$\{[A-Za-z_][^}]*\}"
_MARKER: Final = (
    r"(?<!\$)[$%#]\{[^}\n]{0,200}\}#?"
    r"|(?<!\$)\$[A-Za-z_]\w*"
    r"|\{\w+\}"
    r"|<\w[\w:/#.| -]*>"
    r"|@@?\w+@@?|%%?\w+%%?|%\(\w+\)s|\b__\w+__\b"
)
"""What a tool replaces in the text of a file."""
_REASON: Final = "this value has a placeholder"
EXPRESSIONS: Final = Placeholder(re.compile(_EXPRESSION), _REASON, can_be_syntax=True)
ANY_PLACEHOLDER: Final = EXPRESSIONS._replace(pattern=re.compile(f"{_EXPRESSION}|{_MARKER}"))
_DIRECTIVE: Final = re.compile(r"^(?:[^#\n]*[:-] +#(?:@ |\{\w)| *#@(?: load\(|\w+/))", re.MULTILINE)
"""A placeholder in the place of a value, or one of ytt's imports and annotations."""
_COMMENT_OR_PLACEHOLDER: Final = re.compile(
    rf"{ANY_PLACEHOLDER.pattern.pattern}|(?P<comment>(?<!\S)#[^\r\n]*)"
)
_STATEMENT: Final = re.compile(r"^[ \t]*(?:% |@\w)[^\r\n]*", re.MULTILINE)
"""YAML reserves these characters, so such a line can only be meant for a template engine."""
_TAG: Final = re.compile(r"(?<=[:\-,\[] )![A-Za-z][\w:/.]*(?=\s)")


def has_directives(text: str) -> bool:
    """Whether a YAML text has placeholders in the form of comments, which parsing would drop."""
    count = len(_DIRECTIVE.findall(text)) if "#@" in text or "#{" in text else 0
    if not count:
        return False
    parts = (each for each in read_manifests("text", text.encode()) if isinstance(each, Manifest))
    in_strings = "\n".join(string for each in parts for _, string in _strings(each.value, ()))
    return count > len(_DIRECTIVE.findall(in_strings))


def with_tags_as_placeholders(manifest: Manifest) -> Manifest:
    """Put a placeholder for each value with a custom tag, unless a mention would be lost."""
    tagged = [each.steps for each in manifest.problems if each.custom_tag and each.steps]
    if not tagged:
        return manifest
    value = copy.deepcopy(manifest.value)
    for *parents, last in tagged:
        with suppress(LookupError, TypeError):  # Something else has replaced the value.
            parent = reduce(getitem, parents, value)
            if not concerns_usher(str(parent[last])):
                parent[last] = "{{ tag }}"
    return replace(manifest, value=value)


def without_placeholders(text: str, word: str) -> str:
    """Put a word in the place of each placeholder, and drop YAML tags. The lines stay in place."""

    def mark(found: re.Match[str]) -> str:
        return found["comment"] or "\0" + "\n" * found[0].count("\n")

    marked = _COMMENT_OR_PLACEHOLDER.sub(mark, text)
    without_statements = re.sub(r"(?m)^[ \t]*\0[ \t\0]*(?=\r?$)", "", _STATEMENT.sub("", marked))
    return _TAG.sub("", without_statements).replace("\0", word)


def validate_around(
    placeholder: Placeholder, manifest: Manifest, validate: Callable[[Manifest], DocumentReport]
) -> DocumentReport:
    """Validate a manifest, and excuse only the errors in values that hold a placeholder.

    An error that stops the decoding would hide all others. So its value is taken out, and the rest
    is validated again.
    """
    validate = partial(_without_unknown_denials, placeholder, validate)
    report = validate(manifest)
    if not any(each.severity == Severity.ERROR for each in report.findings):
        return report
    excused: list[Finding] = []
    while step := _next_step(placeholder, manifest, report):
        finding, manifest = step
        excused.append(finding)
        report = validate(manifest)
    removed = [each.field for each in excused if each.rule == checks.FIELD_TYPES]
    findings = [placeholder.unchecked(each) for each in excused]
    for finding in report.findings:
        if _is_in_placeholder(placeholder, manifest, finding):
            findings.append(placeholder.unchecked(finding))
        elif not any(_follows_from_removal(finding, field) for field in removed):
            findings.append(finding)
    findings.sort(key=lambda finding: (finding.line, finding.column))
    return replace(report, findings=tuple(findings))


def _without_unknown_denials(
    placeholder: Placeholder, validate: Callable[[Manifest], DocumentReport], manifest: Manifest
) -> DocumentReport:
    """Validate a manifest, but do not predict that a placeholder gets its new pods denied."""

    def is_unknown(finding: Finding) -> bool:
        if placeholder.pattern.search(string_at(manifest.value, finding.field)[1]):
            return True
        return _quotes_placeholder(placeholder, manifest, finding.message)

    report = validate(manifest)
    kept = tuple(each for each in report.findings if not (each.denies_pods and is_unknown(each)))
    return report if len(kept) == len(report.findings) else replace(report, findings=kept)


def _with_stand_ins(placeholder: Placeholder, annotation: str) -> str | None:
    """Make a responder list readable by replacing the placeholders outside its JSON strings.

    Return None if it is unreadable even then, and its placeholders cannot be the cause.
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
    except ValueError, RecursionError:
        has_quote = any('"' in each for each in placeholder.pattern.findall(annotation))
        return "[]" if placeholder.can_be_syntax and (text != annotation or has_quote) else None
    return text


def _next_step(
    placeholder: Placeholder, manifest: Manifest, report: DocumentReport
) -> tuple[Finding, Manifest] | None:
    """Return an error of decoding that a placeholder causes, and the manifest without it."""
    for finding in report.findings:
        if finding.rule not in (checks.FIELD_TYPES, _READABLE_ANNOTATION):
            continue
        steps, text = string_at(manifest.value, finding.field)
        if not placeholder.pattern.search(text):
            continue
        if finding.rule == checks.FIELD_TYPES:
            return finding, _with_value(manifest, steps, None)
        readable = _with_stand_ins(placeholder, text)
        if readable not in (None, text):
            return finding, _with_value(manifest, steps, readable)
    return None


def _is_in_placeholder(placeholder: Placeholder, manifest: Manifest, finding: Finding) -> bool:
    """Whether a finding is an error that quotes a placeholder, or whose field holds one."""
    is_error = finding.severity == Severity.ERROR
    if not is_error or finding.rule in (checks.JSON_VALUES, _READABLE_ANNOTATION):
        return False
    search = placeholder.pattern.search
    if finding.rule == checks.KNOWN_FIELDS:
        return placeholder.can_be_syntax and search(finding.field) is not None
    if finding.rule == checks.EFFECTIVE_RESPONDERS and search(finding.field):
        return True  # The rendered key may lead to the right place.
    is_missing = manifest.field_position(finding.field) is manifest.field_position(
        finding.field.rpartition(".")[0]
    )
    may_be_supplied = is_missing and _has_placeholder_key(placeholder, manifest, finding.field)
    if may_be_supplied or search(string_at(manifest.value, finding.field)[1]):
        return True
    if finding.type == ErrorType.REQUIRED:
        return _has_placeholder_key(placeholder, manifest, finding.field)
    return _quotes_placeholder(placeholder, manifest, finding.message)


def _quotes_placeholder(placeholder: Placeholder, manifest: Manifest, message: str) -> bool:
    quoted = placeholder.pattern.findall(message.replace("\\", ""))
    if not quoted:
        return False
    # The rules' own words can have brackets too, so the document must have what they quote.
    written = json.dumps(manifest.value, ensure_ascii=False).replace("\\", "")
    return any(each in written for each in quoted)


def _has_placeholder_key(placeholder: Placeholder, manifest: Manifest, field: str) -> bool:
    """Whether a placeholder among the keys of its parent may stand for a missing field."""
    members = manifest.field_position(field).members
    keys = members if placeholder.can_be_syntax and isinstance(members, dict) else ()
    return any(map(placeholder.pattern.search, keys))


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


def string_at(value: Any, field: str) -> tuple[tuple[Step, ...], str]:
    """Return the steps to the string that a field path names, and that string or ""."""
    wanted = field.replace("[", ".").replace("]", "")
    for steps, text in _strings(value, (), wanted):
        if steps and ".".join(map(str, steps)) == wanted:
            return steps, text
    return (), ""


def _strings(
    value: Any, steps: tuple[Step, ...], field: str | None = None
) -> Iterator[tuple[tuple[Step, ...], str]]:
    """Yield each string with the steps to it. Skip the steps that do not occur in ``field``."""
    match value:
        case str():
            yield steps, value
        case [[str(text)]]:  # Without quotes, YAML reads double brackets as lists.
            yield steps, f"[[{text}]]"
        case dict() if len(value) == 1 and "::" in str(*value):  # A function call, not a valid key.
            yield steps, f"<{str(*value)}>"
        case dict() | list():
            for step, item in value.items() if isinstance(value, dict) else enumerate(value):
                if field is None or str(step) in field:
                    yield from _strings(item, (*steps, step), field)
