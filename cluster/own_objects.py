"""The client of the processes that write Usher's own objects.

A cluster's admission rules may demand labels on those objects, or reject them for another reason.
Every write passes through one method here, which adds the labels and explains a rejection.
"""

from collections.abc import Mapping
from typing import Any, Final

from cluster.client import Cluster
from cluster.connection.kubeconfig import Kubeconfig
from cluster.connection.transport import HttpRequest
from cluster.failures import Rejected
from cluster.resources import EVICTIONS
from cluster.responses.denials import is_from_other_rule

COMMON_LABELS_ANNOTATION: Final = "usher.dev/common-labels"
"""The controller's ``--common-labels`` as a JSON object, on its Lease."""
REMEDY: Final = (
    "add the labels that it requires to the chart value commonLabels, or exempt Usher's objects "
    "from it"
)
RUNBOOK: Final = "docs/incidents.md#rejected-objects"
_OWN_RESOURCES: Final = frozenset(
    {
        *("secrets", "configmaps", "leases", "events"),
        *("evictions", "evictionrequests", "evictionholds", "clusterresponderpolicies"),
        *("reports", "clusterreports", "policyreports", "clusterpolicyreports"),
    }
)
"""What Usher creates. It changes nodes and workloads too, but their labels are not its own."""
_OWN_PREFIX: Final = "usher.dev/"
_PARTICIPANT_ROLES: Final = ("requester", "responder", "requester-responder")


class OwnObjectsClient(Cluster):
    def __init__(
        self, kubeconfig: Kubeconfig | None, agent: str, labels: Mapping[str, str], **options: Any
    ) -> None:
        super().__init__(kubeconfig, agent, **options)
        self.labels = labels

    async def response_body(self, request: HttpRequest) -> bytes:
        if not writes_own_object(request):
            return await super().response_body(request)
        try:
            return await super().response_body(_with_labels(request, self.labels))
        except Rejected as denial:
            if not is_from_other_rule(denial.message):
                raise
            # The remedy comes first, because Events and conditions cut a long message short.
            summary = f"another admission rule rejects Usher's {request.call.resource}"
            raise Rejected(f"{summary} ({REMEDY}): {denial}") from None


def writes_own_object(request: HttpRequest) -> bool:
    """Whether the request can set labels on one of Usher's objects. A subresource's cannot."""
    call = request.call
    is_write = call.verb in ("create", "update", "patch")
    return is_write and not call.subresource and call.resource.name in _OWN_RESOURCES


def _with_labels(request: HttpRequest, labels: Mapping[str, str]) -> HttpRequest:
    """Label updates and patches too, so that an object from before the labels stays writable.

    An apply names ``labels`` even if it has none. Otherwise, the API server would remove the whole
    field with Usher's last label, including the labels that a mutating webhook has added.
    """
    common = {key: value for key, value in labels.items() if not _is_reserved(key, value, request)}
    is_apply = "fieldManager" in (request.query or {})
    if not (common or is_apply) or request.body is None:
        return request
    metadata = request.body.get("metadata") or {}
    given = metadata.get("labels") or {}
    # An update repeats the stored labels, which may be outdated. Any other write has Usher's own.
    merged = given | common if request.call.verb == "update" else common | given
    return request._replace(body={**request.body, "metadata": {**metadata, "labels": merged}})


def _is_reserved(key: str, value: str, request: HttpRequest) -> bool:
    """Whether Usher, or a client of the Eviction API, would read a meaning into the label."""
    names_participant = request.call.resource == EVICTIONS and value in _PARTICIPANT_ROLES
    return names_participant or key.startswith(_OWN_PREFIX)
