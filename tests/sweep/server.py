"""Serves the API's verbs for any resource. One that a scene does not use has no objects."""

from tests.fakes.api_store import server_side_apply
from tests.sweep.admission import Admission
from tests.sweep.messages import Reply, StatusError, forbidden, not_found
from tests.sweep.selection import selects
from tests.sweep.users import is_allowed
from tests.sweep.watches import Watch

_VERSION = {"major": "1", "minor": "34", "gitVersion": "v1.34.0"}
_SUCCESS = {"apiVersion": "v1", "kind": "Status", "status": "Success"}


class Server:
    def __init__(self, storage, watch_seconds, *, may_watch=True):
        """A watch ends after ``watch_seconds``, unless its client asks for less."""
        self.storage, self.admission = storage, Admission(storage)
        self.writers = set()
        """The users whose writes were stored."""
        self._watch_seconds = watch_seconds
        self._may_watch = may_watch
        self._applied = {}
        self.after_write = lambda: None

    async def serve(self, request):
        try:
            if request.verb in ("get", "list", "watch"):
                return Reply(200, self._read(request))
            return Reply(201 if request.verb == "create" else 200, await self._change(request))
        except StatusError as error:
            return error.reply

    def _read(self, request):
        if not request.resource:
            return _VERSION if request.path == "/version" else {"resources": []}
        if request.headers.get("Accept", "").endswith("protobuf"):
            raise StatusError(406, "only the following media types are accepted: application/json")
        if request.verb == "get":
            return self._get(request)
        if request.verb == "watch":
            if not self._may_watch:
                raise forbidden(request)
            seconds = min(self._watch_seconds, int(request.query["timeoutSeconds"]))
            return Watch(self.storage, request, seconds)
        items = [each for each in self.storage.listed(request.resource) if selects(request, each)]
        # An API server may ignore the limit.
        return {"metadata": {"resourceVersion": str(self.storage.version)}, "items": items}

    def _lookup(self, request):
        return self.storage.lookup(request.resource, request.namespace, request.name)

    def _get(self, request):
        if request.verb == "get" and request.subresource == "scale":
            return self.storage.read_scale(request.resource, request.name)
        if (document := self._lookup(request)) is None:
            raise not_found(request)
        return document

    async def _change(self, request):
        if request.resource.endswith("subjectaccessreviews"):
            spec = request.body["spec"]
            allowed = is_allowed(spec.get("user", request.user), spec["resourceAttributes"]["verb"])
            return request.body | {"status": {"allowed": allowed}}
        if request.subresource == "eviction":
            await self._evict(request)
        elif request.verb == "delete":
            _check_preconditions(request.body.get("preconditions", {}), self._get(request))
            self.storage.remove(request.resource, request.name)
        else:
            return await self._write(request)
        return _SUCCESS

    async def _evict(self, request):
        pod = self._lookup(request)
        await self.admission.admit_eviction(request, pod["metadata"]["uid"] if pod else "")
        pod = self._get(request)
        _check_preconditions(request.body.get("deleteOptions", {}).get("preconditions", {}), pod)
        if request.is_dry_run or "deletionTimestamp" in pod["metadata"]:
            return
        if not self.storage.cluster.evict(self.storage.model_pod(pod["metadata"]["uid"])):
            message = "Cannot evict pod as it would violate the pod's disruption budget."
            cause = {"reason": "DisruptionBudget", "message": "The disruption budget needs it"}
            raise StatusError(429, message, causes=[cause])

    async def _write(self, request):
        if request.verb == "create":
            metadata = request.body["metadata"]
            request.name = (
                metadata.get("name") or f"{metadata['generateName']}{self.storage.version}"
            )
        old = self._lookup(request)
        new = self.storage.with_system_fields(self._updated(request, old), old)
        new["metadata"]["name"] = request.name
        if request.namespace:
            new["metadata"]["namespace"] = request.namespace
        if request.resource == "pods" and old is None:
            new = await self.admission.mutate_pod(request, new)
        await self.admission.admit_write(request, new, old)
        if self._lookup(request) is not old:  # it changed during admission
            return await self._write(request)
        if request.is_dry_run:
            return new
        if _is_apply(request):
            self._applied[_field_owner(request, new)] = request.body
        self.writers.add(request.user)
        stored = self._store(request, new)
        self.after_write()
        return stored

    def _updated(self, request, old):
        body = request.body
        if request.verb == "create":
            if old:
                raise StatusError(409, f'{request.resource} "{request.name}" already exists')
            return body
        if old is None and (request.subresource or not _is_apply(request)):
            raise not_found(request)
        _check_preconditions(body.get("metadata", {}), old or {"metadata": {}})
        if old is None or request.verb == "update":
            return body
        if _is_apply(request):
            return server_side_apply(old, body, self._applied.get(_field_owner(request, old), {}))
        return _merge_patch(old, body)

    def _store(self, request, new):
        """Pods, Deployments and cordons belong to the model's cluster, which publishes them."""
        storage = self.storage
        if request.resource == "pods":
            metadata = {"name": request.name, "annotations": new["metadata"].get("annotations", {})}
            return storage.annotate_pod(metadata, "")
        if request.resource == "deployments":
            storage.scale(request.name, new)
            return self._get(request)
        if request.resource == "nodes":
            node = storage.cluster.nodes[request.name]
            storage.cluster.cordon(node, is_cordoned=bool(new["spec"].get("unschedulable")))
        return storage.save(request.resource, new)


def _is_apply(request):
    return request.headers.get("Content-Type", "").startswith("application/apply-patch+yaml")


def _field_owner(request, document):
    return document["metadata"]["uid"], request.query["fieldManager"], request.subresource


def _check_preconditions(expected, document):
    for key in ("uid", "resourceVersion"):
        if expected.get(key) and expected[key] != document["metadata"].get(key):
            raise StatusError(409, "Operation cannot be fulfilled: the object has been modified")


def _merge_patch(stored, patch):
    result = dict(stored)
    for name, value in patch.items():
        if value is None:
            result.pop(name, None)
        elif isinstance(value, dict):
            result[name] = _merge_patch(stored.get(name, {}), value)
        else:
            result[name] = value
    return result
