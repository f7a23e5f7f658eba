"""The resources that Usher reads and writes, by group, version and plural name."""

from dataclasses import dataclass
from typing import Final
from urllib.parse import quote

from drain.objects.key import Key
from rules.model.api import GROUP, VERSION
from rules.model.policies import POLICY_GROUP, POLICY_VERSION


@dataclass(frozen=True, slots=True)
class Resource:
    group: str
    """Empty for the core group."""
    version: str
    name: str
    """The plural, in lower case."""

    def path(self, namespace: str = "", name: str = "", subresource: str = "") -> str:
        """Return the URL path of a collection, object or subresource, with names escaped."""
        prefix = f"/apis/{self.group}" if self.group else "/api"
        scope = ("namespaces", _escape_segment(namespace)) if namespace else ()
        parts = (self.version, *scope, self.name, _escape_segment(name), subresource)
        return "/".join((prefix, *filter(None, parts)))

    @property
    def discovery_endpoint(self) -> Resource:
        return Resource(self.group, self.version, "")

    def path_of(self, key: Key, subresource: str = "") -> str:
        return self.path(key.namespace, key.name, subresource)

    def __str__(self) -> str:
        return f"{self.name}.{self.group}" if self.group else self.name


def _escape_segment(name: str) -> str:
    """Escape ``name`` as one path segment, including "." and ".."."""
    return quote(name, safe="") if name.strip(".") else name.replace(".", "%2E")


PODS: Final = Resource("", "v1", "pods")
NAMESPACES: Final = Resource("", "v1", "namespaces")
CLAIMS: Final = Resource("", "v1", "persistentvolumeclaims")
ENDPOINT_SLICES: Final = Resource("discovery.k8s.io", "v1", "endpointslices")
NODES: Final = Resource("", "v1", "nodes")
DISRUPTION_BUDGETS: Final = Resource("policy", "v1", "poddisruptionbudgets")
SECRETS: Final = Resource("", "v1", "secrets")
CONFIG_MAPS: Final = Resource("", "v1", "configmaps")
DEPLOYMENTS: Final = Resource("apps", "v1", "deployments")
REPLICA_SETS: Final = Resource("apps", "v1", "replicasets")
AUTOSCALERS: Final = Resource("autoscaling", "v2", "horizontalpodautoscalers")
EVENTS: Final = Resource("", "v1", "events")
CLUSTER_ROLES: Final = Resource("rbac.authorization.k8s.io", "v1", "clusterroles")
LEASES: Final = Resource("coordination.k8s.io", "v1", "leases")
_ADMISSION: Final = "admissionregistration.k8s.io"
VALIDATING_CONFIGURATIONS: Final = Resource(_ADMISSION, "v1", "validatingwebhookconfigurations")
MUTATING_CONFIGURATIONS: Final = Resource(_ADMISSION, "v1", "mutatingwebhookconfigurations")
POLICIES: Final = Resource(POLICY_GROUP, POLICY_VERSION, "responderpolicies")
CLUSTER_POLICIES: Final = Resource(POLICY_GROUP, POLICY_VERSION, "clusterresponderpolicies")
EVICTIONS: Final = Resource(GROUP, VERSION, "evictions")
EVICTION_REQUESTS: Final = Resource(GROUP, VERSION, "evictionrequests")
BY_NAME: Final = {resource.name: resource for resource in (EVICTIONS, EVICTION_REQUESTS)}
"""The resources of planned writes (:attr:`controller.eviction.planning.writes.Write.resource`)."""
