"""Read what a webhook's Service leads to, and send dry runs to Usher through the API server."""

from collections.abc import Iterable, Mapping
from typing import Final

from cluster.client import PROBE, Cluster, Document
from cluster.connection.transport import APPLY, HttpRequest
from cluster.failures import NotFound, Rejected, ServerFailure, TooManyRequests
from cluster.installation.patch_limits import ADMISSION_POLICIES, POLICY_BINDINGS
from cluster.installation.registration.faults import Fault, Service
from cluster.installation.registration.outage_policies import (
    AdmissionPolicy,
    OutagePolicy,
    Parameter,
    PolicyBinding,
)
from cluster.installation.registration.policy_faults import (
    Gate,
    find_policy_faults,
    is_managed_by_aks,
    needs_namespaces,
)
from cluster.installation.registration.probe import (
    WEBHOOK_ANSWER,
    GateAnswer,
    Probe,
    read_denial,
    read_gate_answer,
)
from cluster.installation.registration.webhooks import Webhook
from cluster.reads import get_or_none
from cluster.resources import ENDPOINT_SLICES, NAMESPACES, POLICIES, Resource
from cluster.responses.decoding import RequestAttributes
from cluster.responses.listing import as_document
from drain.objects.key import Key
from rules.model.decode import decode_model
from rules.model.policies import LabelSelector
from rules.policy.selector_text import format_selector

SERVICES: Final = Resource("", "v1", "services")
_GATE_FAILURE: Final = 'gate.usher.dev":'
"""Part of the API server's error when it cannot call a gate that fails closed."""


class RegistrationClient(Cluster):
    async def read_service(self, key: Key) -> Service | None:
        """Return None for an ExternalName, which has no ports or endpoints to check."""
        service = await self._find_service(key)
        if service is None:
            return Service()
        if service["spec"].get("type") == "ExternalName":
            return None
        selector = f"kubernetes.io/service-name={key.name}"
        slices = await self.list(ENDPOINT_SLICES, as_document, key.namespace, selector)
        endpoints = [endpoint for each in slices for endpoint in each.get("endpoints") or ()]
        return Service(
            frozenset(each["port"] for each in service["spec"].get("ports") or ()),
            any(each.get("conditions", {}).get("ready", True) for each in endpoints),
        )

    async def _find_service(self, key: Key) -> Document | None:
        """List instead of get, because that is the permission that ``usher check`` has."""
        fields = f"metadata.name={key.name}"
        found = await self.list(SERVICES, as_document, key.namespace, fields=fields)
        return found[0] if found else None

    async def probe_gate(self, namespace: str) -> GateAnswer:
        return await probe_gate(self, namespace)

    async def probe_webhook(self, namespace: str, labels: Mapping[str, str]) -> bool:
        """Dry-run a policy, and return whether Usher answered. Raises ClusterFailure.

        RBAC can limit an apply to one name, unlike a create.
        """
        policy = {
            "apiVersion": f"{POLICIES.group}/{POLICIES.version}",
            "kind": "ResponderPolicy",
            "metadata": {"name": PROBE, "labels": dict(labels)},
            "spec": {"podSelector": {"matchLabels": {PROBE: "none"}}, "wait": {"atMost": "1m"}},
        }
        call = RequestAttributes("patch", POLICIES, namespace)
        query = {"fieldManager": PROBE, "force": "true", "dryRun": "All"}
        request = HttpRequest("PATCH", call, POLICIES.path(namespace, PROBE), query, policy, APPLY)
        async with await self.send_with_reauth(request) as response:
            if any(WEBHOOK_ANSWER in each for each in response.headers.getall("Warning", ())):
                return True  # even if another webhook denied the write
            await self.check_status(response, call)
        return False


async def read_outage_policies(
    cluster: Cluster, installations: Iterable[str]
) -> list[OutagePolicy]:
    """Read the admission policies on evictions, and their bindings. Raises ClusterFailure."""
    found = []
    for installation in installations:
        for parameter in Parameter:
            key = Key("", installation + parameter)
            policy = await get_or_none(cluster, ADMISSION_POLICIES, key)
            binding = await get_or_none(cluster, POLICY_BINDINGS, key)
            found.append(
                OutagePolicy(
                    key.name,
                    parameter,
                    decode_model(AdmissionPolicy, policy) if policy else None,
                    decode_model(PolicyBinding, binding) if binding else None,
                )
            )
    return found


async def read_policy_faults(
    cluster: Cluster, installations: Iterable[str], gate: Gate
) -> dict[str, Fault]:
    """Compare those policies with the gate, in all namespaces. Raises ClusterFailure."""
    policies = await read_outage_policies(cluster, installations)
    namespaces = {}
    if gate.holds is not False and needs_namespaces(policies, gate):
        listed = await list_namespace_labels(cluster)
        namespaces = {name: each for name, each in listed.items() if not is_managed_by_aks(each)}
    return find_policy_faults(policies, gate, namespaces)


async def list_namespace_labels(cluster: Cluster) -> dict[str, Mapping[str, str]]:
    namespaces = cluster.list(NAMESPACES, as_document, is_metadata_enough=True)
    found = [each["metadata"] async for each in namespaces]
    return {metadata["name"]: metadata.get("labels") or {} for metadata in found}


async def find_namespace(cluster: Cluster, webhook: Webhook) -> str:
    """Return a namespace that the webhook selects, or "" if there is none."""
    selector = format_selector(webhook.namespace_selector or LabelSelector())
    namespaces = cluster.list(NAMESPACES, as_document, selector=selector, is_metadata_enough=True)
    async for namespace in namespaces:
        if "deletionTimestamp" not in namespace["metadata"]:
            return str(namespace["metadata"]["name"])
    return ""


async def probe_gate(cluster: Cluster, namespace: str) -> GateAnswer:
    """Dry-run the eviction of a pod that does not exist, which the gate answers with a warning.

    The API server's errors are never shown: they can contain the gate's URL, with its secret.
    """
    request = cluster.eviction_probe(namespace)
    async with await cluster.send_with_reauth(request) as response:
        answer = read_gate_answer(response.headers.getall("Warning", ()))
        try:
            await cluster.check_status(response, request.call)
        except NotFound:
            pass  # admission let it pass
        except (Rejected, ServerFailure, TooManyRequests) as failure:
            if _GATE_FAILURE in failure.message:
                return GateAnswer(Probe.FAILED_CLOSED)
            if answer.probe is not Probe.ANSWERED:
                return read_denial(failure.message)
    return answer
