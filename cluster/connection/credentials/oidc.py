"""The ``oidc`` auth provider.

kubernetes-asyncio's own refresh does not verify the issuer's certificate, and loses a rotated
refresh token. Source: ``k8s.io/client-go/plugin/pkg/client/auth/oidc/oidc.go``.
"""

import json
import os
import re
import shutil
import ssl
from base64 import b64decode, b64encode, urlsafe_b64decode
from collections.abc import Iterable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final
from urllib.parse import quote_plus

import aiohttp
import structlog
from usher_responder._kubeconfig import Settings

from cluster import clock
from cluster.connection.chosen_proxy import choose_proxy
from cluster.connection.kubeconfig import ConfigurationError
from cluster.connection.tls import TlsSettings, make_connector, tls_context
from cluster.files.content import read_file
from cluster.responses.decoding import describe_error

_log = structlog.get_logger()

_EXPIRY_MARGIN_SECONDS: Final = 10
"""client-go's ``expiryDelta``."""
_TIMEOUT: Final = aiohttp.ClientTimeout(total=30)
_MAX_RESPONSE_BYTES: Final = 2**20


async def id_token(config: Settings, files: Iterable[Path]) -> str:
    """Return a valid ID token, saving refreshed tokens in ``files``. Raises ConfigurationError."""
    token: str = config.get("id-token") or ""
    if token and not _is_expired(token):
        return token
    for key in ("refresh-token", "idp-issuer-url", "client-id"):
        if not config.get(key):
            raise ConfigurationError(f"oidc: cannot refresh the id-token without {key}")
    try:
        response = await _refresh_tokens(config)
        refreshed: str = response["id_token"]
    except KeyError, TypeError:
        raise ConfigurationError("oidc: the issuer did not return an id_token") from None
    tokens = {"id-token": refreshed, "refresh-token": response.get("refresh_token")}
    for file in filter(Path.is_file, files):
        _save_tokens(file, config, tokens)
    return refreshed


def _is_expired(token: str) -> bool:
    try:
        _, payload, _ = token.split(".")
        expiry = float(json.loads(urlsafe_b64decode(payload + "==")).get("exp", "inf"))
    except ValueError, AttributeError, TypeError:
        raise ConfigurationError("oidc: the id-token is not a JWT") from None
    return expiry <= clock.now().timestamp() + _EXPIRY_MARGIN_SECONDS


async def _refresh_tokens(config: Settings) -> Settings:
    authority = b64decode(config.get("idp-certificate-authority-data") or "")
    if not authority and (file := config.get("idp-certificate-authority")):
        authority = read_file(Path(file))
    tls = tls_context(TlsSettings(authority.decode("ascii", "ignore") or None))
    discovery = f"{config['idp-issuer-url'].rstrip('/')}/.well-known/openid-configuration"
    form = {"grant_type": "refresh_token", "refresh_token": config["refresh-token"]}
    headers = {}
    if secret := config.get("client-secret"):
        login = f"{quote_plus(config['client-id'])}:{quote_plus(secret)}"  # RFC 6749 § 2.3.1
        headers["Authorization"] = f"Basic {b64encode(login.encode()).decode()}"
    else:
        form["client_id"] = config["client-id"]
    async with aiohttp.ClientSession(
        connector=make_connector(), raise_for_status=True, timeout=_TIMEOUT
    ) as http:
        endpoint = str((await _call_issuer(http, "GET", discovery, tls))["token_endpoint"])
        return dict(await _call_issuer(http, "POST", endpoint, tls, data=form, headers=headers))


async def _call_issuer(
    http: aiohttp.ClientSession, method: str, url: str, tls: ssl.SSLContext, **options: Any
) -> Any:
    """Return the JSON response. As in client-go, the cluster's ``proxy-url`` does not apply."""
    proxy = choose_proxy(url, os.environ)
    try:
        async with http.request(
            method, url, ssl=tls, proxy=proxy.url if proxy else None, **options
        ) as response:
            return json.loads(await _read_response(response))
    except (aiohttp.ClientError, OSError, ValueError) as error:
        route = f" (through {proxy})" if proxy else ""
        raise ConfigurationError(
            f"oidc: cannot refresh the id-token: {describe_error(error)}{route}"
        ) from None


async def _read_response(response: aiohttp.ClientResponse) -> bytearray:
    body = bytearray()
    async for chunk in response.content.iter_any():
        body += chunk
        if len(body) > _MAX_RESPONSE_BYTES:
            raise aiohttp.ClientPayloadError(
                f"the response is larger than {_MAX_RESPONSE_BYTES >> 20} MiB; check idp-issuer-url"
            )
    return body


def _save_tokens(file: Path, old: Settings, new: Settings) -> None:
    """Write refreshed OIDC tokens into a kubeconfig file, keeping its comments and layout.

    Some issuers accept a refresh token only once, so kubectl needs the new one too.
    """
    content = original = read_file(file)
    for key, token in new.items():
        if token and old.get(key):
            field = rf"""({key}["']?:\s*)(["']?){re.escape(old[key])}\2(?![^\s,}}])"""
            quoted = json.dumps(token).replace("\\", r"\\")
            content = re.sub(field.encode(), rb"\1" + quoted.encode(), content)
    if content == original:
        return
    try:
        if not _replace_file(file.resolve(), content):
            _overwrite_file(file, content)
    except OSError as error:
        _log.warning("cannot save the refreshed OIDC tokens", error=str(error))


def _replace_file(file: Path, content: bytes) -> bool:
    """Replace a file atomically, keeping its owner and mode. Return False if that is impossible.

    It is for a bind mount, a hard link, another user's file, or a read-only file or directory.
    """
    status = file.stat()
    if status.st_nlink > 1 or not os.access(file, os.W_OK):
        return False
    try:
        with TemporaryDirectory(prefix=f".{file.name}-", dir=file.parent) as folder:
            copy = Path(folder, file.name)
            with copy.open("wb") as stream:
                if hasattr(os, "chown"):  # not on Windows
                    os.chown(copy, status.st_uid, status.st_gid)
                shutil.copystat(file, copy)
                stream.write(content)
                stream.flush()
                os.fsync(stream.fileno())
            copy.replace(file)
    except OSError:
        return False
    return True


def _overwrite_file(file: Path, content: bytes) -> None:
    # Grow the file first, so that a full disk fails before anything is overwritten.
    with file.open("ab") as stream:
        stream.write(b"\n" * (len(content) - stream.tell()))
    with file.open("r+b") as stream:
        stream.write(content)
        stream.truncate()
