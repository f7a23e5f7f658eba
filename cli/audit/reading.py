"""List and validate stored objects page by page, keeping only the findings."""

import re
from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

from msgspec import Raw

from cli.audit.target_evicted import check_target_evicted, reported_evicted_uid
from cli.manifests.objects import Manifest
from cli.terminal.progress import Count
from cli.validation.objects.admission import ValidationSettings, validate_manifest
from cli.validation.objects.responder_declarations import declared_responders
from cli.validation.report.findings import DocumentReport, FileReport
from cluster.client import Cluster
from cluster.failures import NotFound
from cluster.files.documents import Document
from cluster.files.positions import NOWHERE
from cluster.key import PodId
from cluster.resources import CLUSTER_POLICIES, PODS, Resource
from cluster.responses.listing import as_json
from drain.objects.key import Key
from drain.objects.pod import Pod, decode_leniently
from rules.model import api
from rules.model.api import GROUP
from rules.model.decode import KIND_SCHEMAS, KindSchema, load
from rules.model.facts import LivePod, NamedPod
from rules.model.policies import ClusterResponderPolicy
from rules.policy.coverage import is_coverage_policy
from rules.policy.stored import decode_policy
from webhook.review import resource_plural

_may_declare = re.compile(rb"usher|evict|respon", re.IGNORECASE).search
"""A quick test for responders, misspelled or not. Most pods fail it and are never fully decoded."""


class _AuditedKind(NamedTuple):
    """The group, version and name of a Kubernetes kind that Usher validates."""

    group: str
    version: str
    name: str

    @property
    def resource(self) -> Resource:
        return Resource(self.group, self.version, resource_plural(self.name))


class _TargetEvictedObject(NamedTuple):
    """An Eviction or EvictionRequest whose TargetEvicted condition is True."""

    kind: _AuditedKind
    key: Key
    position: int
    """The index of its report among those of its kind."""


class ClusterAudit:
    """An audit of one namespace, or of all if the namespace is empty."""

    def __init__(
        self, cluster: Cluster, namespace: str, settings: ValidationSettings, count: Count
    ) -> None:
        """Prepare an audit. ``count`` is a callback that advances the progress counter."""
        self._cluster = cluster
        self._namespace = namespace
        self._settings = settings
        self._count = count
        self._reports: defaultdict[_AuditedKind, list[DocumentReport]] = defaultdict(list)
        self._reported_evicted: defaultdict[PodId, list[_TargetEvictedObject]] = defaultdict(list)
        """By namespace and pod UID. A pod that is listed later disproves the claim."""

    async def run(self) -> list[FileReport]:
        """Validate the stored objects, and return a report per kind. Raises ClusterFailure."""
        for known, schema in KIND_SCHEMAS.items():
            kind = _AuditedKind(*known)
            if self._namespace and kind.resource == CLUSTER_POLICIES:
                continue
            try:
                async for item in self._cluster.list(kind.resource, as_json, self._namespace):
                    await self._audit_item(kind, schema, item)
                    self._count(advance=1)
            except NotFound:
                if kind.group == GROUP:
                    raise  # the other kinds are optional
        return [
            FileReport(str(kind.resource), tuple(reports))
            for kind, reports in self._reports.items()
        ]

    async def _audit_item(self, kind: _AuditedKind, schema: KindSchema, item: Raw) -> None:
        if kind.resource == PODS:
            await self._report_pod_still_running(decode_leniently(item))
        if schema.model is api.Pod and not _may_declare(bytes(item)):
            return
        if schema.model is ClusterResponderPolicy and is_coverage_policy(
            decode_policy(ClusterResponderPolicy, item)
        ):
            return
        manifest = _as_manifest(kind, load(bytes(item)))
        if schema.root and _has_audited_owner(manifest.value):
            return
        report = validate_manifest(manifest, self._settings, alone=False)
        if not (report.findings or _any_rule_applies(manifest, schema)):
            return
        if uid := reported_evicted_uid(manifest):
            key = Key(manifest.name.namespace, manifest.name.name)
            self._reported_evicted[PodId(key.namespace, uid)].append(
                _TargetEvictedObject(kind, key, len(self._reports[kind]))
            )
        self._reports[kind].append(report)

    async def _report_pod_still_running(self, pod: Pod) -> None:
        """Add a finding to each object that reports the running ``pod`` as evicted."""
        if pod.has_ended:
            return
        named = NamedPod(pod.metadata.name, LivePod(pod.metadata.uid))
        for claim in self._reported_evicted.pop(
            PodId(pod.metadata.namespace, pod.metadata.uid), ()
        ):
            with suppress(NotFound):
                value = await self._cluster.get(claim.kind.resource, claim.key)
                found = check_target_evicted(_as_manifest(claim.kind, value), named, self._settings)
                reports = self._reports[claim.kind]
                report = reports[claim.position]
                reports[claim.position] = replace(report, findings=(*report.findings, *found))


def _as_manifest(kind: _AuditedKind, value: dict[str, Any]) -> Manifest:
    """Convert a List item to a Manifest, adding the apiVersion and kind that Lists omit."""
    api_version = "/".join(filter(None, (kind.group, kind.version)))
    value = {**value, "apiVersion": api_version, "kind": kind.name}
    return Manifest(Document(1, value, lambda: NOWHERE, ()), value, ())


def _any_rule_applies(manifest: Manifest, schema: KindSchema) -> bool:
    """Whether any rule applies to the object. No rule applies to a pod without responders."""
    return schema.model is not api.Pod or any(declared_responders(manifest.value, schema.root))


def _has_audited_owner(value: dict[str, Any]) -> bool:
    """Whether the object's controlling owner is audited too, like a ReplicaSet's Deployment."""
    for owner in value["metadata"].get("ownerReferences", ()):
        group, _, version = owner["apiVersion"].rpartition("/")
        if owner.get("controller") and (group, version, owner["kind"]) in KIND_SCHEMAS:
            return True
    return False
