"""Writes an audit's PolicyReports to the cluster."""

from contextlib import suppress
from typing import Any, Final

from cli.audit.policy_reports import APIS, LABELS, NAME, ReportApi, policy_reports
from cli.terminal.exits import ClusterError
from cli.validation.report.findings import Report
from cluster.client import Cluster, Document
from cluster.failures import Conflict, Forbidden, NotFound
from cluster.resources import Resource
from cluster.responses.listing import as_document
from drain.objects.key import Key

_SELECTOR: Final = ",".join(f"{name}={value}" for name, value in LABELS.items())


async def publish(cluster: Cluster, report: Report, namespace: str) -> int:
    """Replace the PolicyReports in ``namespace`` ("" for all). Return how many were written.

    Raises ClusterFailure, or ClusterError if the cluster serves no report API.
    """
    api, stored = await _find_report_api(cluster, namespace)
    written = 0
    for resource, key, document in policy_reports(report, api):
        stored.pop((resource, key), None)
        written += await _apply_report(cluster, resource, key, document)
    # Delete the reports of namespaces that no longer have audited objects.
    for (resource, key), uid in stored.items():
        with suppress(NotFound, Conflict):
            await cluster.delete(resource, key, uid)
    return written


async def _apply_report(cluster: Cluster, resource: Resource, key: Key, document: Document) -> bool:
    """Apply a PolicyReport. Return False if its namespace is terminating or deleted."""
    try:
        await cluster.apply(resource, key, document, manager=NAME)
    except NotFound:
        return False
    except Forbidden as failure:
        if not failure.is_terminating:
            raise
        return False
    return True


type _ReportUids = dict[tuple[Resource, Key], str]
"""The UID of each report from an earlier run."""


async def _find_report_api(cluster: Cluster, namespace: str) -> tuple[ReportApi, _ReportUids]:
    """Return the first PolicyReport API that is served, and the UIDs of Usher's reports in it."""
    for api in APIS:
        if not await cluster.serves(api.namespaced):
            continue
        resources = (api.namespaced,) if namespace else (api.namespaced, api.cluster_wide)
        return api, {
            (resource, _object_key(item["metadata"])): item["metadata"]["uid"]
            for resource in resources
            async for item in cluster.list(
                resource, as_document, namespace, _SELECTOR, is_metadata_enough=True
            )
        }
    groups = " nor ".join(f"{a.namespaced.group}/{a.namespaced.version}" for a in APIS)
    raise ClusterError(
        f"the cluster serves neither {groups}. Install the openreports.io CRDs, or omit --report."
    )


def _object_key(metadata: dict[str, Any]) -> Key:
    return Key(metadata.get("namespace", ""), metadata["name"])
