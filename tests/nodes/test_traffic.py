"""What clients see in a drain under ``keepAvailable``, in a rollout and in a plain drain.

Run it with ``--capture=no`` to see the numbers of failed requests.
"""

import time

import pytest

from tests.builders import app_manifests
from tests.e2e.waiting import eventually
from tests.nodes.cluster import TIMEOUT
from tests.nodes.release import release

__all__ = ["release"]
pytestmark = pytest.mark.real_nodes

_CONTAINERS = {
    "no-probe": {"readinessProbe": None},
    "probe": {},
    "probe-and-hook": {"lifecycle": {"preStop": {"sleep": {"seconds": 8}}}},
}
_SIZES = (1, 2)
_SERVICES = [f"{kind}-{size}" for kind in _CONTAINERS for size in _SIZES]


class Shop:
    """A Deployment of each kind and size on one node, and a client of their Services."""

    def __init__(self, cluster, namespace, node, client_node):
        self._cluster, self._namespace = cluster, namespace
        with self.scheduling_only_to(node):
            for kind, container in _CONTAINERS.items():
                for size in _SIZES:
                    name = f"{kind}-{size}"
                    options = {"replicas": size, "container": container, "labels": {"tier": "web"}}
                    namespace.apply(
                        app_manifests.workload("Deployment", name, "SlowServer", **options),
                        app_manifests.service(name),
                    )
            self._wait_until_rolled_out()
        namespace.apply(
            app_manifests.pod("client", "SteadyTraffic", *_SERVICES, nodeName=client_node)
        )
        namespace.wait_until_ready(1, "app=client")
        self.failures()

    def scheduling_only_to(self, node):
        return self._cluster.cordoned(*(each for each in self._cluster.nodes if each != node))

    def drain(self, node, target):
        with (
            self.scheduling_only_to(target),
            self._cluster.draining(node, "--pod-selector=tier=web") as drain,
        ):
            drain.finish()
            return self.failures()

    def roll_out(self, node):
        with self.scheduling_only_to(node):
            self._namespace.kubectl("rollout", "restart", "deployments")
            return self.failures()

    def failures(self):
        """Wait until all Services answer steadily, and return the failed requests until then."""
        self._wait_until_rolled_out()
        counts = []

        def is_steady():
            time.sleep(5)  # gives the client time for some calls
            counts.append(self._namespace.call("client", "failures"))
            return len(counts) > 1 and not any(counts[-1].values())

        eventually(is_steady, "all Services answer")
        return {service: sum(each[service] for each in counts) for service in _SERVICES}

    def _wait_until_rolled_out(self):
        self._namespace.kubectl("rollout", "status", "deployments", TIMEOUT)
        wanted = len(_CONTAINERS) * sum(_SIZES)
        eventually(lambda: len(self._namespace.pods("tier=web")) == wanted, "the old pods are gone")


@pytest.mark.exhaustive  # test_release.py drains pods with a probe and a hook under traffic
def test_drain_needs_the_same_probe_and_hook_as_a_rollout_to_lose_no_request(cluster, release):
    release.use("sidecar")
    first, second, third = cluster.nodes
    with cluster.namespace("traffic") as namespace:
        shop = Shop(cluster, namespace, first, client_node=third)
        plain = shop.drain(first, second)
        rollout = shop.roll_out(second)
        namespace.apply(
            app_manifests.policy("keep-available", {}, atMost="10m", keepAvailable=True)
        )
        policy = ("responderpolicy", "keep-available")
        eventually(lambda: namespace.get(*policy).get("status"), "the policy has a status")
        protected = shop.drain(second, first)

    print(f"\n{'failed requests':18} plain drain  rollout  keepAvailable")
    for each in _SERVICES:
        print(f"{each:18} {plain[each]:11} {rollout[each]:8} {protected[each]:14}")
    for size in _SIZES:
        unprobed, probed, graceful = (f"{kind}-{size}" for kind in _CONTAINERS)
        assert protected[graceful] == rollout[graceful] == 0 < plain[graceful]
        assert protected[probed] < plain[probed]
        assert protected[unprobed] > protected[probed]
        assert rollout[unprobed] > rollout[probed]
