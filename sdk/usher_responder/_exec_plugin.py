"""Runs a credential plugin. kubernetes-asyncio's own runner reads its output without a limit."""

import json
import sys

from kubernetes_asyncio.config import ConfigException
from kubernetes_asyncio.config.exec_provider import ExecProvider

from usher_responder._plugin_output import KIND, PluginError, read_output


async def run_plugin(plugin: ExecProvider) -> dict[str, str]:
    """Return the status of the plugin's ExecCredential. Raises ConfigException or OSError."""
    spec = {"interactive": sys.stdout.isatty()}
    info = json.dumps({"apiVersion": plugin.api_version, "kind": KIND, "spec": spec})
    name = f"credential plugin {plugin.args[0]}"
    try:
        output = await read_output(plugin.args, plugin.env | {"KUBERNETES_EXEC_INFO": info})
    except PluginError as error:
        raise ConfigException(f"{name} {error}") from None
    try:
        credential = json.loads(output)
        version, status = credential["apiVersion"], dict(credential["status"])
    except ValueError, KeyError, TypeError, RecursionError:
        raise ConfigException(f"{name} did not print an {KIND}") from None
    if version != plugin.api_version:
        raise ConfigException(f"{name} returned {version!r}, not {plugin.api_version!r}")
    return status
