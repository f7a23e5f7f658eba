"""Load one kubeconfig context with kubernetes-asyncio.

The library ranks credentials differently from client-go and ignores conflicts between them. So the
user is first reduced to the credentials that kubectl would send.
Source: ``k8s.io/client-go/tools/clientcmd``, client_config.go and validation.go.
"""

from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final

from kubernetes_asyncio import client, config

from cluster.connection.credentials.exec_plugin import run_plugin
from cluster.connection.credentials.oidc import id_token
from cluster.connection.credentials.schema import ExecConfig
from cluster.connection.kubeconfig import ConfigurationError, Settings, read_files
from cluster.files.content import decode_text

_CONFLICTS: Final = (
    ("certificate-authority", "certificate-authority-data"),
    ("certificate-authority", "insecure-skip-tls-verify"),
    ("certificate-authority-data", "insecure-skip-tls-verify"),
    ("client-certificate", "client-certificate-data"),
    ("client-key", "client-key-data"),
    ("token", "username"),
    ("tokenFile", "username"),
    ("exec", "auth-provider"),
)
_CERTIFICATE: Final = frozenset({"client-certificate", "client-certificate-data"})


async def load_context(settings: Settings, files: Iterable[Path]) -> Any:
    """Return a kubernetes-asyncio Configuration for the one-context kubeconfig ``settings``.

    ``files`` are the kubeconfigs that it came from. Raises ConfigurationError.
    """
    (entry,), cluster = settings["users"], settings["clusters"][0]["cluster"]
    _validate_context(cluster | entry["user"])
    has_tls = cluster["server"].startswith("https://")  # kubectl sends no credentials without
    user = await _effective_user(entry["user"], cluster, files) if has_tls else {}
    loaded = client.Configuration()
    try:
        await config.load_kube_config_from_dict(
            settings | {"users": [entry | {"user": user}]}, client_configuration=loaded
        )
    except config.ConfigException as error:
        raise ConfigurationError(f"no usable configuration: {error}") from None
    return loaded


def _validate_context(fields: Settings) -> None:
    if not fields.get("server", "").startswith(("https://", "http://")):
        raise ConfigurationError("the cluster's server must start with https:// or http://")
    for first, second in _CONFLICTS:
        if first in fields and second in fields:
            raise ConfigurationError(f"{first} and {second} cannot both be set")


async def _effective_user(fields: Settings, cluster: Settings, files: Iterable[Path]) -> Settings:
    user = dict(fields)
    plugin, provider = user.pop("exec", None), user.pop("auth-provider", None)
    if provider and provider["name"] not in ("oidc", "gcp"):
        raise ConfigurationError(f"unsupported auth-provider {provider['name']!r}; use exec")
    if file := user.pop("tokenFile", None):
        user["token"] = _read_token(Path(file), fallback=user.get("token", ""))
    if "token" in user:
        return user
    if "username" in user:
        return {"password": ""} | user
    if plugin is not None and _CERTIFICATE.isdisjoint(user):
        return await run_plugin(ExecConfig.model_validate(plugin), cluster)
    if provider and provider["name"] == "oidc":
        user["token"] = await id_token(provider.get("config", {}), files)
    elif provider:
        user["auth-provider"] = provider
    return user


def _read_token(file: Path, fallback: str) -> str:
    token = decode_text(read_files([file])[file] or b"", "strict").strip() or fallback
    if not token:
        raise ConfigurationError(f"tokenFile {file} is missing or empty")
    return token
