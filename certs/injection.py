"""Reads and writes the ``caBundle`` of webhook configurations.

A write sets all of the store's CAs, and is conditional on the resourceVersion of a configuration
that was read *before* the store. An agent with a stale store therefore also has a stale
configuration, and its write conflicts. A CA that is in use is never removed by accident.
For a store that is itself outdated, see :mod:`certs.restored_store`.
"""

import base64
from collections.abc import Iterable, Sequence
from typing import Any, Final, NamedTuple

from cryptography import x509

from certs.contents import decode_bundle, encode_bundle
from certs.gate_secret import wanted_path
from certs.serving_pods import may_be_served
from cluster.client import Cluster, Document
from cluster.installation.registration.webhooks import KINDS
from cluster.reads import get_or_none
from cluster.resources import Resource
from drain.objects.key import Key

_MANAGER: Final = "usher-certs"
"""The field manager. It owns only the caBundles and the gate's path; installers keep the rest."""
_API_VERSION: Final = "admissionregistration.k8s.io/v1"


class ConfigurationRef(NamedTuple):
    """The kind and name of a webhook configuration whose caBundles Usher manages."""

    resource: Resource
    name: str

    def __str__(self) -> str:
        return f"{KINDS[self.resource]} {self.name}"


class WebhookConfiguration(NamedTuple):
    target: ConfigurationRef
    document: Document

    @property
    def bundles(self) -> dict[str, tuple[x509.Certificate, ...]]:
        """The CAs of each webhook, by name. An unreadable caBundle counts as empty."""
        webhooks = self.document.get("webhooks") or ()
        return {webhook["name"]: _parse_ca_bundle(webhook) for webhook in webhooks}

    def has_authorities(self, authorities: Sequence[x509.Certificate]) -> bool:
        """Return whether every caBundle has exactly these CAs, in any order."""
        return all(set(found) == set(authorities) for found in self.bundles.values())


class CaBundleClient:
    """Reads and writes webhook configurations' caBundles. Needs ``get`` and ``patch`` on each."""

    def __init__(self, cluster: Cluster | None, targets: Iterable[ConfigurationRef]) -> None:
        """Manage the caBundles of ``targets``. ``cluster`` may be None if there are no targets."""
        self._cluster = cluster
        self._targets = tuple(targets)
        self.last_read: list[WebhookConfiguration] | None = None
        """For the registration monitor. None during a read, and after one has failed."""

    async def read(self) -> list[WebhookConfiguration]:
        """Fetch the webhook configurations, skipping missing ones. Raises ClusterFailure."""
        self.last_read = None
        self.last_read = await self._fetch()
        return self.last_read

    async def _fetch(self) -> list[WebhookConfiguration]:
        found: list[WebhookConfiguration] = []
        if self._cluster is None:
            return found
        for target in self._targets:
            document = await get_or_none(self._cluster, target.resource, Key("", target.name))
            if document is None:
                continue  # it may be installed later; certs.monitor reports it
            found.append(WebhookConfiguration(target, document))
        return found

    async def may_be_served(self, configurations: Iterable[WebhookConfiguration]) -> bool:
        """Return whether a pod may be answering these webhooks. Raises ClusterFailure."""
        documents = (each.document for each in configurations)
        return self._cluster is None or await may_be_served(self._cluster, documents)

    async def write(
        self,
        read: WebhookConfiguration,
        authorities: Sequence[x509.Certificate],
        gate_secret: str,
    ) -> None:
        """Set every caBundle of a webhook configuration to ``authorities``.

        If the configuration asks for it, the same write puts ``gate_secret`` into its path.
        Raises ClusterFailure, and Conflict if the configuration changed after it was read.
        """
        target, metadata = read.target, read.document["metadata"]
        content = base64.b64encode(encode_bundle(authorities)).decode()
        client: dict[str, Any] = {"caBundle": content}
        if path := wanted_path(read.document, gate_secret):
            client["service"] = {"path": path}
        patch: dict[str, Any] = {
            "apiVersion": _API_VERSION,
            "kind": KINDS[target.resource],
            "metadata": {
                "name": target.name,
                "uid": metadata["uid"],
                "resourceVersion": metadata["resourceVersion"],
            },
            "webhooks": [{"name": name, "clientConfig": client} for name in read.bundles],
        }
        if self._cluster is not None:
            key = Key("", target.name)
            await self._cluster.apply(target.resource, key, patch, manager=_MANAGER)


def _parse_ca_bundle(webhook: Document) -> tuple[x509.Certificate, ...]:
    content = (webhook.get("clientConfig") or {}).get("caBundle") or ""
    try:
        return decode_bundle(base64.b64decode(content))
    except ValueError:
        return ()
