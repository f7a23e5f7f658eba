"""Reads, watches and updates Evictions with kubernetes-asyncio."""

import asyncio
import json
import re
from collections.abc import AsyncGenerator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from datetime import datetime
from http import HTTPStatus
from time import monotonic
from typing import Any, Final, cast

import aiohttp
from kubernetes_asyncio import client, config, watch

from usher_responder._apply import CONTENT_TYPE, encode_apply
from usher_responder._pages import list_in_pages
from usher_responder.evictions import (
    REQUEST_SECONDS,
    ClusterError,
    ConflictError,
    Event,
    ForbiddenError,
    Listing,
    MissingError,
    RejectedError,
    ServerTime,
    UndecidedForbiddenError,
)
from usher_responder.protocol import (
    GROUP,
    PLURAL,
    VERSION,
    Document,
    Pod,
    PodDetails,
    field_manager,
    status_patch,
)

_WATCH_SECONDS: Final = 100
"""The API server closes a watch after this long, and the SDK lists again.

Only that list reveals an API server that has lost etcd, or an etcd that was restored.
"""
_MAX_TURN_REQUESTS: Final = 64
"""Concurrent requests of all turns. The rest of the client's 100 connections stay free for lists,
watches and a Lease."""
_STARTUP_SECONDS: Final = 5.0
"""A starting API server answers 403 until it has loaded the RBAC rules, usually within a second."""
_is_unserved: Final = re.compile("404 page not found|could not find the requested resource").search
"""Matches the 404 for a whole resource, which a starting API server may not serve yet."""
_REJECTIONS: Final = (
    HTTPStatus.BAD_REQUEST,
    HTTPStatus.REQUEST_ENTITY_TOO_LARGE,
    HTTPStatus.UNPROCESSABLE_ENTITY,
)


class _PermissionHistory:
    """Tells whether one permission is missing: never granted, and refused for some seconds."""

    def __init__(self) -> None:
        self._granted: set[str] = set()
        self._first_refusals: dict[str, float] = {}

    @contextmanager
    def tracking(self, namespace: str) -> Iterator[None]:
        try:
            yield
        except ForbiddenError as error:
            since = self._first_refusals.setdefault(namespace, monotonic())
            if namespace in self._granted or monotonic() - since < _STARTUP_SECONDS:
                raise UndecidedForbiddenError(*error.args) from None
            raise
        self._granted.add(namespace)


class ClusterEvictions:
    """Reads, watches and updates Evictions through a real API server."""

    def __init__(self, api: client.CustomObjectsApi, namespace: str | None) -> None:
        """Watch ``namespace``, or all namespaces if it is None."""
        self._api = api
        self._namespace = namespace
        self._time = ServerTime()
        self._pod_permission = _PermissionHistory()
        self._turn_requests = asyncio.Semaphore(_MAX_TURN_REQUESTS)

    def now(self) -> datetime:
        """Return the API server's time."""
        return self._time.now()

    async def get(self, namespace: str, name: str) -> Document:
        """Fetch one Eviction."""
        return await self._request(
            self._api.get_namespaced_custom_object_with_http_info,
            *(GROUP, VERSION, namespace, PLURAL, name),
        )

    async def report(self, eviction: Document, report: Document) -> None:
        """Server-side apply ``report`` to ``status.responders``, as that responder's manager."""
        metadata = eviction["metadata"]
        await self._request(
            self._api.patch_namespaced_custom_object_status_with_http_info,
            *(GROUP, VERSION, metadata["namespace"], PLURAL, metadata["name"]),
            body=encode_apply(status_patch(eviction, report)),
            field_manager=field_manager(report["name"]),
            force=True,
            _content_type=CONTENT_TYPE,
        )

    @asynccontextmanager
    async def follow(
        self, responder: str, *, read: Callable[[Document], Any]
    ) -> AsyncGenerator[Listing]:
        """List and watch the Evictions that carry the responder's name as a label.

        The list has only what ``read`` returns for each Eviction.
        """
        api = self._api
        watch_call: Any
        list_call: Any
        if self._namespace is None:
            path: tuple[str, ...] = (GROUP, VERSION, PLURAL)
            watch_call = api.list_custom_object_for_all_namespaces
            list_call = api.list_custom_object_for_all_namespaces_with_http_info
        else:
            path = (GROUP, VERSION, self._namespace, PLURAL)
            watch_call = api.list_namespaced_custom_object
            list_call = api.list_namespaced_custom_object_with_http_info

        async def request_page(**page: Any) -> aiohttp.ClientResponse:
            response: aiohttp.ClientResponse = await list_call(
                *path,
                label_selector=responder,
                _preload_content=False,
                _request_timeout=REQUEST_SECONDS,
                **page,
            )
            self._time.learn(response.headers.get("Date"))
            return response

        with raise_as_cluster_error():
            listed, version = await list_in_pages(request_page, read)
        async with watch.Watch() as events:
            events.stream(
                watch_call,
                *path,
                label_selector=responder,
                resource_version=version,
                timeout_seconds=_WATCH_SECONDS,
                _request_timeout=_WATCH_SECONDS + REQUEST_SECONDS,
            )
            yield Listing(listed, _watch_events(events))

    async def get_pod(self, pod: Pod) -> PodDetails:
        """Fetch a pod. Raises MissingError if its name now belongs to another pod."""
        core = client.CoreV1Api(self._api.api_client)  # type: ignore[attr-defined]
        async with self._turn_requests:
            with self._pod_permission.tracking(pod.namespace), raise_as_cluster_error():
                found = await core.read_namespaced_pod(
                    pod.name, pod.namespace, _request_timeout=REQUEST_SECONDS
                )
        if found.metadata.uid != pod.uid:
            raise MissingError(f"pod {pod.namespace}/{pod.name} was replaced")
        return PodDetails(
            ip=found.status.pod_ip,
            labels=found.metadata.labels or {},
            node=found.spec.node_name,
            is_terminating=found.metadata.deletion_timestamp is not None,
        )

    async def _request(self, send: Any, *path: str, **options: Any) -> Document:
        options["_request_timeout"] = REQUEST_SECONDS
        async with self._turn_requests:
            with raise_as_cluster_error():
                document, _, headers = await send(*path, **options)
        self._time.learn(headers.get("Date"))
        return cast("Document", document)


def _as_event(event: object) -> Event:
    if not isinstance(event, dict):  # the library yields undecodable lines as text
        raise ClusterError("the watch returned a truncated or malformed event")
    return Event(event["object"], event["type"] == "DELETED")


async def _watch_events(events: watch.Watch) -> AsyncGenerator[Event]:
    try:
        with raise_as_cluster_error():
            async for event in events:
                yield _as_event(event)
    except ClusterError:
        raise
    except Exception as error:  # as for a Status without a reason, or a proxy's own error
        raise ClusterError(f"the watch returned an unreadable error: {error!r}") from error


@contextmanager
def raise_as_cluster_error() -> Iterator[None]:
    """Raise the client library's errors as :class:`ClusterError` or one of its subclasses."""
    try:
        yield
    except client.ApiException as error:
        message = _status_message(error)
        if error.status == HTTPStatus.NOT_FOUND and not _is_unserved(message):
            raise MissingError(message) from None
        if error.status == HTTPStatus.FORBIDDEN:
            raise ForbiddenError(message) from None
        if error.status == HTTPStatus.CONFLICT:
            raise ConflictError(message) from None
        # A webhook can deny with any code.
        if error.status in _REJECTIONS or "denied the request" in message:
            raise RejectedError(message) from None
        raise ClusterError(message) from None
    # Timeouts are OSErrors, oversized lines ValueErrors, and empty token files ConfigExceptions.
    except (aiohttp.ClientError, OSError, ValueError, config.ConfigException) as error:
        notes = getattr(error, "__notes__", ())
        cause = str(error) or ("the request timed out" if isinstance(error, TimeoutError) else "")
        raise ClusterError(" ".join([f"{type(error).__name__}: {cause}", *notes])) from None


def _status_message(error: client.ApiException) -> str:
    try:
        return str(json.loads(error.body or "")["message"])
    except ValueError, KeyError, TypeError:
        body = error.body.decode(errors="replace") if isinstance(error.body, bytes) else error.body
        return str(body or error.reason)
