"""What the gate cannot read lets no protected pod go, and limits keep running meanwhile."""

import asyncio

import pytest

from cluster.drain.hold.store import HOLDS
from cluster.failures import Forbidden
from cluster.leases.controller_lease import PAUSED
from cluster.resources import CLUSTER_POLICIES, DISRUPTION_BUDGETS, LEASES, PODS, POLICIES
from cluster.responses.decoding import RequestAttributes, failure_from_status
from cluster.responses.missing_permissions import PermissionHistory
from drain.objects.key import Key
from tests.fakes.slow_gate_cluster import SlowWorld, run
from webhook.gate.pause import PauseReader

DENIAL = {"message": 'resource is forbidden: User "usher" cannot read it'}
LEASE = {"namespace": "usher-system", "name": "usher-controller"}
ERRORS = [401, 403, 429, 500]


class FailingWorld(SlowWorld):
    """Has a held pod, a pod that its policy no longer holds, and an unprotected one."""

    def __init__(self):
        super().__init__(0.01)
        self.cached_pods = {}
        """By name, what a frozen watch cache shows."""
        self._codes, self._history = {}, PermissionHistory()
        self.add_policy(atMost="2m", **{"while": {"matchLabels": {"busy": "true"}}})
        self.add_pod("plain", "node", "web")
        self.add_pod("idle", "node", "job")
        self.make_busy("busy")

    def make_busy(self, name):
        metadata = {"name": name, "uid": f"uid-{name}", "labels": {"app": "job", "busy": "true"}}
        self.put_pod(metadata=metadata, spec={"nodeName": "node"})

    def fail(self, resource, code):
        self._codes[resource] = code
        self.closed.add(resource)

    def restore(self, resource):
        del self._codes[resource]
        self.closed.discard(resource)

    def _authorize(self, verb, resource, namespace):
        call = RequestAttributes(verb, resource, namespace)
        with self._history.tracking(call):
            if code := self._codes.get(resource):
                raise failure_from_status(code, DENIAL, None, call)

    async def get(self, resource, key, *, is_cache_enough=False):
        self._authorize("get", resource, key.namespace)
        document = await super().get(resource, key)
        if resource is PODS and is_cache_enough:
            return self.cached_pods.setdefault(key.name, document)
        return document

    async def answer_list(self, query):
        self._authorize("list", query.resource, query.namespace)
        return await super().answer_list(query)


async def seconds_until_admitted(replica, pod):
    """Retry every 10 seconds for three minutes, and return None if that was not enough."""
    for seconds in range(0, 180, 10):
        if not await replica.evict(pod):
            return seconds
        await asyncio.sleep(10)
    return None


def wait_after(world, change, pod):
    async def scene(replica):
        change()
        await asyncio.sleep(2)
        return await seconds_until_admitted(replica, pod)

    return run(world, scene)


@pytest.mark.parametrize("code", [*ERRORS, 404])
def test_last_policies_read_hold_a_pod_until_its_limit(code):
    world = FailingWorld()
    assert wait_after(world, lambda: world.fail(POLICIES, code), "busy") == 120


@pytest.mark.parametrize("pod", ["idle", "plain"])
@pytest.mark.parametrize("code", ERRORS)
def test_other_pods_wait_for_the_policies(pod, code):
    world = FailingWorld()
    assert wait_after(world, lambda: world.fail(POLICIES, code), pod) is None


@pytest.mark.parametrize(
    ("verb", "resource", "pod"),
    [
        ("list", POLICIES, "plain"),
        ("list", CLUSTER_POLICIES, "plain"),
        ("list", DISRUPTION_BUDGETS, "plain"),
        ("get", LEASES, "idle"),
        ("get", HOLDS, "idle"),
    ],
    ids=str,
)
def test_permission_that_the_role_never_had_is_named_until_it_is_granted(verb, resource, pod):
    world = FailingWorld()
    world.fail(resource, 403)

    async def scene(replica):
        assert await seconds_until_admitted(replica, pod) is None
        assert f"the permission to {verb} {resource.name} " in await replica.evict(pod)
        world.restore(resource)
        return await seconds_until_admitted(replica, pod)

    assert run(world, scene) == 0


class OneNamespaceWorld(FailingWorld):
    """Its role covers only the Lease's own namespace, as the chart's does."""

    async def get(self, resource, key, **options):
        if key.namespace != LEASE["namespace"]:
            raise Forbidden("forbidden", f"get leases in namespace {key.namespace}")
        return await super().get(resource, key, **options)


async def test_forbidden_default_location_is_skipped_only_if_the_lease_is_in_another():
    world = OneNamespaceWorld()
    reader = PauseReader(world, [Key("kube-system", LEASE["name"]), Key(**LEASE)])
    with pytest.raises(Forbidden):
        await reader.read()
    world.put(LEASES, {"metadata": dict(LEASE)})
    assert await reader.read() is None


@pytest.mark.parametrize("code", ERRORS)
@pytest.mark.parametrize(("pod", "wanted"), [("idle", None), ("plain", 0)])
def test_unreadable_lease_holds_the_pods_that_a_pause_would_hold(code, pod, wanted):
    world = FailingWorld()
    world.put(LEASES, {"metadata": dict(LEASE)})
    assert wait_after(world, lambda: world.fail(LEASES, code), pod) == wanted


@pytest.mark.parametrize(("annotations", "wanted"), [({}, 30), ({PAUSED: ""}, None)])
def test_deleted_lease_is_awaited_and_then_its_last_state_applies(annotations, wanted):
    world, lease = FailingWorld(), {"metadata": LEASE | {"annotations": annotations}}
    world.put(LEASES, lease)
    assert wait_after(world, lambda: world.delete(LEASES, lease), "idle") == wanted


def test_new_label_protects_a_pod_although_the_api_servers_cache_is_frozen():
    world = FailingWorld()

    async def scene(replica):
        assert not await replica.evict("plain")
        world.make_busy("plain")
        await asyncio.sleep(5)
        return await replica.evict("plain")

    assert "busy=true" in run(world, scene)


@pytest.mark.parametrize(("has_policy", "reads"), [(False, 1), (True, 2)])
def test_unprotected_pod_costs_a_second_read_only_beside_a_policy(has_policy, reads):
    world = SlowWorld(0.01)
    world.add_pod("plain", "node", "web")
    if has_policy:
        world.add_policy(atMost="1h")

    async def scene(replica):
        world.asked.clear()
        return await replica.call("plain")

    assert run(world, scene) == ""
    assert world.asked == ["get pods/plain"] * reads
