"""What a pod uses of a ResourceQuota, and whether further pods fit. No I/O.

Source: pkg/quota/v1/evaluator/core/pods.go of Kubernetes.
"""

from collections.abc import Iterable, Mapping
from decimal import Decimal
from typing import Any

from cli.forecast.objects.requests import MILLI, container_total, parse_quantity
from drain.objects.pod import Pod
from drain.objects.pod_spec import Resources
from rules.model.api import ApiType, ObjectMeta
from rules.model.policies import LabelRequirement, LabelSelector, selector_matches


class _Scope(ApiType):
    scope_name: str = ""
    operator: str = "Exists"
    values: tuple[str, ...] = ()


class _ScopeSelector(ApiType):
    match_expressions: tuple[_Scope, ...] = ()


class _QuotaSpec(ApiType):
    scopes: tuple[str, ...] = ()
    scope_selector: _ScopeSelector = _ScopeSelector()


class _QuotaStatus(ApiType):
    hard: dict[str, str] = {}
    used: dict[str, str] = {}


class ResourceQuota(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _QuotaSpec = _QuotaSpec()
    status: _QuotaStatus = _QuotaStatus()

    def counts(self, pod: Pod) -> bool:
        """Whether a pod of its namespace is in all of its scopes."""
        scopes = (*map(_Scope, self.spec.scopes), *self.spec.scope_selector.match_expressions)
        return all(_is_in_scope(pod, scope) for scope in scopes)

    def room(self, resource: str) -> Decimal:
        """The API server admits nothing until the quota controller has counted."""
        hard = self.status.hard[resource]
        return parse_quantity(hard) - parse_quantity(self.status.used.get(resource, hard))


def usage(pod: Pod, resource: str) -> Decimal:
    """Return what a pod adds to an entry of a quota, such as ``limits.memory``."""
    if resource in ("pods", "count/pods"):
        return Decimal(1)
    is_limit, spec = resource.startswith("limits."), pod.spec
    name = resource.removeprefix("limits." if is_limit else "requests.")
    if "/" in name and not resource.startswith("requests."):
        return Decimal()  # only requests count for an extended resource

    def listed(resources: Resources) -> Mapping[str, Any]:
        return resources.limits if is_limit else resources.requests

    total = Decimal(container_total(spec, lambda each: listed(each.resources))[name]) / MILLI
    total = parse_quantity(str(listed(spec.resources).get(name, 0))) or total
    return total + parse_quantity(spec.overhead.get(name, "0")) if total or not is_limit else total


def _is_in_scope(pod: Pod, scope: _Scope) -> bool:
    name, spec = scope.scope_name, pod.spec
    if name in ("Terminating", "NotTerminating"):
        return (spec.active_deadline_seconds is not None) == (name == "Terminating")
    if name in ("BestEffort", "NotBestEffort"):
        return (pod.status.qos_class == "BestEffort") == (name == "BestEffort")
    if name == "PriorityClass":
        labels = {name: spec.priority_class_name} if spec.priority_class_name else {}
        requirement = LabelRequirement(name, scope.operator, scope.values)
        return selector_matches(LabelSelector(match_expressions=(requirement,)), labels)
    return name == "CrossNamespacePodAffinity" and any(
        term.get("namespaces") or "namespaceSelector" in term for term in _affinity_terms(pod)
    )


def _affinity_terms(pod: Pod) -> Iterable[Mapping[str, Any]]:
    for kind in ("podAffinity", "podAntiAffinity"):
        for terms in pod.spec.affinity.get(kind, {}).values():
            yield from (term.get("podAffinityTerm", term) for term in terms)
