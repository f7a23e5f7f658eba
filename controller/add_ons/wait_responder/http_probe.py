"""Ask a pod's own endpoint whether the pod may be evicted.

Tenants write policies and pods, and the controller makes the call. So the call can reach only the
pod's own IP on a declared port, carries nothing but the path, and reports only the status code.
"""

import os
from collections.abc import Mapping
from http import HTTPStatus
from ipaddress import ip_address
from typing import Any, Final

import aiohttp
from yarl import URL

from rules.model.policies import HttpGet

TIMEOUT_SECONDS: Final = 2.0


class UnreachableEndpointError(Exception):
    """Usher may not or cannot call this endpoint. The message says why."""


def probe_url(pod: Mapping[str, Any], probe: HttpGet) -> URL:
    """Return the URL of ``probe`` on this pod. Raises UnreachableEndpointError."""
    if pod["spec"].get("hostNetwork"):
        raise UnreachableEndpointError("Usher does not call pods that use hostNetwork")
    host, port = _pod_address(pod), _declared_port(pod["spec"], probe.port)
    path, _, query = (probe.path or "/").partition("?")
    authority = URL.build(scheme="http", host=host, port=port).raw_authority
    return URL.build(
        scheme="http", authority=authority, path=path, query_string=query, encoded=True
    )


def _pod_address(pod: Mapping[str, Any]) -> str:
    try:
        address = ip_address(pod["status"].get("podIP", ""))
    except ValueError:
        raise UnreachableEndpointError("the pod has no IP") from None
    address = getattr(address, "ipv4_mapped", None) or address
    # Linux connects an unspecified address to the local host.
    if address.is_loopback or address.is_link_local or address.is_unspecified:
        raise UnreachableEndpointError(f"Usher does not call the local address {address}")
    return str(address)


def _declared_port(spec: Mapping[str, Any], wanted: int | str | None) -> int:
    sidecars = (each for each in spec.get("initContainers", ()) if each.get("restartPolicy"))
    for container in (*spec["containers"], *sidecars):
        for port in container.get("ports", ()):
            number: int = port["containerPort"]
            if port.get("protocol", "TCP") == "TCP" and wanted in (
                number,
                port.get("name", number),
            ):
                return number
    raise UnreachableEndpointError("the pod declares no such TCP port")


def probe_session() -> aiohttp.ClientSession:
    """Return a session that uses no proxy, credentials or cookies, and reuses no connection."""
    return aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0, force_close=True),
        cookie_jar=aiohttp.DummyCookieJar(),
        headers={"User-Agent": "usher-probe"},
        timeout=aiohttp.ClientTimeout(total=TIMEOUT_SECONDS),
        trust_env=False,
    )


async def ask(session: aiohttp.ClientSession, url: URL) -> str:
    """Return "" if the endpoint answers 200, otherwise the cause. Raises TimeoutError."""
    try:
        async with session.get(url, allow_redirects=False) as response:
            return "" if response.status == HTTPStatus.OK else f"it answered {response.status}"
    except TimeoutError:
        raise
    except aiohttp.ClientConnectorError as error:
        return f"cannot connect: {os.strerror(error.errno or 0)}"
    except aiohttp.ClientError:  # its message may quote the response
        return "it sent no valid HTTP response"
