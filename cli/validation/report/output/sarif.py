"""Render findings as SARIF 2.1.0, which code scanning services read.

Source: OASIS, Static Analysis Results Interchange Format Version 2.1.0, Errata 01.
"""

import json
import re
from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from cli.validation.report.findings import DocumentReport, FileReport, Finding, Report
from cli.validation.report.output.positions import finding_position
from cli.validation.report.rule_docs import RuleDoc, validation_docs
from cluster.release import VERSION
from rules.rule import Enforcement

_SCHEMA: Final = (
    "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
)
_LEVELS: Final = {
    Enforcement.DENY: "error",
    Enforcement.WARN: "warning",
    Enforcement.AUDIT: "note",
    Enforcement.OFF: "none",
}


def render(report: Report) -> Iterator[str]:
    """Yield a SARIF log that contains a single run."""
    found = list(report.findings)
    known = validation_docs()
    used = sorted({finding.rule for _, _, finding in found}, key=list(known).index)
    indexes = {rule: index for index, rule in enumerate(used)}
    rules = [_rule_descriptor(known[rule], report.rules_url) for rule in used]
    notifications = [
        {"level": "warning" if notice.is_warning else "note", "message": _message(notice.message)}
        for notice in report.notices
    ]
    run = {
        "tool": {"driver": {"name": "usher", "semanticVersion": VERSION, "rules": rules}},
        "columnKind": "unicodeCodePoints",
        "invocations": [{"executionSuccessful": True, "toolExecutionNotifications": notifications}],
        "results": [
            _finding_result(report, *place, index=indexes[place[-1].rule]) for place in found
        ],
    }
    yield json.dumps({"$schema": _SCHEMA, "version": "2.1.0", "runs": [run]}, indent=2)


def _message(text: str) -> dict[str, str]:
    """Build a message in which no text becomes a link (§ 3.11.6) or a placeholder (§ 3.11.5).

    Other messages stay as they are, because some viewers show the escapes.
    """
    if "](" in text:
        text = re.sub(r"[][\\]", r"\\\g<0>", text)
    if re.search(r"\{\d+\}", text):
        text = text.replace("{", "{{").replace("}", "}}")
    return {"text": text}


def _rule_descriptor(entry: RuleDoc, rules_url: str) -> dict[str, Any]:
    sections = {
        "": entry.details,
        "Why": entry.why,
        "Admitted": entry.admitted,
        "Refused": entry.refused,
        "Source": entry.source,
    }
    lines = [(title, text) for title, text in sections.items() if text]
    link = {"helpUri": f"{rules_url}#{entry.name}"} if rules_url else {}
    return link | {
        "id": entry.name,
        "shortDescription": {"text": entry.requirement},
        "fullDescription": {"text": f"{entry.requirement} Why: {entry.why}"},
        "help": {
            "text": "\n".join(f"{title}: {text}" if title else text for title, text in lines),
            "markdown": "\n\n".join(
                f"**{title}:** {text}" if title else text for title, text in lines
            ),
        },
        "defaultConfiguration": {"level": _LEVELS[Enforcement(entry.enforcement or "audit")]},
        "properties": {"tier": entry.tier},
    }


def _finding_result(
    report: Report, file: FileReport, document: DocumentReport, finding: Finding, *, index: int
) -> dict[str, Any]:
    place = finding_position(file, document, finding).from_repository_root()
    physical: dict[str, Any] = {"artifactLocation": {"uri": _file_uri(place.file)}}
    if place.line:
        physical["region"] = {"startLine": place.line, "startColumn": place.column}
    location: dict[str, Any] = {"physicalLocation": physical}
    if finding.field:
        location["logicalLocations"] = [
            {"fullyQualifiedName": f"{document.object}: {finding.field}", "kind": "member"}
        ]
    result = {
        "ruleId": finding.rule,
        "ruleIndex": index,
        "level": "error" if report.is_failure(finding) else finding.severity,
        "message": _message(finding.text),
        "locations": [location],
        "partialFingerprints": {"object/v1": _fingerprint(place.file, document, finding)},
    }
    if finding.suppressed is not None:
        result["suppressions"] = [{"kind": "inSource", "justification": finding.suppressed}]
    elif finding.accepted:
        result["suppressions"] = [{"kind": "external", "justification": "--allow-unchecked"}]
    return result


def _fingerprint(file: str, document: DocumentReport, finding: Finding) -> str:
    """Return a fingerprint that stays the same when a finding moves to another line."""
    parts = (file, *document.object, finding.rule, finding.field)
    return sha256("\0".join(parts).encode()).hexdigest()


def _file_uri(name: str) -> str:
    path = Path(name)
    return path.as_uri() if path.is_absolute() else quote(path.as_posix())
