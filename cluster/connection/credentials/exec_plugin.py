"""Run a credential plugin.

kubernetes-asyncio's own runner hides the plugin's login prompts and omits the cluster information.
Source: ``k8s.io/client-go/plugin/pkg/client/auth/exec/exec.go``.
"""

import asyncio
import json
import os
import shutil
from base64 import b64encode
from pathlib import Path
from typing import Final

import msgspec
from usher_responder._plugin_output import KIND, PluginError, read_output

from cluster.connection.credentials.schema import ExecConfig
from cluster.connection.kubeconfig import ConfigurationError, Settings
from cluster.files.content import read_file
from rules.model.api import ApiType
from rules.text.texts import printable

_GROUP: Final = "client.authentication.k8s.io"


class _ExecCredentialStatus(ApiType):
    token: str | None = None
    client_certificate_data: str | None = None
    client_key_data: str | None = None


class _ExecCredential(ApiType):
    api_version: str = ""
    status: _ExecCredentialStatus = _ExecCredentialStatus()


async def run_plugin(plugin: ExecConfig, cluster: Settings) -> Settings:
    """Return the plugin's credentials as kubeconfig user fields. Raises ConfigurationError."""
    if not plugin.command or not plugin.api_version:
        raise ConfigurationError("exec needs a command and an apiVersion")
    interactive = plugin.interactive_mode != "Never" and os.isatty(0)
    if plugin.interactive_mode == "Always" and not interactive:
        raise _plugin_error(
            plugin, "has interactiveMode: Always, but standard input is not a terminal"
        )
    spec: Settings = {"interactive": interactive}
    if plugin.provide_cluster_info:
        spec["cluster"] = _cluster_info(cluster)
    info = json.dumps({"apiVersion": plugin.api_version, "kind": KIND, "spec": spec})
    return _parse_credentials(plugin, await _run(plugin, info, interactive=interactive))


async def _run(plugin: ExecConfig, info: str, *, interactive: bool) -> bytes:
    variables = {variable.name: variable.value for variable in plugin.env}
    program = shutil.which(plugin.command) or plugin.command  # which() finds .cmd files on Windows.
    try:
        return await read_output(
            [program, *plugin.args],
            {**os.environ, **variables, "KUBERNETES_EXEC_INFO": info},
            stdin=None if interactive else asyncio.subprocess.DEVNULL,
        )
    except PluginError as error:
        raise _plugin_error(plugin, str(error)) from None
    except OSError as error:
        reason = f"could not be started: {error.strerror}"
        raise _plugin_error(plugin, reason, *plugin.install_hint.splitlines()) from None


def _cluster_info(cluster: Settings) -> Settings:
    info = dict(cluster)
    if file := info.pop("certificate-authority", None):
        info["certificate-authority-data"] = b64encode(read_file(Path(file))).decode()
    extensions = {each["name"]: each.get("extension") for each in info.pop("extensions", ())}
    return info | {"config": extensions.get(f"{_GROUP}/exec")}


def _parse_credentials(plugin: ExecConfig, output: bytes) -> Settings:
    try:
        credential = msgspec.json.decode(output, type=_ExecCredential)
    except msgspec.DecodeError as error:
        raise _plugin_error(plugin, f"did not print an {KIND}: {error}") from None
    if credential.api_version != plugin.api_version:
        raise _plugin_error(
            plugin, f"returned '{credential.api_version}', not '{plugin.api_version}'"
        )
    status = credential.status
    fields = {"token": status.token} if status.token else {}
    if status.client_certificate_data and status.client_key_data:
        fields["client-certificate-data"] = _base64(status.client_certificate_data)
        fields["client-key-data"] = _base64(status.client_key_data)
    elif status.client_certificate_data or status.client_key_data or not fields:
        raise _plugin_error(plugin, "must return a token, or a certificate with its key")
    return fields


def _base64(text: str) -> str:
    return b64encode(text.encode()).decode()


def _plugin_error(plugin: ExecConfig, reason: str, *hints: str) -> ConfigurationError:
    lines = (f"credential plugin {plugin.command} {reason}", *hints)
    return ConfigurationError("\n".join(map(printable, lines)))
