"""Makes kubernetes-asyncio's kubeconfig loader pick the same context and credentials as kubectl."""

import os
from base64 import b64encode
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from kubernetes_asyncio.config import ConfigException
from kubernetes_asyncio.config.exec_provider import ExecProvider
from kubernetes_asyncio.config.kube_config import ConfigNode, KubeConfigLoader

from usher_responder._exec_plugin import run_plugin
from usher_responder._files import read_file, read_kubeconfig

_PLUGIN_CERTIFICATE: Final = {
    "clientCertificateData": "client-certificate-data",
    "clientKeyData": "client-key-data",
}
"""The kubeconfig's field for each field of an ExecCredential."""


class Loader(KubeConfigLoader):
    """Loads one context of the kubeconfig files in ``paths``. Raises ConfigException."""

    def __init__(self, paths: str, context: str | None = None) -> None:
        super().__init__(_merge_files(paths), context, config_base_path=None)
        self._fields: dict[str, Any] = self._user.value if self._user else {}
        if self.provider not in (None, "gcp", "oidc"):
            raise ConfigException(f"auth-provider {self.provider} is not supported")
        # In kubectl, static credentials override exec.
        static = ("token", "tokenFile", "username", "client-certificate", "client-certificate-data")
        if any(map(self._fields.get, static)):
            self._fields.pop("exec", None)

    def impersonation_headers(self) -> list[tuple[str, str]]:
        """Return the kubeconfig user's Impersonate-* headers, which kubernetes-asyncio ignores."""
        user, uid = self._fields.get("as") or "", self._fields.get("as-uid")
        headers = [("Impersonate-Uid", uid)] if uid else []
        headers += (("Impersonate-Group", each) for each in self._fields.get("as-groups") or ())
        for key, values in (self._fields.get("as-user-extra") or {}).items():
            headers += ((f"Impersonate-Extra-{quote(key, safe='')}", each) for each in values)
        if (headers or user) and not user.strip():
            raise ConfigException("impersonation needs a user name in the kubeconfig field 'as'")
        return [("Impersonate-User", user), *headers] if user else []

    async def _load_authentication(self) -> None:
        # The library would also send credentials without TLS, where kubectl sends none.
        if not (self._cluster and str(self._cluster.safe_get("server")).startswith("https://")):
            return
        # In kubectl, tokenFile overrides token.
        if self._user and (file := self._fields.pop("tokenFile", None)):
            path = Path(self._get_base_path(self._user.path), file)
            self._fields["token"] = read_file(str(path)).decode()
        await super()._load_authentication()

    async def load_from_exec_plugin(self) -> bool:
        """Put the plugin's credentials into the user's fields, and let the library load those."""
        status = await run_plugin(ExecProvider(ConfigNode("exec", self._fields["exec"])))
        if token := status.get("token"):
            self._fields["token"] = token
        elif _PLUGIN_CERTIFICATE.keys() <= status.keys():
            for source, field in _PLUGIN_CERTIFICATE.items():
                self._fields[field] = b64encode(status[source].encode()).decode()
        else:
            raise ConfigException("the credential plugin returned no token or certificate")
        return False

    async def _refresh_oidc(self, provider: object) -> None:  # noqa: ARG002 - overrides
        # The library would send the refresh token without verifying the issuer's certificate.
        raise ConfigException(
            "the OIDC id-token is missing or expiring, and the SDK does not refresh it; "
            "use an exec plugin such as kubelogin"
        )


def _merge_files(paths: str) -> ConfigNode:
    """Merge the files that exist. As in kubectl, the first one to set a value wins."""
    named: dict[str, dict[str, ConfigNode]] = {"clusters": {}, "contexts": {}, "users": {}}
    context = None
    expanded = (os.path.expanduser(each) for each in paths.split(os.pathsep))  # noqa: PTH111
    files = [each for each in expanded if each and Path(each).exists()]
    if not files:
        raise ConfigException(f"{paths}: there is no such kubeconfig")
    for file in files:
        config = ConfigNode(file, read_kubeconfig(file), file)
        context = context or config.safe_get("current-context")
        for kind, entries in named.items():
            for each in config.safe_get(kind) or ():
                entry = ConfigNode(f"{file}/{kind}", each, file)
                entries.setdefault(str(entry["name"]), entry)
    lists = {kind: list(entries.values()) for kind, entries in named.items()}
    return ConfigNode(paths, {"current-context": context, **lists})
