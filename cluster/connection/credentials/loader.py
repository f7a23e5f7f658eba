"""Load a context with the SDK's loader, and refresh its OIDC token, which the SDK does not."""

from collections.abc import Iterable
from pathlib import Path

from usher_responder._kubeconfig.contexts import Context
from usher_responder._kubeconfig.credentials import load_context
lazy from kubernetes_asyncio.client import Configuration

from cluster.connection.kubeconfig import configuration_errors, read_files
lazy from cluster.connection.credentials.oidc import id_token


async def load_credentials(context: Context, files: Iterable[Path]) -> Configuration:
    """Load ``context``, which came from the kubeconfigs ``files``. Raises ConfigurationError."""
    with configuration_errors():
        return await load_context(
            context,
            read=lambda file: read_files([file])[file],
            id_token=lambda config: id_token(config, files),
        )
