"""The error sweep's API server, with namespaces, pages and the limit on annotations."""

import asyncio

import msgspec
from aiohttp import web

from tests.sweep import server
from tests.sweep.messages import Reply, StatusError, not_found
from tests.sweep.selection import selects
from tests.tenant_sweep.storage import encode

MAX_ANNOTATION_BYTES = 256 * 1024
_EVENT_DELAY_SECONDS = 0.004
"""An event arrives after the response to its write."""


def annotation_bytes(document):
    annotations = document["metadata"].get("annotations", {})
    return sum(len(key) + len(value.encode()) for key, value in annotations.items())


class Server(server.Server):
    def __init__(self, storage):
        super().__init__(storage, watch_seconds=None)
        self.requests = []
        self.warnings = []
        """Those of the webhook's last answer."""
        self.webhook_errors = []

    def register(self, handlers):
        self.admission.handlers = {path: self._over_http(each) for path, each in handlers.items()}

    def _over_http(self, handler):
        async def handle(request):
            try:
                response = await handler(request)
            except web.HTTPException:
                raise
            except Exception as error:
                self.webhook_errors.append(error)
                raise web.HTTPInternalServerError from error
            self.warnings = msgspec.json.decode(response.body)["response"].get("warnings", [])
            return response

        return handle

    async def serve(self, request):
        self.requests.append(request)
        if request.verb == "delete":
            return self._delete(request)
        return await super().serve(request)

    def _delete(self, request):
        if (document := self._lookup(request)) is None:
            return not_found(request).reply
        self.storage.remove(request.resource, request.namespace, request.name)
        return Reply(200, document)

    def _read(self, request):
        if request.verb == "watch":
            return Watch(self.storage, request)
        if request.verb == "list":
            return self._list(request)
        return super()._read(request)

    def _list(self, request):
        """A token is the list's version and the last key. The watch cache ignores the limit."""
        version, *last = request.query.get("continue", str(self.storage.version)).split("/")
        listed = self.storage.listed(request.resource, request.namespace)
        items = sorted((e for e in listed if _key(e) > last and selects(request, e)), key=_key)
        metadata, limit = {"resourceVersion": version}, int(request.query.get("limit", 0))
        if 0 < limit < len(items) and request.query.get("resourceVersion") != "0":
            metadata["continue"] = "/".join([version, *_key(items[limit - 1])])
            metadata["remainingItemCount"] = len(items) - limit
            items = items[:limit]
        return {"metadata": metadata, "items": items}

    async def _evict(self, request):
        """No PDB refuses an eviction, and a pod needs no time to stop."""
        await self.admission.admit_eviction(request, "")
        self._get(request)
        if not request.is_dry_run:
            self.storage.remove("pods", request.namespace, request.name)

    def _store(self, request, new):
        if annotation_bytes(new) > MAX_ANNOTATION_BYTES:
            raise StatusError(422, f'"{request.name}" is invalid: metadata.annotations: Too long')
        if request.subresource == "scale":
            old = self._get(request)
            new = old | {"spec": old["spec"] | {"replicas": new["spec"]["replicas"]}}
        return self.storage.save(request.resource, new)


def _key(document):
    metadata = document["metadata"]
    return [metadata.get("namespace", ""), metadata["name"]]


class Watch:
    """An object that enters or leaves the selection is added or deleted."""

    def __init__(self, storage, request):
        self._storage, self._request = storage, request
        self._version = int(request.query.get("resourceVersion") or 0)
        self._loop = asyncio.get_running_loop()
        self._stream = self._end = self._delivery = None

    def open(self, stream):
        self._stream = stream
        self._end = self._loop.call_later(int(self._request.query["timeoutSeconds"]), self.close)
        self._storage.watches[self._request.resource].append(self)
        self.wake()

    def wake(self):
        if self._delivery is None:
            self._delivery = self._loop.call_later(_EVENT_DELAY_SECONDS, self._deliver)

    def close(self):
        watches = self._storage.watches[self._request.resource]
        if self in watches:
            watches.remove(self)
            for timer in filter(None, (self._end, self._delivery)):
                timer.cancel()
            self._stream.feed_eof()

    def _deliver(self):
        self._delivery = None
        for change in self._storage.changes_after(self._request.resource, self._version):
            self._version = change.version
            was_selected = change.before and selects(self._request, change.before)
            if change.after and selects(self._request, change.after):
                self._send("MODIFIED" if was_selected else "ADDED", change.after)
            elif was_selected:
                self._send("DELETED", change.after or change.before)

    def _send(self, change, document):
        self._stream.feed_data(encode({"type": change, "object": document}) + b"\n")
