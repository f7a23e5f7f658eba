"""Send HTTP requests to the API server: credentials, retries, metrics and clock tracking."""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from datetime import timedelta
from http import HTTPStatus
from time import monotonic
from typing import Any, Final, NamedTuple, Self

import aiohttp
import msgspec
import structlog
from usher_responder._apply import encode_apply

from cluster import clock
from cluster.connection.configuration import Configuration, ConnectionSettings
from cluster.connection.kubeconfig import ConfigurationError, Kubeconfig
from cluster.connection.pool import ConnectionPool
from cluster.connection.renewal_priority import USES_RESERVED_CONNECTION
from cluster.connection.server_time import SETTLING, ServerTime
from cluster.connection.tls import make_connector
from cluster.failures import (
    CredentialsUnavailable,
    ServerFailure,
    TooManyRequests,
    Unreachable,
    UntrustedCertificate,
)
from cluster.responses.decoding import RequestAttributes, describe_error, raise_for_status
from cluster.responses.missing_permissions import PermissionHistory
from cluster.responses.paging import is_divisible, read_page
from cluster.responses.verdict import Verdict, verdict_of
from rules.model.lifecycle.states import CLOCK_SKEW

type Observe = Callable[[str, str, str, float], None]
"""Called for each request with its RBAC verb and resource (``evictions/status``), the HTTP status
or :data:`NO_ANSWER`, and the seconds until the response began."""

_log = structlog.get_logger()

_TIMEOUT_SECONDS: Final = 30.0
"""The timeout of one request. Admission webhooks may take up to 30 s."""
_CONNECT_SECONDS: Final = 10.0
_TIMEOUT: Final = aiohttp.ClientTimeout(total=_TIMEOUT_SECONDS, sock_connect=_CONNECT_SECONDS)
STREAM_TIMEOUT: Final = aiohttp.ClientTimeout(total=None, sock_connect=_CONNECT_SECONDS)
_BUFFER_BYTES: Final = 2**21
"""How much of a response is received ahead of its reader."""
JSON: Final = "application/json"
APPLY: Final = "application/apply-patch+yaml"
NO_ANSWER: Final = "<error>"
"""The status of a request without a response, as in client-go's metrics."""


class HttpRequest(NamedTuple):
    method: str
    call: RequestAttributes
    path: str
    query: Mapping[str, str] | None = None
    body: Mapping[str, Any] | None = None
    content_type: str = JSON
    accept: str = JSON
    timeout: aiohttp.ClientTimeout = _TIMEOUT


class Transport:
    """An authenticated HTTP session with one API server. Use it with ``async with``."""

    def __init__(
        self,
        kubeconfig: Kubeconfig | None,
        agent: str,
        *,
        observe: Observe | None = None,
        retries: int = 0,
    ) -> None:
        """Configure the session. Without a ``kubeconfig`` it uses the pod's service account.

        ``agent`` is the User-Agent. ``retries`` is how often to honor ``Retry-After``. The webhook
        and the controller leave it at 0, because they have their own deadlines and backoff.
        """
        self._configuration = Configuration(kubeconfig)
        self._agent = agent
        self._observe = observe
        self._retries = retries
        self._session: aiohttp.ClientSession
        self._reserved_session: aiohttp.ClientSession
        self._own_sessions: dict[asyncio.Task[Any] | None, aiohttp.ClientSession] = {}
        self.time = ServerTime()
        """The API server's time, from the Date headers of its responses."""
        self._permissions = PermissionHistory()
        self._was_clock_in_sync = True

    async def __aenter__(self) -> Self:
        await self._configuration.load()
        self._session, self._reserved_session = _open_session(), _open_session()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._session.close()
        await self._reserved_session.close()

    @asynccontextmanager
    async def own_connection(self) -> AsyncIterator[None]:
        """Send the current task's requests over one new connection, and so to one API server."""
        task = asyncio.current_task()
        session = self._own_sessions[task] = _open_session()
        try:
            yield
        finally:
            del self._own_sessions[task]
            await session.close()

    def close_shared_connections(self) -> None:
        """Make later requests connect again. Those in flight finish first."""
        for session in (self._session, self._reserved_session):
            if isinstance(pool := session.connector, ConnectionPool):
                pool.retire_connections()

    async def response_body(self, request: HttpRequest) -> bytes:
        """Return the body of a successful response, retrying as ``Retry-After`` asks."""
        for _ in range(self._retries):
            try:
                return await self._request_once(request)
            except (TooManyRequests, ServerFailure) as failure:
                # The caller must see a decision, such as that of a PDB or a webhook.
                if verdict_of(failure) is not Verdict.UNANSWERED or failure.retry_after is None:
                    raise
                await asyncio.sleep(failure.retry_after)
        return await self._request_once(request)

    async def _request_once(self, request: HttpRequest) -> bytes:
        response = await self.send_with_reauth(request)
        try:
            await self.check_status(response, request.call)
            if is_divisible(request.query):
                return await read_page(response)
            return await response.read()
        except (aiohttp.ClientError, OSError) as error:
            raise Unreachable(describe_error(error), is_slow=_is_slow(error)) from None
        finally:
            response.release()

    async def check_status(self, response: aiohttp.ClientResponse, call: RequestAttributes) -> None:
        """Raise the matching ClusterFailure if the response is an error."""
        with self._permissions.tracking(call):
            await raise_for_status(response, call)

    async def send_with_reauth(self, request: HttpRequest) -> aiohttp.ClientResponse:
        """Send a request. After a 401 or a certificate error, reload credentials and retry once."""
        settings = await self._configuration.current_settings()
        try:
            response = await self._send_once(settings, request)
        except UntrustedCertificate:
            if not await self._reload_credentials(settings, request):
                raise
        else:
            if response.status != HTTPStatus.UNAUTHORIZED:
                return response
            response.release()
            # The token may have expired. If the new one fails too, the caller sees that 401.
            await self._reload_credentials(settings, request)
        return await self._send_once(await self._configuration.current_settings(), request)

    async def _reload_credentials(self, used: ConnectionSettings, request: HttpRequest) -> bool:
        try:
            return await self._configuration.reload_credentials(used)
        except ConfigurationError as error:
            raise CredentialsUnavailable(f"{request.call}: {error}") from None

    async def _send_once(
        self, settings: ConnectionSettings, request: HttpRequest
    ) -> aiohttp.ClientResponse:
        sent_at, proxy = monotonic(), self._configuration.proxy
        shared = self._reserved_session if USES_RESERVED_CONNECTION.get() else self._session
        session = self._own_sessions.get(asyncio.current_task(), shared)
        try:
            async with asyncio.timeout(_TIMEOUT_SECONDS):
                response = await session.request(
                    request.method,
                    settings.server + request.path,
                    params=request.query,
                    headers=self._headers(settings, request),
                    data=_encode_body(request),
                    timeout=request.timeout,
                    ssl=settings.context or True,
                    server_hostname=settings.server_name,
                    proxy=settings.proxy,
                )
        except (aiohttp.ClientError, OSError) as error:
            self._record_response(request.call, NO_ANSWER, sent_at)
            is_trusted = not isinstance(error, aiohttp.ClientConnectorCertificateError)
            kind = Unreachable if is_trusted else UntrustedCertificate
            route = f" (through {proxy})" if proxy else ""
            message = f"{request.call}: {describe_error(error)}{route}"
            raise kind(message, is_slow=_is_slow(error)) from None
        self._record_response(request.call, str(response.status), sent_at)
        self._compare_clocks(response.headers.get("Date", ""), sent_at)
        return response

    def _headers(self, settings: ConnectionSettings, request: HttpRequest) -> list[tuple[str, str]]:
        headers = {
            "Accept": request.accept,
            "Content-Type": request.content_type,
            "User-Agent": self._agent,
        }
        if settings.authorization:
            headers["Authorization"] = settings.authorization
        return [*headers.items(), *settings.impersonation]

    def _record_response(self, call: RequestAttributes, code: str, sent_at: float) -> None:
        if self._observe is not None:
            self._observe(call.verb, call.name, code, monotonic() - sent_at)

    @property
    def clock_ahead(self) -> timedelta:
        """How far the machine's clock is ahead of the API server's, to about two seconds."""
        return clock.now() - self.time.now()

    @property
    def is_clock_in_sync(self) -> bool:
        """Whether the local clock is within the allowed skew of the API server's."""
        return abs(self.clock_ahead) < CLOCK_SKEW

    def _compare_clocks(self, date: str, sent_at: float) -> None:
        """Record a response's Date header, and log time jumps and clock skew."""
        if jump := self.time.record_date_header(date, sent_at, monotonic()):
            _log.warning(
                "the API server's time has jumped; suspending deadlines and cleanup for now",
                seconds=round(jump.total_seconds()),
                settling_seconds=SETTLING.total_seconds(),
            )
        is_in_sync = self.is_clock_in_sync
        if is_in_sync == self._was_clock_in_sync:
            return
        self._was_clock_in_sync = is_in_sync
        ahead = round(self.clock_ahead.total_seconds())
        if is_in_sync:
            _log.info("the machine's clock agrees with the API server's again", seconds_ahead=ahead)
        else:
            _log.warning(
                "the machine's clock differs from the API server's, whose time is used instead",
                seconds_ahead=ahead,
            )


def _encode_body(request: HttpRequest) -> bytes | None:
    if request.body is None:
        return None
    if request.content_type == APPLY:
        return encode_apply(msgspec.to_builtins(request.body))
    return msgspec.json.encode(request.body)


def _is_slow(error: Exception) -> bool:
    """Whether the request's own time ran out. A failed connection has a subclass or an errno."""
    return type(error) is TimeoutError and error.errno is None


def _open_session() -> aiohttp.ClientSession:
    return aiohttp.ClientSession(
        connector=make_connector(), cookie_jar=aiohttp.DummyCookieJar(), read_bufsize=_BUFFER_BYTES
    )
