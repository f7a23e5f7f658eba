"""Find the patch permissions of the chart whose admission policy is not in effect.

RBAC cannot limit a patch to some fields, so a ValidatingAdmissionPolicy does. Helm applies such
policies after the roles, and an upgrade or a rollback can fail in between.
"""

import json
from collections.abc import AsyncIterator, Iterator
from typing import Final, NamedTuple

from cluster.client import Cluster, Document
from cluster.reads import get_or_none
from cluster.resources import CLUSTER_ROLES, Resource
from drain.objects.key import Key

_ADMISSION: Final = "admissionregistration.k8s.io"
ADMISSION_POLICIES: Final = Resource(_ADMISSION, "v1", "validatingadmissionpolicies")
POLICY_BINDINGS: Final = Resource(_ADMISSION, "v1", "validatingadmissionpolicybindings")
_ROLE_BINDINGS: Final = Resource(CLUSTER_ROLES.group, "v1", "clusterrolebindings")

REMEDY: Final = (
    "finish or roll back the upgrade with Helm, or apply Usher's manifests again "
    "(docs/alerts.md#usheradmissionpolicymissing)"
)


class _Limit(NamedTuple):
    suffix: str
    """Ends the name of the admission policy, and of the ClusterRole that it limits."""
    resource: str
    risk: str
    is_optional: bool = False
    """Whether a chart value grants the patch without the policy, in a role of another name."""


_LIMITS: Final = (
    _Limit("-deployments", "deployments", "change any Deployment"),
    _Limit("-scaledobjects", "scaledobjects", "change any ScaledObject"),
    _Limit("-nodes", "nodes", "change any node"),
    _Limit(
        "-only-bundles",
        "validatingwebhookconfigurations",
        "point its webhooks at any object and any server",
        is_optional=True,
    ),
)
_ROLE_SUFFIXES: Final = ("", "-controller", *(each.suffix for each in _LIMITS))
"""The first two roles have the patch permissions after a rollback to 0.7."""


class MissingPolicy(NamedTuple):
    name: str
    message: str
    """Worded to follow the name of the ValidatingAdmissionPolicy."""


async def find_missing_policies(cluster: Cluster, prefix: str) -> list[MissingPolicy]:
    """Check the installation whose object names start with ``prefix``. Raises ClusterFailure."""
    missing = []
    async for limit, user in _granted_patches(cluster, prefix):
        name = prefix + limit.suffix
        policy = await _find(cluster, ADMISSION_POLICIES, name)
        binding = await _find(cluster, POLICY_BINDINGS, name)
        if fault := _fault(policy, binding, user):
            missing.append(MissingPolicy(name, f"{fault}, so {user} may {limit.risk}"))
    return list(dict.fromkeys(missing))


async def _granted_patches(cluster: Cluster, prefix: str) -> AsyncIterator[tuple[_Limit, str]]:
    """Yield each limit that is needed, with the user name of the ServiceAccount that needs it."""
    for suffix in _ROLE_SUFFIXES:
        role = await _find(cluster, CLUSTER_ROLES, prefix + suffix)
        for limit in _LIMITS:
            is_waived = limit.is_optional and suffix != limit.suffix
            if not is_waived and _allows_patch(role, limit.resource):
                binding = await _find(cluster, _ROLE_BINDINGS, prefix + suffix)
                for user in _service_accounts(binding):
                    yield limit, user


async def _find(cluster: Cluster, resource: Resource, name: str) -> Document:
    return await get_or_none(cluster, resource, Key("", name)) or {}


def _allows_patch(role: Document, resource: str) -> bool:
    rules = role.get("rules") or ()
    return any(resource in each.get("resources", ()) and "patch" in each["verbs"] for each in rules)


def _service_accounts(binding: Document) -> Iterator[str]:
    for subject in binding.get("subjects") or ():
        if subject["kind"] == "ServiceAccount":
            yield f"system:serviceaccount:{subject['namespace']}:{subject['name']}"


def _fault(policy: Document, binding: Document, user: str) -> str:
    if not policy:
        return "does not exist"
    if not binding:
        return "has no ValidatingAdmissionPolicyBinding"
    if "Deny" not in binding["spec"].get("validationActions", ()):
        return "has a binding without the action Deny"
    conditions = policy["spec"].get("matchConditions", ())
    if conditions and not any(json.dumps(user) in each["expression"] for each in conditions):
        return "applies to another ServiceAccount"
    return ""
