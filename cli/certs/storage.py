"""Locate the stored certificates and the webhook configurations that must trust them."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Annotated

import click

from certs.injection import CaBundleClient, ConfigurationRef
from certs.store import CertificateStore, DirectoryStore, SecretStore
from cli.clients import ClusterOptions, connect
from cli.exits import InputError
from cli.settings.model import Option
from cli.settings.values import KEY
from cluster import clock
from cluster.client import Cluster
from cluster.key import Key
from cluster.resources import MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS


@dataclass(frozen=True, slots=True)
class StoreLocation:
    """The Secret or directory that stores the certificates, and the caBundles to maintain."""

    secret: Key | None
    directory: Path | None
    cluster: Callable[[], Cluster]
    """Creates the client. Called only for a Secret or a webhook configuration."""
    targets: tuple[ConfigurationRef, ...] = ()

    @asynccontextmanager
    async def open(self) -> AsyncIterator["OpenCertificateStore"]:
        """Open the certificate Secret or directory, connecting to the cluster only if needed."""
        if self.secret is None and not self.targets:
            yield OpenCertificateStore(
                _directory_store(self.directory), CaBundleClient(None, ()), clock.now
            )
            return
        async with self.cluster() as cluster:
            secret = SecretStore(cluster, self.secret) if self.secret else None
            # API servers verify the certificates, so use their clock.
            yield OpenCertificateStore(
                secret or _directory_store(self.directory),
                CaBundleClient(cluster, self.targets),
                lambda: clock.now() - cluster.clock_ahead,
            )


@dataclass(frozen=True, slots=True)
class OpenCertificateStore:
    store: CertificateStore
    bundles: CaBundleClient
    wall: Callable[[], datetime]
    """Returns the current time for validity checks."""


def _directory_store(path: Path | None) -> DirectoryStore:
    if path is None:
        raise InputError("--secret NAMESPACE/NAME or --dir DIR is needed")
    return DirectoryStore(path)


class StorageOptions(ClusterOptions):
    secret: Annotated[
        Key | None, Option("Secret with tls.crt, tls.key, ca.crt and ca.key.", type=KEY)
    ] = None
    directory: Annotated[
        Path | None,
        Option(
            "Directory with tls.crt, tls.key, ca.crt and ca.key.",
            "--dir",
            type=click.Path(file_okay=False, path_type=Path),
        ),
    ] = None
    validating: Annotated[
        tuple[str, ...],
        Option(
            "ValidatingWebhookConfiguration that must trust the CA. May be repeated.",
            metavar="NAME",
        ),
    ] = ()
    mutating: Annotated[
        tuple[str, ...],
        Option(
            "MutatingWebhookConfiguration that must trust the CA. May be repeated.", metavar="NAME"
        ),
    ] = ()

    def store_location(self, *, retry: bool = True) -> StoreLocation:
        """Return the certificate Secret or directory, and the caBundles, that the flags name."""
        client = connect if retry else Cluster  # only connect() honors Retry-After
        targets = (
            *(ConfigurationRef(VALIDATING_CONFIGURATIONS, name) for name in self.validating),
            *(ConfigurationRef(MUTATING_CONFIGURATIONS, name) for name in self.mutating),
        )
        return StoreLocation(
            self.secret,
            self.directory,
            lambda: client(self.load_kubeconfig(), "usher-certs"),
            targets,
        )
