"""Locate the stored certificates and the webhook configurations that must trust them."""

from pathlib import Path
from typing import Annotated

import click

from certs.injection import ConfigurationRef
from cli.certs.location import StoreLocation
from cli.command_line.model import Option
from cli.command_line.values import KEY
from cli.connection.clients import ClusterOptions, connect
from cluster.client import Cluster
from cluster.resources import MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS
from drain.objects.key import Key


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
