"""The client of ``usher drain`` and ``usher evict``."""

from collections.abc import Mapping, Sequence

import msgspec

from cli.connection.running_controller.search import find_lease
from cli.terminal.exits import InputError
from cluster.connection.kubeconfig import Kubeconfig
from cluster.connection.transport import HttpRequest
from cluster.failures import ClusterFailure, Rejected
from cluster.leases.controller_lease import annotation
from cluster.own_objects import COMMON_LABELS_ANNOTATION, OwnObjectsClient, writes_own_object
from cluster.responses.denials import is_from_other_rule
from drain.objects.key import Key


class DrainClient(OwnObjectsClient):
    """Repeats a write that another admission rule rejects, with the controller's common labels.

    It reads them only then, so they cost other clusters nothing, and may change during a drain.
    """

    def __init__(self, kubeconfig: Kubeconfig | None, leases: Sequence[Key]) -> None:
        super().__init__(kubeconfig, "usher-drain", {}, retries=10)
        self._leases = leases

    async def response_body(self, request: HttpRequest) -> bytes:
        tried = self.labels
        try:
            return await super().response_body(request)
        except Rejected as denial:
            if not (writes_own_object(request) and is_from_other_rule(denial.message)):
                raise
            try:
                self.labels = await self._read_labels()
            except (ClusterFailure, InputError, msgspec.DecodeError) as error:
                cause = f"cannot read commonLabels from the controller's Lease: {error}"
                raise Rejected(f"{denial}; {cause}") from None
            if self.labels == tried:
                raise
        return await super().response_body(request)

    async def _read_labels(self) -> Mapping[str, str]:
        _, lease = await find_lease(self, self._leases)
        text = annotation(lease, COMMON_LABELS_ANNOTATION) or "{}"
        return msgspec.json.decode(text, type=dict[str, str])
