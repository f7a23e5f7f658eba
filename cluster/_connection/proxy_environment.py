"""Selects a proxy from the environment by the rules of golang.org/x/net/http/httpproxy.

Some distributions set the proxy variables on all pods, with the Service and pod CIDRs in
``NO_PROXY``. Python's standard library does not understand CIDRs there.
"""

from collections.abc import Mapping
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Final
from urllib.parse import urlsplit

Address = IPv4Address | IPv6Address

_PORTS: Final = {"http": "80", "https": "443"}
"""The default port of each scheme."""


def environment_proxy(url: str, environment: Mapping[str, str]) -> str | None:
    """Return the proxy URL for ``url``, or None for a direct connection.

    Reads ``HTTPS_PROXY`` or ``HTTP_PROXY``, and ``NO_PROXY``. Upper-case names take precedence.
    """
    parts = urlsplit(url)
    proxy = _getenv(environment, f"{parts.scheme}_proxy")
    if not proxy or _is_bypassed(
        (parts.hostname or "").lower(),
        str(parts.port or _PORTS.get(parts.scheme, "")),
        _getenv(environment, "no_proxy"),
    ):
        return None
    return proxy if "://" in proxy else f"http://{proxy}"


def _getenv(environment: Mapping[str, str], name: str) -> str:
    return environment.get(name.upper()) or environment.get(name) or ""


def _is_bypassed(host: str, port: str, exceptions: str) -> bool:
    address = _parse_address(host)
    if host == "localhost" or (address and address.is_loopback):
        return True
    entries = (entry.strip().lower() for entry in exceptions.split(","))
    return any(_matches_no_proxy(entry, host, address, port) for entry in entries if entry)


def _matches_no_proxy(entry: str, host: str, address: Address | None, port: str) -> bool:
    """Whether a ``NO_PROXY`` entry matches ``host``. ``address`` is set if the host is an IP."""
    if entry == "*":
        return True
    if (network := _parse_network(entry)) is not None:
        return address is not None and address in network
    name, wanted_port = _split_host_port(entry)
    if not name or wanted_port not in ("", port):
        return False
    if address is not None:
        return address == _parse_address(name)
    name = name[1:] if name.startswith("*.") else name
    return host.endswith(name) if name[0] == "." else f".{host}".endswith(f".{name}")


def _split_host_port(entry: str) -> tuple[str, str]:
    """Split an entry into host and port ("" if absent). IPv6 with a port needs brackets."""
    if entry.startswith("["):
        host, colon, port = entry[1:].partition("]:")
    elif entry.count(":") == 1:
        host, colon, port = entry.partition(":")
    else:
        return entry, ""
    return (host, port) if colon else (entry, "")


def _parse_address(text: str) -> Address | None:
    try:
        address = ip_address(text)
    except ValueError:
        return None
    mapped = address.ipv4_mapped if isinstance(address, IPv6Address) else None
    return mapped or address


def _parse_network(text: str) -> IPv4Network | IPv6Network | None:
    _, _, bits = text.partition("/")
    if not bits.isdecimal():
        return None
    try:
        return ip_network(text, strict=False)
    except ValueError:
        return None
