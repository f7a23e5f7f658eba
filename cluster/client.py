"""The Kubernetes API verbs that Usher uses, on plain JSON objects."""

import re
from collections.abc import AsyncGenerator, Callable, Mapping, Sequence
from contextlib import aclosing, suppress
from http import HTTPStatus
from typing import Any, Final

import aiohttp
from msgspec import Raw, field

from cluster.backoff import jittered
from cluster.connection.transport import APPLY, JSON, STREAM_TIMEOUT, HttpRequest, Transport
from cluster.failures import NotFound, Rejected, ServerFailure, TooManyRequests, Unreachable
from cluster.resources import NODES, PODS, Resource
from cluster.responses.decoding import RequestAttributes, decode, describe_error
from cluster.responses.listing import Listing, ListQuery, Model, OnUnreadable, Page, fail_list
from cluster.responses.paging import PageTooLarge, next_limit, smaller_limit
from cluster.responses.watch import WATCH_SECONDS, WatchEvent, read_events
from drain.objects.key import Key
from rules.model.api import ApiType
from rules.model.decode import Encoded

Document = dict[str, Any]
PAGE_SIZE: Final = 500
"""The page size for lists, as in client-go."""
_NODE_PAGE_SIZE: Final = 100
"""A node lists up to 50 images, so 500 nodes would add 20 MiB to the peak memory."""
_MERGE: Final = "application/merge-patch+json"
_METADATA: Final = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"
_PROTOBUF: Final = "application/vnd.kubernetes.protobuf"
_VERSION: Final = Resource("", "", "version")
PROBE: Final = "usher-probe"
"""The object name that :meth:`Cluster.is_built_in` requests, and the pod of the gate's probe."""


class _ListMeta(ApiType):
    resource_version: str = ""
    continue_token: str = field(name="continue", default="")


class _ListResponse(ApiType):
    """A list response whose items are still raw JSON."""

    metadata: _ListMeta = _ListMeta()
    items: list[Raw] | None = None


class Cluster(Transport):
    """A client for one API server.

    Every method can raise a :class:`cluster.failures.ClusterFailure`, and can be cancelled.
    """

    # --- reading --------------------------------------------------------------------------------

    def list[T](
        self,
        resource: Resource,
        model: Model[T],
        namespace: str = "",
        selector: str = "",
        *,
        fields: str = "",
        is_metadata_enough: bool = False,
        is_cache_enough: bool = False,
        on_unreadable: OnUnreadable = fail_list,
    ) -> Listing[T]:
        """List objects as ``model``, in one namespace or all. Raises Gone if the list expires.

        ``selector`` and ``fields`` are label and field selectors. ``is_metadata_enough`` requests
        only metadata. ``is_cache_enough`` lets the API server respond from its watch cache, in a
        single page, unless that page is too large. By default, an unreadable object raises
        DecodeError.
        """
        query = ListQuery(
            resource, namespace, selector, fields, is_metadata_enough, is_cache_enough
        )
        return Listing(resource, self._list_pages(query), model, on_unreadable)

    async def _list_pages(self, listed: ListQuery) -> AsyncGenerator[Page]:
        resource, namespace, selector, fields, is_metadata_enough, is_cache_enough = listed
        accept = _METADATA if is_metadata_enough else JSON
        call = RequestAttributes("list", resource, namespace)
        max_limit = _NODE_PAGE_SIZE if resource == NODES else PAGE_SIZE
        token, limit = "", max_limit
        while True:
            query = _selector_params(selector, fields) | {"limit": str(limit)}
            query |= {"continue": token} if token else _watch_cache_params(is_cache_enough)
            request = HttpRequest("GET", call, resource.path(namespace), query, accept=accept)
            try:
                body = await self.response_body(request)
            except PageTooLarge:
                # A watch cache may ignore the limit.
                limit, is_cache_enough = smaller_limit(limit), False
                continue
            page = decode(_ListResponse, body)
            limit = min(next_limit(limit, len(body)), max_limit)
            yield Page(list(page.items or ()), page.metadata.resource_version)
            token = page.metadata.continue_token
            del body, page  # or they would stay in memory while the next page arrives
            if not token:
                return

    async def version(self, resource: Resource) -> str:
        """Return the current resourceVersion of a resource's list, from a consistent read."""
        call = RequestAttributes("list", resource)
        response = await self._request_json("GET", call, query={"limit": "1"})
        return str((response.get("metadata") or {}).get("resourceVersion", ""))

    async def count(self, resource: Resource) -> int | None:
        """Return the API server's estimate of how many objects there are, or None without one."""
        call = RequestAttributes("list", resource)
        response = await self._request_json("GET", call, query={"limit": "1"})
        metadata, listed = response.get("metadata") or {}, len(response.get("items") or ())
        if not metadata.get("continue"):
            return listed
        remaining: int | None = metadata.get("remainingItemCount")
        return None if remaining is None else listed + remaining

    async def watch(
        self,
        resource: Resource,
        version: str,
        opened: Callable[[], None],
        selector: str = "",
        namespace: str = "",
        fields: str = "",
    ) -> AsyncGenerator[WatchEvent]:
        """Yield watch events after the resourceVersion ``version``, until the watch ends.

        ``selector`` and ``fields`` are label and field selectors. ``opened`` is called once the API
        server accepts the watch. Raises Gone if ``version`` is too old, and WatchStalled if the
        watch outlasts its timeout.
        """
        query = _selector_params(selector, fields) | {
            "watch": "1",
            "resourceVersion": version,
            "allowWatchBookmarks": "true",
            "timeoutSeconds": str(round(jittered(WATCH_SECONDS))),
        }
        call = RequestAttributes("watch", resource, namespace)
        request = HttpRequest("GET", call, resource.path(namespace), query, timeout=STREAM_TIMEOUT)
        response = await self.send_with_reauth(request)
        try:
            await self.check_status(response, call)
            opened()
            async with aclosing(read_events(response.content, call)) as events:
                async for event in events:
                    yield event
        except (aiohttp.ClientError, OSError) as error:
            raise Unreachable(describe_error(error)) from None
        finally:
            response.close()

    async def get(
        self, resource: Resource, key: Key, *, is_cache_enough: bool = False, subresource: str = ""
    ) -> Document:
        """Get one object. ``is_cache_enough`` allows a read from the API server's watch cache."""
        call = RequestAttributes("get", resource, key.namespace, subresource)
        return await self._request_json("GET", call, key.name, _watch_cache_params(is_cache_enough))

    async def ask_time(self) -> None:
        """Update the estimate of the API server's clock from the Date header of ``/version``."""
        response = await self.send_with_reauth(
            HttpRequest("GET", RequestAttributes("get", _VERSION), "/version")
        )
        response.release()

    async def server_version(self) -> tuple[int, ...]:
        """Return the major and minor version of the API server."""
        request = HttpRequest("GET", RequestAttributes("get", _VERSION), "/version")
        version = decode(dict, await self.response_body(request)).get("gitVersion", "")
        return tuple(map(int, re.findall(r"[0-9]+", version)[:2]))

    async def serves(self, resource: Resource) -> bool:
        """Return whether discovery lists the group and version of ``resource``.

        Discovery needs no permission. Listing objects without one gives 403, even if the resource
        does not exist.
        """
        try:
            await self._request_json("GET", RequestAttributes("get", resource.discovery_endpoint))
        except NotFound:
            return False
        return True

    async def is_built_in(self, resource: Resource, namespace: str = "default") -> bool:
        """Return whether ``resource`` is built into the API server, and not a CRD or absent.

        Only built-in resources are served as protobuf. No other sign is reliable: after a cluster
        switches between the two, both remain in discovery, APIServices and OpenAPI. This needs
        ``get`` on the object :data:`PROBE` in ``namespace``, which need not exist.
        """
        key = Key(namespace, PROBE)
        call = RequestAttributes("get", resource, key.namespace)
        request = HttpRequest("GET", call, resource.path_of(key), accept=_PROTOBUF)
        response = await self.send_with_reauth(request)
        response.release()
        if response.status == HTTPStatus.NOT_ACCEPTABLE:
            return False
        if response.ok or response.status == HTTPStatus.NOT_FOUND:
            return response.content_type == _PROTOBUF  # else there is no such resource
        # Repeat the request in JSON to get a readable error. A 404 is its normal answer.
        with suppress(NotFound):
            await self.get(resource, key)
        raise ServerFailure(f"{call}: HTTP {response.status}")

    # --- writing --------------------------------------------------------------------------------

    async def apply(
        self,
        resource: Resource,
        key: Key,
        document: Mapping[str, Any],
        *,
        subresource: str = "",
        manager: str,
        dry_run: bool = False,
    ) -> Encoded:
        """Force a server-side apply as the field manager ``manager``, and return the object."""
        call = RequestAttributes("patch", resource, key.namespace, subresource)
        query = {"fieldManager": manager, "force": "true"} | _dry_run_params(dry_run)
        path = resource.path_of(key, subresource)
        return await self.response_body(HttpRequest("PATCH", call, path, query, document, APPLY))

    async def create(
        self, resource: Resource, namespace: str, document: Document, *, dry_run: bool = False
    ) -> Document:
        """Create an object; Conflict if the name is taken."""
        call = RequestAttributes("create", resource, namespace)
        return await self._request_json("POST", call, query=_dry_run_params(dry_run), body=document)

    async def replace(
        self, resource: Resource, key: Key, document: Document, *, subresource: str = ""
    ) -> Document:
        """Update an object; Conflict if its ``resourceVersion`` is not the stored one."""
        call = RequestAttributes("update", resource, key.namespace, subresource)
        return await self._request_json("PUT", call, key.name, body=document)

    async def merge(
        self, resource: Resource, key: Key, changes: Mapping[str, Any], *, dry_run: bool = False
    ) -> Document:
        """Send a JSON merge patch, which ignores field ownership. None removes a field."""
        call = RequestAttributes("patch", resource, key.namespace)
        path = resource.path_of(key)
        request = HttpRequest("PATCH", call, path, _dry_run_params(dry_run), changes, _MERGE)
        return decode(dict, await self.response_body(request))

    async def delete(self, resource: Resource, key: Key, uid: str, version: str = "") -> None:
        """Delete an object. Raises Conflict unless ``uid`` and, if given, ``version`` match."""
        call = RequestAttributes("delete", resource, key.namespace)
        body = {
            "apiVersion": "v1",
            "kind": "DeleteOptions",
            "preconditions": {"uid": uid} | ({"resourceVersion": version} if version else {}),
        }
        await self._request_json("DELETE", call, key.name, body=body)

    async def evict(
        self,
        pod: Key,
        uid: str,
        options: Mapping[str, Any] | None = None,
        *,
        dry_run: bool = False,
        annotations: Mapping[str, str] | None = None,
    ) -> None:
        """Call ``pods/<name>/eviction`` for the pod with that UID, with these ``deleteOptions``.

        Raises TooManyRequests with its causes if a PDB blocks it, NotFound if there is no such
        pod, and Conflict if it has another UID.
        """
        call = RequestAttributes("create", PODS, pod.namespace, "eviction")
        options = options or {}
        preconditions = {**options.get("preconditions", {}), "uid": uid}
        metadata: Document = {"name": pod.name, "namespace": pod.namespace}
        if annotations:
            metadata["annotations"] = annotations
        body = {
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": metadata,
            "deleteOptions": {**options, "preconditions": preconditions},
        }
        await self._request_json("POST", call, pod.name, _dry_run_params(dry_run), body)

    async def eviction_warnings(self, namespace: str) -> Sequence[str]:
        """Return the warnings for a dry-run eviction of :data:`PROBE`, which does not exist."""
        request = self.eviction_probe(namespace)
        async with await self.send_with_reauth(request) as response:
            with suppress(NotFound, Rejected, ServerFailure, TooManyRequests):
                await self.check_status(response, request.call)
            return response.headers.getall("Warning", [])

    @staticmethod
    def eviction_probe(namespace: str) -> HttpRequest:
        """Return the request for a dry-run eviction of :data:`PROBE`."""
        call = RequestAttributes("create", PODS, namespace, "eviction")
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": PROBE}}
        path = PODS.path(namespace, PROBE, "eviction")
        return HttpRequest("POST", call, path, {"dryRun": "All"}, body)

    # --- requests -------------------------------------------------------------------------------

    async def _request_json(
        self,
        method: str,
        call: RequestAttributes,
        name: str = "",
        query: Mapping[str, str] | None = None,
        body: Mapping[str, Any] | None = None,
    ) -> Document:
        path = call.resource.path(call.namespace, name, call.subresource)
        return decode(dict, await self.response_body(HttpRequest(method, call, path, query, body)))


def _dry_run_params(dry_run: bool) -> dict[str, str]:  # noqa: FBT001
    return {"dryRun": "All"} if dry_run else {}


def _watch_cache_params(is_cache_enough: bool) -> dict[str, str]:  # noqa: FBT001
    return {"resourceVersion": "0"} if is_cache_enough else {}


def _selector_params(labels: str, fields: str) -> dict[str, str]:
    query = {"labelSelector": labels, "fieldSelector": fields}
    return {name: selector for name, selector in query.items() if selector}
