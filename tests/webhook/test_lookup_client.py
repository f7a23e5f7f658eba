"""The requests that the webhook's lookups send to the API server, and how they read the answers."""

from typing import Any, Final

import pytest

from cluster.admission.lookups import LookupClient
from cluster.failures import Forbidden, NotFound, ServerFailure
from cluster.resources import CLUSTER_POLICIES, NAMESPACES, PODS, POLICIES
from drain.objects.key import Key
from rules.model.api import MIRROR_ANNOTATION
from rules.model.facts import (
    LivePod,
    PodLookup,
    PodToEvictLookup,
    evict_permission,
    requester_permission,
    responder_permission,
)
from rules.model.request import User
from tests.builders.served_objects import NAMESPACE, pod, uid
from tests.cases import change
from tests.fakes.gate_cluster import World
from tests.fakes.lists import FakeLists, Listed

JANE: Final = User("jane", ("devs",), uid="7", extra=(("scopes", ("a",)),))
WEB: Final = PodLookup(NAMESPACE, "web-0")
DAEMON_SET: Final = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "web", "uid": uid(9)}


class Server(FakeLists):
    """Has some pods, but none in its watch cache, and allows every SubjectAccessReview."""

    def __init__(self, *pods, failure=None):
        self._pods = {Key(NAMESPACE, each["metadata"]["name"]): each for each in pods}
        self._failure = failure
        self.reviews = []

    async def get(self, resource, key, *, is_cache_enough=False):
        assert resource == PODS
        if self._failure:
            raise self._failure
        if is_cache_enough or key not in self._pods:
            raise NotFound("not found")
        return self._pods[key]

    async def answer_list(self, query):
        assert (query.resource, query.is_metadata_enough) == (PODS, True)
        pods = (each for key, each in self._pods.items() if key.namespace == query.namespace)
        return Listed({"metadata": each["metadata"]} for each in pods)

    async def create(self, resource, namespace, review):
        assert (resource.name, namespace) == ("subjectaccessreviews", "")
        self.reviews.append(review["spec"])
        return {"status": {"allowed": True}}


def client(server: Any) -> LookupClient:
    return LookupClient(server)


@pytest.mark.parametrize(
    ("fields", "properties"),
    [
        ({}, {}),
        ({"status.phase": "Pending"}, {}),
        ({"metadata.deletionTimestamp": "2026-07-01T12:00:00Z"}, {}),
        ({"status.phase": "Succeeded"}, {"is_terminal": True}),
        ({"status.phase": "Failed"}, {"is_terminal": True}),
        ({"spec.schedulingGroup": {"podGroupName": "web"}}, {"is_grouped": True}),
        ({"metadata.annotations": {MIRROR_ANNOTATION: "1"}}, {"is_mirror": True}),
        ({"metadata.ownerReferences": [DAEMON_SET | {"controller": True}]}, {"is_daemon": True}),
        ({"metadata.ownerReferences": [DAEMON_SET]}, {}),
    ],
    ids=str,
)
async def test_pod_is_found_with_an_uncached_read(fields, properties):
    server = Server(change(pod("web-0", 1), fields))
    assert await client(server).find_pod(WEB) == LivePod(uid(1), **properties)


@pytest.mark.parametrize("lookup", [WEB._replace(name="web-1"), WEB._replace(namespace="shop")])
async def test_pod_with_another_name_or_namespace_is_not_found(lookup):
    assert await client(Server(pod("web-0", 1))).find_pod(lookup) is None


@pytest.mark.parametrize("failure", [Forbidden("no", "get pods"), ServerFailure("no leader")])
async def test_failed_read_is_not_a_missing_pod(failure):
    with pytest.raises(type(failure)):
        await client(Server(failure=failure)).find_pod(WEB)


async def test_list_has_the_pods_of_every_page_by_uid():
    lookups = client(Server(pod("web-0", 1), pod("db-0", 2)))
    assert await lookups.list_pods(NAMESPACE) == {uid(1): "web-0", uid(2): "db-0"}
    assert await lookups.list_pods("shop") == {}


@pytest.mark.parametrize(
    ("build", "verb", "group", "resource", "subresource"),
    [
        (responder_permission, "respond", "lifecycle.k8s.io", "evictionresponders", ""),
        (requester_permission, "request", "lifecycle.k8s.io", "evictionrequesters", ""),
        (evict_permission, "create", "", "pods", "eviction"),
    ],
)
async def test_access_review_names_the_whole_user_and_the_whole_permission(
    build, verb, group, resource, subresource
):
    server = Server()
    assert await client(server).has_permission(JANE, build("a.io/b", "db"), "a.io/*") is True
    (review,) = server.reviews
    assert review.pop("resourceAttributes") == {
        "verb": verb,
        "group": group,
        "resource": resource,
        "subresource": subresource,
        "namespace": "db",
        "name": "a.io/*",
    }
    assert review == {"user": "jane", "groups": ("devs",), "uid": "7", "extra": {"scopes": ("a",)}}


async def test_user_without_a_name_has_no_permission():
    server, nameless = Server(), JANE._replace(name="")
    permission = evict_permission("web-0", "db")
    assert await client(server).has_permission(nameless, permission, "web-0") is False
    assert server.reviews == []


async def test_policies_are_listed_by_scope_and_without_large_metadata():
    world = World()
    large = ("annotations", "labels", "finalizers", "ownerReferences", "managedFields")
    for resource, name in ((POLICIES, "own"), (CLUSTER_POLICIES, "shared")):
        world.put(resource, {"metadata": {"name": name, **dict.fromkeys(large, "x")}})
    for namespace, name in ((NAMESPACE, "own"), ("", "shared")):
        (policy,) = await client(world).list_policies(namespace)
        assert policy["metadata"].keys() == {"name", "resourceVersion"}
        assert policy["metadata"]["name"] == name


async def test_deleted_namespace_has_no_labels():
    world = World()
    world.put(NAMESPACES, {"metadata": {"name": "shop", "labels": {"team": "a"}}})
    assert await client(world).find_labels("shop") == {"team": "a"}
    assert await client(world).find_labels("deleted") == {}


async def test_prefetch_omits_a_terminating_pod_because_its_name_may_have_a_new_pod():
    world = World()
    world.put(PODS, pod("web-0", 1))
    world.put(PODS, change(pod("web-1", 2), {"metadata.deletionTimestamp": "2026-07-01T12:00:00Z"}))
    assert [each.name for each in await client(world).list_evictees("node-0")] == ["web-0"]


@pytest.mark.parametrize(
    ("fields", "is_running"),
    [
        ({}, True),
        ({"status.phase": "Pending"}, False),
        ({"status.phase": "Succeeded"}, False),
        ({"metadata.deletionTimestamp": "2026-07-01T12:00:00Z"}, False),
    ],
    ids=str,
)
async def test_pod_to_evict_is_running_unless_it_is_pending_finished_or_terminating(
    fields, is_running
):
    server = Server(change(pod("web-0", 1), fields))
    found = await client(server).find_evictee(PodToEvictLookup(NAMESPACE, "web-0"))
    assert found.is_running == is_running


@pytest.mark.parametrize("status", ["True", "False"])
async def test_pod_of_a_stateful_set_serves_only_while_it_is_ready(status):
    owner = DAEMON_SET | {"kind": "StatefulSet", "controller": True}
    document = pod("web-0", 1, conditions=[{"type": "Ready", "status": status}])
    server = Server(change(document, {"metadata.ownerReferences": [owner]}))
    found = await client(server).find_evictee(PodToEvictLookup(NAMESPACE, "web-0"))
    assert found.is_serving == (status == "True")
