"""Loads one context's address and credentials with kubernetes-asyncio.

The library ranks credentials differently from client-go and ignores conflicts between them. So the
user is first reduced to the credentials that kubectl would send.
Source: ``k8s.io/client-go/tools/clientcmd``, client_config.go and validation.go.
"""

from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Final

from kubernetes_asyncio import client, config
from kubernetes_asyncio.config.kube_config import KubeConfigLoader

from usher_responder._kubeconfig import KubeconfigError, Settings
from usher_responder._kubeconfig.contexts import Context
from usher_responder._kubeconfig.files import decode_text, read_if_exists
lazy from usher_responder._kubeconfig.plugin import run_plugin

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

type _Read = Callable[[Path], bytes | None]
type _IdToken = Callable[[Settings], Awaitable[str]]


class _Loader(KubeConfigLoader):
    async def _refresh_oidc(self, provider: object) -> None:  # noqa: ARG002 - overrides
        # The library would send the refresh token without verifying the issuer's certificate.
        raise KubeconfigError(
            "the OIDC id-token is missing or expiring, and the SDK does not refresh it; "
            "use an exec plugin such as kubelogin"
        )


async def load_context(
    context: Context, *, read: _Read = read_if_exists, id_token: _IdToken | None = None
) -> client.Configuration:
    """Return the library's configuration for ``context``. Raises KubeconfigError.

    ``read`` returns the content of a token file, or None if it is missing. ``id_token`` returns a
    valid token for the ``config`` of an OIDC provider; without it, none is refreshed.
    """
    if context.is_strict:
        _validate(context.cluster | context.user)
    has_tls = context.cluster.get("server", "").startswith("https://")
    # kubectl sends no credentials without TLS.
    user = await _effective_user(context, read, id_token) if has_tls else {}
    name, loaded = context.name, client.Configuration()
    kubeconfig = {
        "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        "clusters": [{"name": name, "cluster": context.cluster}],
        "users": [{"name": name, "user": user}],
    }
    try:
        await _Loader(kubeconfig, name).load_and_set(loaded)
    except config.ConfigException as error:
        raise KubeconfigError(f"no usable configuration: {error}") from None
    return loaded


def _validate(fields: Settings) -> None:
    if not fields.get("server", "").startswith(("https://", "http://")):
        raise KubeconfigError("the cluster's server must start with https:// or http://")
    for first, second in _CONFLICTS:
        if fields.get(first) and fields.get(second):
            raise KubeconfigError(f"{first} and {second} cannot both be set")


async def _effective_user(context: Context, read: _Read, id_token: _IdToken | None) -> Settings:
    user = dict(context.user)
    plugin, provider = user.pop("exec", None), user.pop("auth-provider", {})
    if provider.get("name") not in (None, "oidc", "gcp"):
        raise KubeconfigError(f"unsupported auth-provider {provider['name']!r}; use exec")
    if "name" in provider and not context.is_strict:  # The library ranks it above a token.
        return user | {"auth-provider": provider}
    if "tokenFile" in user:
        file = Path(user.pop("tokenFile"))
        content = read(file)
        user["token"] = decode_text(file, content or b"").strip() or user.get("token", "")
        if not user["token"] and (content is None or context.is_strict):
            raise KubeconfigError(f"tokenFile {file} is missing or empty")
    if "token" in user or "username" in user:
        return {"password": ""} | user
    if id_token and provider.get("name") == "oidc":
        return user | {"token": await id_token(provider.get("config", {}))}
    if "name" in provider:
        return user | {"auth-provider": provider}
    if plugin is not None and _CERTIFICATE.isdisjoint(user):
        return await run_plugin(context)
    return user
