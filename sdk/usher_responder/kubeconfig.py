"""Makes kubernetes-asyncio's kubeconfig loader pick the same context and credentials as kubectl."""

from typing import Any
from urllib.parse import quote

from kubernetes_asyncio.config import ConfigException
from kubernetes_asyncio.config.kube_config import KubeConfigLoader, KubeConfigMerger


class Loader(KubeConfigLoader):
    """Loads one context of the kubeconfig files in ``paths``. Raises ConfigException."""

    def __init__(self, paths: str, context: str | None = None) -> None:
        merger = KubeConfigMerger(paths)
        # kubectl takes the first file's current context; the library would take the last.
        contexts = (each.get("current-context") for each in merger.config_files.values())
        context = context or next(filter(None, contexts), None)
        super().__init__(merger.config, context, config_base_path=None)
        self._fields: dict[str, Any] = self._user.value if self._user else {}
        if self.provider not in (None, "gcp", "oidc"):
            raise ConfigException(f"auth-provider {self.provider} is not supported")
        # In kubectl, tokenFile overrides token, and static credentials override exec.
        if self._fields.get("tokenFile"):
            self._fields.pop("token", None)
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
        if self._cluster and str(self._cluster.safe_get("server")).startswith("https://"):
            await super()._load_authentication()

    async def _refresh_oidc(self, provider: object) -> None:  # noqa: ARG002 - overrides
        # The library would send the refresh token without verifying the issuer's certificate.
        raise ConfigException(
            "the OIDC id-token is missing or expiring, and the SDK does not refresh it; "
            "use an exec plugin such as kubelogin"
        )
