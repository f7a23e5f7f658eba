"""Read which pods the API server sends to Usher's pod webhook."""

from collections.abc import Mapping, Sequence
from time import monotonic
from typing import Final

from cachetools import TTLCache

from cluster.client import Cluster
from cluster.installation.registration.webhooks import POD_WEBHOOK, Webhook, WebhookConfiguration
from cluster.reads import get_or_none, if_permitted
from cluster.resources import VALIDATING_CONFIGURATIONS
from drain.objects.key import Key
from rules.model.decode import decode_model

_CACHE_SECONDS: Final = 10.0
_FOR_EVERY_POD: Final = (Webhook(POD_WEBHOOK),)


class PodWebhookReader:
    """Needs the certificate agent's permissions, which a sidecar shares with the webhook.

    Without them, every pod counts as validated: a needless hold costs less than a lost pod.
    """

    def __init__(self, cluster: Cluster, leases: Sequence[Key]) -> None:
        self._cluster = cluster
        self._release = leases[0].name.removesuffix("-controller") if leases else "usher"
        """The chart names the controller's Lease and the webhook configurations after it."""
        self._cache: TTLCache[str, Sequence[Webhook]] = TTLCache(1, _CACHE_SECONDS, monotonic)

    async def is_called_for(
        self, labels: Mapping[str, str], namespace_labels: Mapping[str, str] | None
    ) -> bool:
        """``namespace_labels`` is None if they are unknown. May raise ClusterFailure."""
        webhooks = self._cache.get(POD_WEBHOOK)
        if webhooks is None:
            webhooks = self._cache[POD_WEBHOOK] = await self._read_webhooks()
        if namespace_labels is None:
            return bool(webhooks)
        return any(each.selects(labels, namespace_labels) for each in webhooks)

    async def _read_webhooks(self) -> Sequence[Webhook]:
        """The role names only registered configurations, so the main one tells what a 403 means."""
        if await self._read_configuration(self._release) is None:
            return _FOR_EVERY_POD
        configuration = await self._read_configuration(f"{self._release}-pods")
        return configuration.webhooks if configuration else ()

    async def _read_configuration(self, name: str) -> WebhookConfiguration | None:
        read = get_or_none(self._cluster, VALIDATING_CONFIGURATIONS, Key("", name))
        document = await if_permitted(read, [])
        return decode_model(WebhookConfiguration, document) if document else None
