"""Tests whether the upstream controller works, with an EvictionRequest that only it answers.

The request is withdrawn and names no existing pod, so it evicts nothing. The upstream controller
still writes its status (``syncEvictionRequest`` in pkg/controller/evictionrequest of Kubernetes
1.38.0-rc.0). An answered request is replaced for the next test. So is an unanswered one: after
failed writes, the upstream controller backs off for up to 1,000 seconds, but it handles a new
request at once.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import datetime, timedelta
from typing import Any, Final

from cluster.client import Cluster
from cluster.failures import Conflict, NotFound
from cluster.installation.upstream import PROBE_REQUESTER
from cluster.resources import EVICTION_REQUESTS
from drain.objects.key import Key
from rules.model.api import API_VERSION, Intent
from rules.text.times import format_time, parse_time

MANAGER: Final = "evictionrequest-controller"
"""The upstream controller's field manager."""
NAME: Final = "usher-upstream-probe"
_NO_POD: Final = {"name": NAME, "uid": "00000000-0000-4000-8000-000000000000"}
_RENEWAL: Final = timedelta(seconds=10)
"""The age at which an answered request is replaced."""
_RETRY: Final = timedelta(seconds=15)
"""The age at which an unanswered request is replaced."""
_EARLY_RETRY: Final = timedelta(seconds=2)
"""The same while the upstream controller seems to write Evictions."""
_SILENT_SINCE_ANNOTATION: Final = "probe.usher.dev/unanswered-since"
"""On the replacement of an unanswered request: when the first unanswered one was created."""


class UpstreamProbe:
    def __init__(self, cluster: Cluster, namespace: str, leads: Callable[[], bool]) -> None:
        """Every replica reads the request in ``namespace``. Only the leader writes it."""
        self._cluster = cluster
        self._leads = leads
        self.key = Key(namespace, NAME)

    async def silence(self, *, expects_answer: bool = False) -> timedelta | None:
        """Return how long the requests have been unanswered, or None if the last one is answered.

        ``expects_answer`` replaces an unanswered request sooner. Raises ClusterFailure.
        """
        try:
            metadata = (await self._cluster.get(EVICTION_REQUESTS, self.key))["metadata"]
        except NotFound:
            await self._create({})
            return timedelta()
        now = self._cluster.time.now()
        created = parse_time(metadata["creationTimestamp"])
        age = abs(now - created)  # the API server's clock may have been set back
        if any(each.get("manager") == MANAGER for each in metadata.get("managedFields", ())):
            if age >= _RENEWAL:
                await self._replace(metadata["uid"], {})
            return None
        since = _silent_since(metadata) or created
        if age >= (_EARLY_RETRY if expects_answer else _RETRY):
            await self._replace(metadata["uid"], {_SILENT_SINCE_ANNOTATION: format_time(since)})
        return abs(now - since)

    async def _replace(self, uid: str, annotations: Mapping[str, str]) -> None:
        if not self._leads():
            return
        with suppress(Conflict, NotFound):
            await self._cluster.delete(EVICTION_REQUESTS, self.key, uid)
        await self._create(annotations)

    async def _create(self, annotations: Mapping[str, str]) -> None:
        if not self._leads():
            return
        spec = {
            "requester": PROBE_REQUESTER,
            "intent": Intent.WITHDRAWN.value,
            "target": {"pod": _NO_POD},
        }
        document = {
            "apiVersion": API_VERSION,
            "kind": "EvictionRequest",
            "metadata": {"name": NAME, "annotations": annotations},
            "spec": spec,
        }
        with suppress(Conflict):
            await self._cluster.create(EVICTION_REQUESTS, self.key.namespace, document)


def _silent_since(metadata: Mapping[str, Any]) -> datetime | None:
    try:
        return parse_time(metadata.get("annotations", {}).get(_SILENT_SINCE_ANNOTATION, ""))
    except ValueError:
        return None
