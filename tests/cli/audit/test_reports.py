"""Findings as PolicyReports, and dumps instead of a cluster."""

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

import jsonschema_rs
import pytest

from cli.audit.policy_reports import APIS, MAX_RESULTS, policy_reports
from cli.manifests.object_name import ObjectName
from cli.validation.report.findings import (
    DocumentReport,
    FileReport,
    Finding,
    Notice,
    Report,
    Severity,
)
from tests.builders.policy_report_crds import KINDS, report_definitions
from tests.cli.conftest import NOW, Usher
from tests.e2e.objects import eviction

VERSION: Final = "lifecycle.k8s.io/v1alpha1"


def finding(severity: Severity = Severity.ERROR, **changes: Any) -> Finding:
    return Finding("prefixed-keys", "must be <domain>/<name>", severity, 0, 0, **changes)


def document(namespace: str, *findings: Finding) -> DocumentReport:
    name = ObjectName(VERSION, "EvictionRequest", namespace, "drain")
    return DocumentReport(1, name, findings=findings)


def reports(*documents: DocumentReport, api: int = 0) -> dict[str, Any]:
    """Namespace → its report."""
    report = Report(datetime(2026, 7, 1, tzinfo=UTC), [FileReport("it", documents)])
    return {write.key.namespace: write.document for write in policy_reports(report, APIS[api])}


@pytest.mark.parametrize("api", range(len(APIS)))
def test_reports_are_valid_against_their_crds(api: int) -> None:
    made = reports(document("db", finding()), document("", finding(Severity.NOTE)), api=api)
    for namespace, kind in (("db", KINDS_OF[api][0]), ("", KINDS_OF[api][1])):
        assert made[namespace]["kind"] == kind
        (definition,) = (each for each in DEFINITIONS[api] if each["spec"]["names"]["kind"] == kind)
        schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
        jsonschema_rs.validate(schema | {"additionalProperties": False}, made[namespace])


KINDS_OF: Final = list(KINDS.values())
DEFINITIONS: Final = [report_definitions(version) for version in KINDS]


def test_summary_counts_passes_failures_and_warnings() -> None:
    accepted = finding(Severity.WARNING, suppressed="we know")
    made = reports(
        document("db", finding(), finding(Severity.WARNING)),
        document("db", accepted),
        document("web"),
    )
    assert made["db"]["summary"] == {"pass": 1, "fail": 1, "warn": 1, "error": 0, "skip": 0}
    assert [result["result"] for result in made["db"]["results"]] == ["fail", "warn"]
    assert made["web"]["summary"]["pass"] == 1
    assert made["web"]["results"] == []


def test_every_report_repeats_a_warning_about_the_whole_audit() -> None:
    notices = [Notice("cannot read the settings", is_warning=True), Notice("only a note")]
    files = [FileReport("it", (document("db"), document("web")))]
    report = Report(datetime(2026, 7, 1, tzinfo=UTC), files, notices)
    found = [write.document for write in policy_reports(report, APIS[0])]
    assert [each["summary"]["error"] for each in found] == [1, 1]
    for (result,) in (each["results"] for each in found):
        assert (result["result"], result["message"]) == ("error", "cannot read the settings")


def test_a_report_fits_into_etcd() -> None:
    long = Finding("max-length", "x" * 5000, Severity.ERROR, 0, 0)
    (made,) = reports(*[document("db", long)] * (MAX_RESULTS + 7)).values()
    assert made["results"][-1]["message"] == "and 7 more; usher audit shows all"
    assert made["summary"]["fail"] == MAX_RESULTS + 7
    assert len(json.dumps(made)) < 2**20


def test_audit_of_a_dump_validates_the_stored_status(usher: Usher) -> None:
    stored = eviction()
    stored["status"] = {"observedGeneration": 0}
    Path("dump.json").write_text(json.dumps({"kind": "List", "items": [stored]}), encoding="utf-8")
    run = usher("audit", "--now", NOW, "dump.json")
    assert run.exit_code == 1
    assert "status.observedGeneration: Invalid value: 0" in run.stdout


def test_report_flag_with_a_dump_exits_2(usher: Usher) -> None:
    run = usher("audit", "--report", "dump.json")
    assert run.exit_code == 2
    assert "--report writes to the audited cluster" in run.stderr
