"""The proxy for a connection, and the setting that it came from."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final
from urllib.parse import urlsplit

from cluster._connection.kubeconfig import ConfigurationError
from cluster._connection.proxy_environment import environment_proxy

SOCKS_SCHEMES: Final = ("socks5", "socks5h")
"""As in Go, they are the same: the proxy resolves the server's name."""
_SCHEMES: Final = ("http", "https", *SOCKS_SCHEMES)
_MAX_SOCKS_CREDENTIAL: Final = 255


class ProxyUrlError(ConfigurationError):
    """A proxy's URL is unusable. The message names the setting to correct."""

    @property
    def explanation(self) -> str:
        return f"{self}."


@dataclass(frozen=True, slots=True)
class Proxy:
    url: str = field(repr=False)
    """It may contain a password."""
    setting: str

    def __str__(self) -> str:
        parts = urlsplit(self.url)
        return f"the proxy {parts.scheme}://{parts.netloc.rpartition('@')[2]} from {self.setting}"


def choose_proxy(
    server: str, environment: Mapping[str, str], proxy_url: str | None = None
) -> Proxy | None:
    """Return a kubeconfig's ``proxy_url``, or else the environment's proxy for ``server``.

    Raises ProxyUrlError.
    """
    if proxy_url:
        proxy = Proxy(proxy_url, "the kubeconfig's proxy-url")
    elif url := environment_proxy(server, environment):
        variable = f"{urlsplit(server).scheme}_proxy"
        proxy = Proxy(url, variable.upper() if environment.get(variable.upper()) else variable)
    else:
        return None
    if requirement := _unmet_requirement(proxy.url):
        raise ProxyUrlError(f"{proxy.setting}: the proxy's URL {requirement}")
    return proxy


def _unmet_requirement(text: str) -> str | None:
    """Say what is wrong with a proxy's URL, without quoting any part of it."""
    from yarl import URL  # noqa: PLC0415 - aiohttp's parser, which offline commands do not need

    form = "must begin with http://, https:// or socks5:// and name a valid host and port"
    try:
        url = URL(text)
        if url.scheme not in _SCHEMES or not url.host:
            return form
    except ValueError:
        return form
    if "@" in url.raw_path_qs + url.raw_fragment:  # Part of the password was read as the port.
        return "must have its user and password percent-encoded"
    is_socks = url.scheme in SOCKS_SCHEMES
    for credential in (url.user or "", url.password or ""):
        if is_socks and not (credential.isascii() and len(credential) <= _MAX_SOCKS_CREDENTIAL):
            return (
                f"must have a user and password of up to {_MAX_SOCKS_CREDENTIAL} ASCII characters"
            )
    return None
