"""Runs a credential plugin.

kubernetes-asyncio's own runner hides the plugin's login prompts, omits the cluster information, and
reads the output without a limit. Source: ``k8s.io/client-go/plugin/pkg/client/auth/exec/exec.go``.
"""

import asyncio
import json
import os
import shutil
from base64 import b64encode
from pathlib import Path
from typing import Final

from usher_responder._kubeconfig import KubeconfigError, Settings
from usher_responder._kubeconfig.contexts import Context
from usher_responder._kubeconfig.files import read_file
from usher_responder._kubeconfig.plugin_output import KIND, PluginError, read_output

_CONFIG_EXTENSION: Final = "client.authentication.k8s.io/exec"


async def run_plugin(context: Context) -> Settings:
    """Return the plugin's credentials as kubeconfig user fields. Raises KubeconfigError."""
    plugin = context.user["exec"]
    if "command" not in plugin or "apiVersion" not in plugin:
        raise KubeconfigError("exec needs a command and an apiVersion")
    name = f"credential plugin {plugin['command']}"
    try:
        return _parse_credentials(await _run(plugin, context), plugin["apiVersion"])
    except PluginError as error:
        raise KubeconfigError(f"{name} {error}") from None
    except OSError as error:
        hints = plugin.get("installHint", "").splitlines()
        raise KubeconfigError(f"{name} could not be started: {error.strerror}", *hints) from None


async def _run(plugin: Settings, context: Context) -> bytes:
    mode = plugin.get("interactiveMode")
    is_interactive = mode != "Never" and os.isatty(0)
    if mode == "Always" and not is_interactive and context.is_strict:
        raise PluginError("has interactiveMode: Always, but standard input is not a terminal")
    spec: Settings = {"interactive": is_interactive}
    if plugin.get("provideClusterInfo"):
        spec["cluster"] = _cluster_info(context.cluster)
    info = json.dumps({"apiVersion": plugin["apiVersion"], "kind": KIND, "spec": spec}, default=str)
    variables = {each.get("name", ""): each.get("value", "") for each in plugin.get("env", ())}
    program = shutil.which(plugin["command"]) or plugin["command"]  # It finds Windows' .cmd files.
    return await read_output(
        [program, *plugin.get("args", ())],
        {**os.environ, **variables, "KUBERNETES_EXEC_INFO": info},
        stdin=None if is_interactive else asyncio.subprocess.DEVNULL,
    )


def _cluster_info(cluster: Settings) -> Settings:
    info = {name: value for name, value in cluster.items() if value}
    if file := info.pop("certificate-authority", None):
        info.setdefault("certificate-authority-data", b64encode(read_file(Path(file))).decode())
    extensions = {each.get("name"): each.get("extension") for each in info.pop("extensions", ())}
    return info | {"config": extensions.get(_CONFIG_EXTENSION)}


def _parse_credentials(output: bytes, version: str) -> Settings:
    try:
        credential = json.loads(output)
    except json.JSONDecodeError as error:
        raise PluginError(f"did not print an {KIND}: malformed JSON: {error}") from None
    except ValueError, RecursionError:
        raise PluginError(f"did not print an {KIND}: malformed JSON") from None
    if (returned := _string_field(credential, "apiVersion")) != version:
        raise PluginError(f"returned '{returned}', not '{version}'")
    token, certificate, key = (
        _string_field(credential.get("status") or {}, name)
        for name in ("token", "clientCertificateData", "clientKeyData")
    )
    fields = {"token": token} if token else {}
    if certificate and key:
        fields["client-certificate-data"] = b64encode(certificate.encode()).decode()
        fields["client-key-data"] = b64encode(key.encode()).decode()
    if not fields:
        raise PluginError("must return a token, or a certificate with its key")
    return fields


def _string_field(value: object, name: str) -> str:
    if not isinstance(value, dict):
        raise PluginError(f"did not print an {KIND}: expected an object with {name}")
    field = value.get(name) or ""
    if not isinstance(field, str):
        raise PluginError(f"did not print an {KIND}: {name} must be a string")
    return field
