"""Tells from EndpointSlices whether a pod may be answering a webhook's calls.

A new CA is not used at once, so that such a pod keeps a certificate that API servers trust.
Without one, the calls fail anyway, and waiting only makes that last longer.
"""

from collections.abc import Iterable

from cluster.client import Cluster, Document
from cluster.installation.registration.webhooks import WebhookConfiguration
from cluster.resources import ENDPOINT_SLICES
from cluster.responses.listing import as_document
from drain.objects.key import Key
from rules.model.decode import decode


async def may_be_served(cluster: Cluster, configurations: Iterable[Document]) -> bool:
    """Return False only if every webhook calls a Service that is known to have no serving pod.

    Raises ClusterFailure.
    """
    services = {
        webhook.service
        for document in configurations
        for webhook in decode(WebhookConfiguration, document).webhooks
    }
    for service in services:
        # Nothing shows what runs behind a URL.
        if service is None or await _may_have_serving_pod(cluster, service):
            return True
    return not services


async def _may_have_serving_pod(cluster: Cluster, service: Key) -> bool:
    selector = f"kubernetes.io/service-name={service.name}"
    slices = await cluster.list(ENDPOINT_SLICES, as_document, service.namespace, selector)
    if not slices:
        # A Service without pods has an empty slice. This one is missing, new or an ExternalName.
        return True
    return any(_may_serve(endpoint) for each in slices for endpoint in each.get("endpoints") or ())


def _may_serve(endpoint: Document) -> bool:
    """A terminating pod is not ready, but still answers on its open connections."""
    conditions = endpoint.get("conditions") or {}
    return bool(conditions.get("ready", True) or conditions.get("terminating"))
