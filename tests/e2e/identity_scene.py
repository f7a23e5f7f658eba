"""A pod that is being evicted, its users, and the ways in which they can write."""

import copy
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from tests.e2e import rbac
from tests.e2e.api import APPLY, JSON, JSON_PATCH, MERGE_PATCH, STRATEGIC_PATCH, Answer, Object
from tests.e2e.cluster import Cluster, path_of
from tests.e2e.objects import FIRST, REQUESTER, eviction, initial_status, pod, request
from tests.e2e.times import ago

WEBHOOK_USER: Final = "viewer"
CONTROLLER: Final = "controller"
RESPONDER: Final = "responder-a"
DRAINER: Final = "drainer"
INTRUDER: Final = "responder-b"
OTHER: Final = "db-0"
"""A pod that the intruder may evict."""


class Scene:
    """A namespace with a pod that is being evicted, and its users."""

    def __init__(self, cluster: Cluster, namespace: str) -> None:
        self.cluster = cluster
        self.namespace = namespace
        self._grant()
        self.uid: str = self._must(cluster.create(namespace, pod()))["metadata"]["uid"]
        self.request = self.aimed(request())
        self._must(cluster.create(namespace, self.request))
        self.eviction = self.aimed(eviction())
        stored = self._must(cluster.create(namespace, self.eviction))
        stored["status"] = initial_status()
        self._must(cluster.replace(namespace, stored, "status"))

    def _grant(self) -> None:
        """Grant all users what Kubernetes requires, and names only to the legitimate ones."""
        for user, own in (
            (RESPONDER, [rbac.respond(FIRST)]),
            (DRAINER, [rbac.EVICT, rbac.request(REQUESTER)]),
            (
                INTRUDER,
                [
                    rbac.respond("mesh.example.com/*"),
                    rbac.request("jane.acme.io/laptop"),
                    {**rbac.EVICT, "resourceNames": [OTHER]},
                ],
            ),
            (CONTROLLER, []),
        ):
            rbac.grant(self.cluster, self.namespace, user, rbac.WRITE_STATUS, rbac.EDIT, *own)

    def aimed(self, document: Object) -> Object:
        """``document`` with the pod of this scene as its target."""
        document["spec"]["target"]["pod"]["uid"] = self.uid
        return document

    def stored(self, document: Object) -> Object:
        """The object as it is now."""
        return self._must(self.cluster.api("GET", self._path(document)))

    def send(
        self, method: str, document: Object, body: object, user: str, subresource: str = ""
    ) -> Answer:
        """Write to an object; ``method`` is one of :data:`WRITES`."""
        verb, content_type = WRITES[method]
        path = self._path(document, subresource)
        query = f"?fieldManager={user}&force=true" if method == "apply" else ""
        return self.cluster.api(verb, path + query, body, identity=user, content_type=content_type)  # type: ignore[arg-type]

    def must_create(self, document: Object) -> Object:
        """Create what a test needs, as a superuser."""
        return self._must(self.cluster.create(self.namespace, document))

    def create(self, document: Object, user: str) -> Answer:
        path = path_of(document, self.namespace)
        return self.cluster.api("POST", path, document, identity=user)

    def delete(self, document: Object, user: str) -> Answer:
        return self.cluster.api("DELETE", self._path(document), identity=user)

    def _path(self, document: Object, subresource: str = "") -> str:
        return path_of(document, self.namespace, document["metadata"]["name"], subresource)

    @staticmethod
    def _must(answer: Answer) -> Object:
        assert answer.ok, answer.message
        body: Object = answer.body
        return body


WRITES: Final = {
    "put": ("PUT", JSON),
    "merge": ("PATCH", MERGE_PATCH),
    "json": ("PATCH", JSON_PATCH),
    "apply": ("PATCH", APPLY),
    "strategic": ("PATCH", STRATEGIC_PATCH),
}


@dataclass(frozen=True)
class Change:
    """A change of a stored object: as its new ``status`` or ``spec``, and as what is applied."""

    kind: str
    part: str
    edit: Callable[[Object], None]
    """Changes the part in place."""
    fields: Callable[[Object], Object]
    """The fields that server-side apply has to say, from the changed part."""

    def write(self, scene: Scene, method: str, user: str) -> Answer:
        document = scene.eviction if self.kind == "Eviction" else scene.request
        stored = scene.stored(document)
        changed = copy.deepcopy(stored)
        self.edit(changed[self.part])
        part = changed[self.part]
        body: object = {
            "put": changed,
            "merge": {self.part: part},
            "json": [{"op": "replace", "path": f"/{self.part}", "value": part}],
            "apply": {
                "apiVersion": document["apiVersion"],
                "kind": document["kind"],
                "metadata": {"name": document["metadata"]["name"]},
                self.part: self.fields(part),
            },
            "strategic": {self.part: self.fields(part)},
        }[method]
        subresource = "status" if self.part == "status" else ""
        return scene.send(method, document, body, user, subresource)


def keep(status: Object) -> None:
    status["responders"][0]["heartbeatTime"] = ago()


def first_report(status: Object) -> Object:
    return {"responders": [status["responders"][0]]}


KEEP = Change("Eviction", "status", keep, first_report)
