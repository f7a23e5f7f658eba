"""The proxy for a connection, or a configuration error that names the setting to correct."""

from collections.abc import Mapping

from usher_responder import _proxies
from usher_responder._proxies import Proxy

from cluster.connection.kubeconfig import ConfigurationError


class ProxyUrlError(ConfigurationError):
    """A proxy's URL is unusable. The message names the setting to correct."""

    @property
    def explanation(self) -> str:
        return f"{self}."


def choose_proxy(
    server: str, environment: Mapping[str, str], proxy_url: str | None = None
) -> Proxy | None:
    """Return a kubeconfig's ``proxy_url``, or else the environment's proxy for ``server``.

    Raises ProxyUrlError.
    """
    try:
        return _proxies.choose_proxy(server, environment, proxy_url)
    except ValueError as error:
        raise ProxyUrlError(str(error)) from None
