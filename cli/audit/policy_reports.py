"""Converts findings to PolicyReports: one per namespace and one for cluster-scoped objects.

Source: apis/openreports.io/v1alpha1 of openreports/reports-api, and the older
apis/wgpolicyk8s.io/v1alpha2 of kubernetes-sigs/wg-policy-prototypes. Both have the same results.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Any, Final, NamedTuple

from cli.validation.report.findings import DocumentReport, Finding, Report, Severity
from cluster.resources import Resource
from drain.objects.key import Key
from rules.text.texts import truncate

NAME: Final = "usher-audit"
LABELS: Final = {"app.kubernetes.io/managed-by": NAME}
"""Labels that select the reports of earlier runs."""
MAX_RESULTS: Final = 500
"""Maximum results per report, chosen to fit etcd's 1.5 MiB object limit."""
_MAX_MESSAGE: Final = 1024
"""Maximum characters in a result's message."""
_SOURCE: Final = "usher"


class ReportApi(NamedTuple):
    namespaced: Resource
    namespaced_kind: str
    cluster_wide: Resource
    cluster_wide_kind: str
    extra: dict[str, Any]
    """Top-level fields that only this API has."""


def _define_report_api(group: str, version: str, prefix: str, extra: dict[str, Any]) -> ReportApi:
    kinds = (f"{prefix}Report", f"Cluster{prefix}Report")
    namespaced, cluster_wide = (Resource(group, version, f"{kind.lower()}s") for kind in kinds)
    return ReportApi(namespaced, kinds[0], cluster_wide, kinds[1], extra)


APIS: Final = (
    _define_report_api("openreports.io", "v1alpha1", "", {"source": _SOURCE}),
    _define_report_api("wgpolicyk8s.io", "v1alpha2", "Policy", {}),
)
"""The supported report APIs, in order of preference."""


class PolicyReportWrite(NamedTuple):
    resource: Resource
    key: Key
    document: dict[str, Any]


def policy_reports(report: Report, api: ReportApi) -> Iterator[PolicyReportWrite]:
    """Build one PolicyReport per audited namespace, including namespaces without findings."""
    by_namespace: defaultdict[str, list[DocumentReport]] = defaultdict(list)
    for document in report.documents:
        by_namespace[document.object.namespace].append(document)
    doubts = [each.message for each in report.notices if each.is_warning]
    for namespace, documents in sorted(by_namespace.items()):
        resource = api.namespaced if namespace else api.cluster_wide
        metadata = {"name": NAME, "labels": LABELS}
        content = {
            "apiVersion": f"{resource.group}/{resource.version}",
            "kind": api.namespaced_kind if namespace else api.cluster_wide_kind,
            "metadata": metadata | ({"namespace": namespace} if namespace else {}),
            "summary": _result_counts(documents) | {"error": len(doubts)},
            "results": _report_results(documents, doubts, report.now),
        }
        yield PolicyReportWrite(resource, Key(namespace, NAME), content | api.extra)


def _result_counts(documents: Sequence[DocumentReport]) -> dict[str, int]:
    found = [_unsuppressed_findings(document) for document in documents]
    results = [_RESULTS[finding.severity] for findings in found for finding in findings]
    counts = {result: results.count(result) for result in ("fail", "warn")}
    return {"pass": sum(not findings for findings in found), **counts, "skip": 0}


def _unsuppressed_findings(document: DocumentReport) -> list[Finding]:
    return [finding for finding in document.findings if finding.suppressed is None]


_RESULTS: Final = {Severity.ERROR: "fail", Severity.WARNING: "warn", Severity.NOTE: "warn"}
_SEVERITIES: Final = {Severity.ERROR: "high", Severity.WARNING: "medium", Severity.NOTE: "info"}


def _report_results(
    documents: Sequence[DocumentReport], doubts: Sequence[str], now: datetime
) -> list[dict[str, Any]]:
    """``doubts`` are the warnings about the whole audit, which every report repeats."""
    found = [(each, finding) for each in documents for finding in _unsuppressed_findings(each)]
    results = [_finding_result(*each) for each in found[:MAX_RESULTS]]
    if omitted := len(found) - len(results):
        results.append({"result": "skip", "message": f"and {omitted} more; usher audit shows all"})
    results += ({"result": "error", "message": each} for each in doubts)
    time = {"seconds": int(now.timestamp()), "nanos": 0}
    return [{"source": _SOURCE, "policy": _SOURCE, **each, "timestamp": time} for each in results]


def _finding_result(document: DocumentReport, finding: Finding) -> dict[str, Any]:
    api_version, kind, namespace, name = document.object
    reference = {"apiVersion": api_version, "kind": kind, "namespace": namespace, "name": name}
    return {
        "rule": finding.rule,
        "severity": _SEVERITIES[finding.severity],
        "result": _RESULTS[finding.severity],
        "scored": finding.severity == Severity.ERROR,
        "resources": [{key: value for key, value in reference.items() if value}],
        "message": truncate(finding.text, _MAX_MESSAGE),
    }
