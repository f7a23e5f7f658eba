"""Decode API server responses, and turn errors into :mod:`cluster.failures`."""

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from http import HTTPStatus
from typing import Any, Final, NamedTuple

import aiohttp
import msgspec
from msgspec import Raw

from cluster.failures import (
    ClusterFailure,
    Conflict,
    Forbidden,
    Gone,
    NotFound,
    Rejected,
    ServerFailure,
    TooManyRequests,
    TooManyRequestsCause,
    Unauthenticated,
)
from cluster.resources import Resource
from cluster.responses.denials import ADMISSION_NOT_READY, is_admission_denial, is_from_other_rule
from rules.model.decode import MAX_DEPTH, DecodeError, read

_TERMINATING: Final = "NamespaceTerminating"
_DISRUPTION_BUDGET: Final = "DisruptionBudget"
"""The cause of an eviction that a PDB denied (``policyv1.DisruptionBudgetCause``)."""
_is_authorizer_denial: Final = re.compile(r'(\S+( "[^"]*")? is )?forbidden: User "').match
"""Matches the authorizer's ``forbiddenMessage``. Admission also uses 403, with any message."""
_lacks_create: Final = re.compile(r'User ".*" cannot create resource "').search
"""Applying an object that does not exist needs the create permission as well as patch."""
_BY_CODE: Final[Mapping[int, type[ClusterFailure]]] = {
    HTTPStatus.NOT_FOUND: NotFound,
    HTTPStatus.CONFLICT: Conflict,
    HTTPStatus.GONE: Gone,
}

_find_tokens: Final = re.compile(rb'"(?:[^"\\]++|\\.)*+"|([\[{])|([\]}])').finditer
_OPENING: Final = 1
_CLOSING: Final = 2


class RequestAttributes(NamedTuple):
    verb: str
    resource: Resource
    namespace: str = ""
    subresource: str = ""

    @property
    def name(self) -> str:
        return "/".join(filter(None, (self.resource.name, self.subresource)))

    def __str__(self) -> str:
        scope = f" in namespace {self.namespace}" if self.namespace else " at the cluster scope"
        return f'{self.verb} {self.name} of API group "{self.resource.group}"{scope}'


def decode[ModelT](model: type[ModelT], text: bytes | Raw) -> ModelT:
    with suppress(DecodeError):
        return read(model, text)
    try:
        return read(model, without_deep_values(bytes(text)))
    except DecodeError as error:
        raise ServerFailure(f"cannot decode the response: {error}") from None


def describe_error(error: Exception) -> str:
    if isinstance(error, aiohttp.ClientResponseError) and error.request_info.method == "CONNECT":
        # Its own message prints the proxy's password.
        return f"the proxy opened no tunnel: {error.status} {error.message}"
    # The messages of these two print the TLS context.
    if type(error) is aiohttp.ClientConnectorError or isinstance(
        error, aiohttp.ClientProxyConnectionError
    ):
        cause = error.os_error
        # asyncio replaces the system's message with one that repeats the address.
        reason = os.strerror(cause.errno) if cause.errno else cause
        return f"Cannot connect to host {error.host}:{error.port}: {reason}"
    return str(error) or type(error).__name__


async def raise_for_status(response: aiohttp.ClientResponse, call: RequestAttributes) -> None:
    """Raise the matching ClusterFailure if the response is an error."""
    if response.ok:
        return
    text = await response.read()
    try:
        status = msgspec.json.decode(text)
    except msgspec.DecodeError:
        status = {"message": text.decode(errors="replace").strip()}
    header = response.headers.get("Retry-After", "")
    retry_after = float(header) if header.isdecimal() else None
    raise failure_from_status(response.status, status, retry_after, call)


def failure_from_status(
    code: int, status: Any, retry_after: float | None, call: RequestAttributes
) -> ClusterFailure:
    """Convert an HTTP status code and its ``metav1.Status`` to a ClusterFailure."""
    status = status if isinstance(status, dict) else {}
    message = _one_line(status.get("message") or "") or f"HTTP {code}"
    details = status.get("details") or {}
    causes = details.get("causes") or []
    retry_after = retry_after or details.get("retryAfterSeconds") or retry_after
    is_terminating = any(cause.get("reason") == _TERMINATING for cause in causes)
    if (code == HTTPStatus.UNAUTHORIZED or code in _BY_CODE) and is_from_other_rule(message):
        return Rejected(message)  # the code says nothing about the credentials or the object
    if code == HTTPStatus.UNAUTHORIZED:
        return Unauthenticated(message, str(call))
    if is_terminating or (code == HTTPStatus.FORBIDDEN and _is_authorizer_denial(message)):
        refused = call._replace(verb="create") if _lacks_create(message) else call
        return Forbidden(message, str(refused), is_terminating, call.name)
    if code == HTTPStatus.TOO_MANY_REQUESTS:
        reasons = [_one_line(cause.get("message", "")) for cause in causes]
        return TooManyRequests(message, retry_after, reasons, _classify_429(message, causes))
    is_starting = code == HTTPStatus.FORBIDDEN and message.endswith(ADMISSION_NOT_READY)
    if code >= HTTPStatus.INTERNAL_SERVER_ERROR or code == 0 or is_starting:
        return ServerFailure(message, retry_after, code=code)
    return _BY_CODE.get(code, Rejected)(message)


def _one_line(message: object) -> str:
    """Collapse white space. Kyverno's denials have several lines, which output would escape."""
    return " ".join(str(message).split())


def _classify_429(message: str, causes: Sequence[Mapping[str, Any]]) -> TooManyRequestsCause:
    if is_admission_denial(message):
        return TooManyRequestsCause.ADMISSION
    if any(cause.get("reason") == _DISRUPTION_BUDGET for cause in causes):
        return TooManyRequestsCause.BUDGET
    return TooManyRequestsCause.SERVER


def without_deep_values(text: bytes) -> bytes:
    """Empty each object and list at the deepest level that ``rules.model.decode.load`` allows.

    An API server accepts 10,000 levels, and a client can write them into ``managedFields``. A
    decoder that gives up on them fails the whole page or watch, and not only that object.
    """
    parts: list[bytes] = []
    depth, start = 0, 0
    for token in _find_tokens(text):
        if token.lastindex == _OPENING:
            depth += 1
            if depth == MAX_DEPTH:
                parts.append(text[start : token.end()])
        elif token.lastindex == _CLOSING:
            if depth == MAX_DEPTH:
                start = token.start()
            depth -= 1
    if depth < MAX_DEPTH:  # otherwise the text is truncated, and stays so
        parts.append(text[start:])
    return b"".join(parts)
